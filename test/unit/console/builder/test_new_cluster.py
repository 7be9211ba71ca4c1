"""The wizard "New cluster" writes a valid cluster.yaml, tells which failures it survives, and starts from clp.conf."""

import io
import json
import tarfile
from pathlib import Path

import pytest
import yaml

from sundog.clusterpro.importer.conversion import convert
from sundog.clusterpro.importer.source import read_source
from sundog.console.builder.wizards.clusterpro_upload import convert_upload
from sundog.console.builder.wizards.new_cluster import plan_cluster
from sundog.errors import SundogError
from unit.clusterpro.importer.samples import SAMPLE_TODOS

MAIN = "cluster.yaml"
CLUSTERPRO = Path(__file__).parents[3] / "data/clusterpro/solaris"
DISK = {"tie_breaker": "disk", "quorum_device": "/dev/rdsk/c0t5d0s6"}


def answers_for(count, **more):
    answers = {"cluster": "shop", "nodes": ",".join(map(str, range(1, count + 1))), "mail_to": "ops@example.com"}
    for n in range(1, count + 1):
        answers[f"node.{n}.name"] = f"n{n}"
        answers[f"node.{n}.addresses"] = f"10.0.0.{n}, 192.168.7.{n}"
        answers[f"fence.{n}.address"] = f"10.9.0.{n}"
    return {**answers, **more}


def errors(result):
    return [(one["field"], one.get("code")) for one in result["findings"] if one["severity"] == "error"]


def clusterpro_archive():
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.add(CLUSTERPRO, "pulled")
    return buffer.getvalue()


def test_the_answers_become_a_configuration():
    result = plan_cluster(None, answers_for(2, **DISK, mail_server="10.0.0.25"))
    device = {"type": "ipmi", "user": "sundog", "password_file": "/etc/sundog/bmc"}
    assert yaml.safe_load(result["files"][MAIN]) == {
        "cluster": "shop",
        "timing": {"timeout": "10s"},
        "nodes": {f"n{n}": {"addresses": [f"10.0.0.{n}", f"192.168.7.{n}"]} for n in (1, 2)},
        "links": {
            "lan1": {"type": "lan", "network": "10.0.0.0/24"},
            "lan2": {"type": "lan", "network": "192.168.7.0/24"},
        },
        "quorum": {"holders": {"disk1": {"type": "disk", "device": "/dev/rdsk/c0t5d0s6"}}},
        "fence": {f"n{n}": [{**device, "address": f"10.9.0.{n}"}, {"type": "manual"}] for n in (1, 2)},
        "alerts": {"mail": {"type": "mail", "to": ["ops@example.com"], "server": "10.0.0.25"}},
    }
    assert result["findings"] == [] and result["secrets"] == ["/etc/sundog/bmc"]


@pytest.mark.parametrize(
    "answers, outcomes",
    [
        (answers_for(2, **DISK), {"one-node": "survives", "node-power": "waits", "tie-breaker": "survives"}),
        (answers_for(2, tie_breaker="none"), {"one-node": "stops", "node-power": "stops", "paused-node": "stops"}),
        (answers_for(2, tie_breaker="ping", ping_targets="10.0.0.254"), {"split": "data-at-risk"}),
        (answers_for(2, tie_breaker="witness", witness_address="10.0.0.9", fence="redfish"), {"one-node": "survives"}),
        (answers_for(3, fence="none"), {"node-power": "survives", "two-nodes": "stops", "paused-node": "waits"}),
        (answers_for(3, fence="none", unfenced_vms="accept"), {"paused-node": "data-at-risk"}),
        (answers_for(3, fence="scsi", fence_disks="/dev/rdsk/c0t1d0s2"), {"node-power": "survives"}),
        (answers_for(3, links="lan2"), {"one-link": "stops"}),
        (answers_for(2, links="lan2", **DISK), {"one-link": "survives"}),
        (answers_for(4, tie_breaker="none"), {"one-link": "survives", "two-nodes": "stops"}),
        (answers_for(9), {"two-nodes": "survives"}),
        (answers_for(1), {"one-node": "stops"}),
        (answers_for(4, **DISK), {"two-nodes": "survives", "paused-node": "survives"}),
    ],
)
def test_the_review_tells_which_failures_are_survived(answers, outcomes):
    result = plan_cluster(None, answers)
    assert errors(result) == []
    assert outcomes.items() <= {one["failure"]: one["outcome"] for one in result["survival"]["failures"]}.items()


@pytest.mark.parametrize(
    "change, field",
    [
        ({"cluster": "my shop"}, "cluster"),
        ({"node.2.name": "n1"}, "node.2.name"),
        ({"node.2.addresses": "10.0.0.2, banana"}, "node.2.addresses"),
        ({"node.2.addresses": "10.0.0.1, 192.168.7.2"}, "node.2.addresses"),
        ({"link.lan1.network": "10.0.0.0"}, "link.lan1.network"),
        ({"links": ""}, "links"),
        ({"tie_breaker": "disk", "quorum_device": "c0t5d0"}, "quorum_device"),
        ({"tie_breaker": "witness"}, "witness_address"),
        ({"fence.2.address": "bmc 2"}, "fence.2.address"),
        ({"mail_to": "nobody"}, "mail_to"),
        ({"webhook_url": "ftp://example.com"}, "webhook_url"),
    ],
)
def test_a_wrong_answer_is_refused_at_its_own_field_and_gives_no_files(change, field):
    result = plan_cluster(None, answers_for(3, **change))
    assert errors(result)[0][0] == field
    assert result["files"] is None and result["survival"] is None


def test_a_mistake_in_the_links_does_not_block_the_earlier_step_of_the_nodes():
    result = plan_cluster(None, answers_for(3, links="lan1", **{"link.lan1.network": "172.16.0.0/24"}))
    assert errors(result) and not any(field.startswith("node") for field, _ in errors(result))


def test_an_import_asks_only_for_what_clp_conf_lacks_and_keeps_the_rest():
    imported = convert_upload("clp.tar", clusterpro_archive())
    assert "scripts/failover1/exec-db/start.sh" in imported["files"]
    assert {"node-address", "password-needed", *SAMPLE_TODOS} == {note["code"] for note in imported["report"]["todo"]}
    untouched = plan_cluster(imported["files"], {})
    assert errors(untouched) == [(f"node.{node}.addresses", "placeholder") for node in ("n1", "n2")]
    answers = {f"node.n{n}.addresses": f"192.168.243.{n}, 10.243.0.{n}, 10.243.1.{n}" for n in (1, 2)}
    result = plan_cluster(imported["files"], answers)
    assert errors(result) == [] and result["survival"]["votes"] == 3
    text = result["files"][MAIN]
    before = yaml.safe_load(imported["files"][MAIN])
    assert {**yaml.safe_load(text), "nodes": before["nodes"]} == before
    assert "needs an address" not in text and "# 受注システム" in text


def test_an_import_without_its_scripts_is_judged_and_left_to_the_editor():
    imported = convert_upload("clp.conf", (CLUSTERPRO / "clp.conf").read_bytes())
    answers = {f"node.n{n}.addresses": f"192.168.243.{n}, 10.243.0.{n}, 10.243.1.{n}" for n in (1, 2)}
    result = plan_cluster(imported["files"], answers)
    assert {field for field, _ in errors(result)} == {"review"}
    assert result["files"] and result["survival"] and not result["usable"]


def test_an_import_asks_for_the_partition_of_a_disk_heartbeat_that_is_not_one_of_solaris():
    text = plan_cluster(None, answers_for(2, **DISK))["files"][MAIN].replace(DISK["quorum_device"], '"<TODO>"')
    imported = {MAIN: text.replace("links:\n", 'links:\n  disk1: {type: disk, device: "<TODO>"}\n')}
    assert errors(plan_cluster(imported, {})) == [("link.disk1.device", "required")]
    result = plan_cluster(imported, {"link.disk1.device": DISK["quorum_device"]})
    assert result["usable"] and result["files"][MAIN].count(DISK["quorum_device"]) == 2


def test_answers_may_be_typed_with_a_japanese_input_method():
    typed = {
        "cluster": "\ufeffｓｈｏｐ\u3000",
        "node.1.addresses": "１０。０。０。１、１９２．１６８．７．１",
        "mail_to": "ｏｐｓ＠example.com;",
        "quorum_device": "・dev・rdsk・ｃ０ｔ５ｄ０ｓ６",
    }
    plain = answers_for(2, **DISK)
    assert plan_cluster(None, {**plain, **typed})["files"] == plan_cluster(None, plain)["files"]


def test_an_import_returns_no_password():

    password = convert(read_source(str(CLUSTERPRO))).secrets["psqlw1-password"]
    text = json.dumps(convert_upload("clp.conf", (CLUSTERPRO / "clp.conf").read_bytes()))
    assert password not in text and "secrets/" not in text


@pytest.mark.parametrize("name, raw", [("clp.conf", b"<root><a></root>"), ("clp.conf", b""), ("clp.tar", b"no tar")])
def test_an_unusable_upload_is_refused_with_a_remedy(name, raw):
    with pytest.raises(SundogError) as refused:
        convert_upload(name, raw)
    assert refused.value.remedy


@pytest.mark.parametrize("kind, key", [("libvirt", "uuid"), ("proxmox", "vmid"), ("vsphere", "uuid")])
def test_hypervisor_needs_only_its_hosts_and_the_guests(kind, key):
    answers = answers_for(2, **DISK, fence=kind)
    prefix = "10" if key == "vmid" else "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b3"
    missing = {f"fence_{kind}_hosts": "h1, h2", f"fence.1.{key}": f"{prefix}1", f"fence.2.{key}": f"{prefix}2"}
    assert {field for field, _ in errors(plan_cluster(None, answers))} >= set(missing)
    result = plan_cluster(None, {**answers, **missing})
    assert errors(result) == []
    values = yaml.safe_load(result["files"][MAIN])
    assert "unfenced_vms" not in values and values["fence"]["n2"][0]["hosts"] == ["h1", "h2"]
    assert {"failure": "node-power", "outcome": "waits"} in result["survival"]["failures"]


@pytest.mark.parametrize("typed", ["2s", " ２ｓ "])
def test_another_timeout_can_be_chosen(typed):
    result = plan_cluster(None, answers_for(3, timeout=typed))
    assert yaml.safe_load(result["files"][MAIN])["timing"] == {"timeout": "2s"}


@pytest.mark.parametrize("typed", ["", "10", "61s", "soon"])
def test_a_bad_timeout_is_refused_at_its_field(typed):
    result = plan_cluster(None, answers_for(3, timeout=typed))
    assert [field for field, _ in errors(result)] == ["timeout"] and result["files"] is None


@pytest.mark.parametrize("answer", ["", "accept"])
def test_pair_without_a_tie_breaker_is_a_risk_until_it_is_accepted(answer):
    result = plan_cluster(None, answers_for(2, tie_breaker="none", no_tie_breaker=answer))
    assert yaml.safe_load(result["files"][MAIN]).get("no_tie_breaker", "") == answer
    assert any("no_tie_breaker" in finding["remedy"] for finding in result["findings"]) == (not answer)

"""The keys of iscsi-target: their checks, their way through SMF, and which of their changes restart the target."""

import asyncio
import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from sundog.cli import secret
from sundog.config.diff import diff, resources_to_stop
from sundog.config.smf_values import MAX_VALUE_BYTES, split_long_list
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.daemon.config.change_validation import check_live_keys
from sundog.daemon.operations.secrets import set_secret
from sundog.errors import ConfigProblem
from sundog.method_args import build_params, parse_args
from sundog.resource import iscsi_target, parameters
from sundog.resource._callers.smf_instances import method_line
from sundog.secret.credential_files import check_value
from unit.config.test_smf_values import parse
from unit.resource.iscsi.comstar_host import ANN, IQN
from unit.smf_batches import cluster_batch

CHAP = {"initiators": [ANN], "chap_secret_file": "/etc/sundog/chap"}


def configure(*targets):
    resources = {
        f"t{number}": {"type": "iscsi-target", "target": f"{IQN}{number}", **keys}
        for number, keys in enumerate(targets)
    }
    resources["ip"] = {"type": "floating-ip", "address": "10.0.0.9/24", "needs": list(resources)}
    config = {
        "cluster": "san",
        "nodes": {f"n{number}": {"addresses": [f"10.0.0.{number}"]} for number in (1, 2, 3)},
        "links": {"lan": {"type": "lan", "network": "10.0.0.0/24"}},
        "groups": {"g": {"nodes": ["n1", "n2"], "resources": resources}},
    }
    return parse(json.dumps(config), name="test", types=parameters(), files={})


@pytest.mark.parametrize(
    "targets, text",
    [
        ([{}], "'volumes' or 'volumes_below'"),
        ([{"volumes": ["p/a"], "volumes_below": "p"}], "has both"),
        ([{"volumes_below": "p/"}], "POOL or POOL/NAME"),
        ([{"volumes_below": "p", "host_groups": ["All"]}], "reserved"),
        ([{"volumes_below": "p", "chap_user": "u"}], "no chap_secret_file"),
        ([{"volumes_below": "p", "chap_secret_file": "/etc/sundog/chap"}], "names no initiators"),
        ([{"volumes_below": "p", "initiators": [ANN], "host_groups": ["a", "b"]}], "only one host group"),
        ([{"volumes": ["p/a/b"]}, {"volumes_below": "p/a"}], "including those of g.t0"),
        ([{"volumes_below": "p"}, {"volumes_below": "p/a"}], "including those of g.t1"),
        ([{"volumes_below": "p"}, {"volumes_below": "p"}], "already used"),
        ([{"volumes_below": "p", **CHAP}, {"volumes_below": "q", **CHAP, "chap_user": "u"}], "different CHAP"),
    ],
)
def test_contradictory_keys_are_refused(targets, text):
    with pytest.raises(ConfigProblem, match=text):
        configure(*targets)


@pytest.mark.parametrize(
    "keys, stops",
    [
        ({"volumes": ["p/c", "p/b"]}, []),
        ({"volumes_below": "p"}, []),
        ({"volumes": ["p/b"], "watch": "off"}, ["t0", "ip"]),
        ({"volumes": ["p/b"], **CHAP}, ["t0", "ip"]),
    ],
)
def test_volumes_change_without_a_restart_if_health_checks_run(keys, stops):
    old = configure({"volumes": ["p/a", "p/b"]})
    new = configure(keys)
    assert diff(old, new).changed == ("g",) and resources_to_stop(old, new, "g") == stops


def test_volumes_cannot_change_until_the_luns_are_recorded():
    old = configure({"volumes": ["p/a", "p/b"]})
    new = configure({"volumes": ["p/b"]})
    entry = GroupEntry(identities={"volume p/a": "A1"})
    ledger = Ledger(groups={"g": entry})
    with pytest.raises(ConfigProblem, match="not recorded yet"):
        check_live_keys(new, ledger, old)
    recorded = replace(entry, identities={**entry.identities, f"iSCSI target {IQN}0": iscsi_target.RECORDED})
    check_live_keys(new, ledger.with_group("g", recorded), old)


def test_hundreds_of_listed_volumes_pass_through_smf():
    cluster = configure({"volumes": [f"tank/vm-{number}-disk-0" for number in range(400)]})
    params = next(one.params for one in cluster.groups["g"].resources if one.name == "t0")
    values = split_long_list(params.volumes)
    assert max(map(len, values)) <= MAX_VALUE_BYTES and f'"{values[0]}" "{values[1]}"' in cluster_batch(cluster, set())
    assert "volumes=%{sundog/volumes,}" in method_line("iscsi-target", "start")
    assert build_params(iscsi_target.Params, parse_args([f"target={IQN}0", f"volumes={','.join(values)}"])) == params


@pytest.mark.parametrize("value", ["eleven-char", "é" * 128, "twelve-chars\nmore"])
def test_secret_that_would_keep_the_target_from_starting_is_refused(value, monkeypatch):
    cluster = configure({"volumes_below": "p", **CHAP})
    call = SimpleNamespace(daemon=SimpleNamespace(secret_replicator=None, rollout=SimpleNamespace(cluster=cluster)))
    monkeypatch.setattr("sundog.cli.local.config_file.path", lambda: __file__)
    monkeypatch.setattr("sundog.cli.local.config_file.load_from_disk", lambda: cluster)
    with pytest.raises(ConfigProblem, match="12 to 255") as refusal:
        asyncio.run(set_secret(call, "chap", value, True, "ann"))
    assert value not in str(refusal.value)
    with pytest.raises(ConfigProblem, match="12 to 255"):
        secret._change_locally("chap", value, False, True)
    check_value(cluster, "bmc", value)
    check_value(cluster, "chap", "twelve-chars")
    check_value(cluster, "chap", "x" * 255)

"""Shared storage on unfenced virtual machines needs the user's consent, and the offered fence devices end it."""

import asyncio

import pytest

from sundog.config.fence_offers import format_offers
from sundog.config.hypervisors import KVM, VMWARE, VirtualMachine
from sundog.config.load import parse
from sundog.config.risks import HostFacts, find_unaccepted_risks
from sundog.config.validation_errors import ConfigError
from sundog.core.ledger import formats
from sundog.core.ledger._features import Feature, supports
from sundog.health.evidence import NodeReport
from sundog.health.evidence_codec import read_report
from sundog.resource import parameters
from virtual.cluster import run_cluster
from virtual.shapes import DISK

GUEST = VirtualMachine(KVM, "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30")
SOURCE = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}
"""
FENCE_N1 = "fence: {n1: [{type: manual}]}\n"


def load(text):
    return parse(text, name="cluster.yaml", types=parameters(), files={})


@pytest.mark.parametrize("policy", ["", "notice", "warn", "wait", "accept"])
@pytest.mark.parametrize(
    "text, guests, is_at_risk",
    [
        pytest.param(SOURCE, ["n1", "n2"], True, id="no devices"),
        pytest.param(SOURCE + FENCE_N1, ["n1", "n2"], True, id="one lacks a device"),
        pytest.param(SOURCE + FENCE_N1 + "recovery: {fencing: tried}\n", ["n1"], True, id="tried"),
        pytest.param(SOURCE + FENCE_N1, ["n1"], False, id="fenced"),
        pytest.param(SOURCE, ["n3"], False, id="guest without the pool"),
        pytest.param(SOURCE.replace("[n1, n2]", "[n1]"), ["n1"], False, id="local pool"),
        pytest.param(
            SOURCE.replace("zpool, pool: tank", "zfs-replica, dataset: tank/a, max_loss: 60s"),
            ["n1"],
            False,
            id="replica",
        ),
    ],
)
def test_only_a_choice_ends_the_risk(policy, text, guests, is_at_risk):
    cluster = load(text + (policy and f"unfenced_vms: {policy}"))
    codes = [risk.code for risk in find_unaccepted_risks(cluster, HostFacts().with_trait("guest", guests))]
    assert codes == ["vm-unfenced"] * (is_at_risk and policy not in ("wait", "accept"))


def test_report_of_the_previous_release_is_read():
    """0.7.0 reports no awaited devices, and null for the verdicts if it could not build its report."""
    plain = {**NodeReport()._asdict(), "verdicts": None}
    del plain["awaited_devices"]
    assert read_report(plain) == NodeReport()


@pytest.mark.parametrize(
    "offer",
    [*format_offers("n1", GUEST), *format_offers("n1", VirtualMachine(VMWARE, GUEST.uuid))],
    ids=["libvirt", "proxmox", "vsphere"],
)
def test_offer_is_valid_once_completed(offer):
    text = f"{SOURCE}fence:\n  {offer}"
    with pytest.raises(ConfigError):
        load(text)
    load(text.replace("<HOSTS>", "h1").replace("<VMID>", "101"))


@pytest.mark.slow
def test_running_cluster_is_degraded_until_the_named_line_is_added(tmp_path):
    source = SOURCE + f"key_file: {tmp_path}/key\n"

    async def scene(cluster):
        async def health_after(addition):
            (tmp_path / "new.yaml").write_text(source + addition)
            result = await cluster["n1"].sundog("apply", "--yes", str(tmp_path / "new.yaml"))
            assert result.status == 0, result
            await asyncio.sleep(30)  # virtual time
            return await cluster["n3"].sundog("health")

        await cluster.until(cluster.is_online)
        health = await health_after("recovery: {window: 2h}\n")
        assert health.status == 1 and "[warning] vm-unfenced" in health.out
        (problem,) = (await cluster["n2"].status())["problems"]
        assert problem["next_step"] == {"action": "accept-risk", "section": "", "line": "unfenced_vms: accept"}
        assert problem["remedy"] in (await cluster["n2"].sundog("check", str(tmp_path / "new.yaml"))).out
        health = await health_after(problem["next_step"]["line"])
        assert health.status == 0 and "vm-unfenced" not in health.out
        health = await health_after("unfenced_vms: warn\n")
        assert health.status == 1 and "[warning] vm-unfenced" in health.out
        cluster["n2"].power_off()
        await asyncio.sleep(60)
        assert (await cluster["n3"].status())["virtual_machines"]["n2"]["hypervisor"] == KVM

    async def on_guests(cluster):
        for machine in cluster.machines:
            machine.is_guest = True
        cluster.boot()
        await scene(cluster)

    run_cluster(tmp_path, source, on_guests, boots=False)


@pytest.mark.slow
def test_guest_waits_although_a_node_without_a_vote_has_never_started(tmp_path):
    async def scene(cluster):
        for node in ("n1", "n2"):
            cluster[node].is_guest = True
            cluster[node].boot()
        await cluster.until(lambda: cluster["n1"].runs("web"), 60)
        await asyncio.sleep(5)
        cluster["n1"].power_off()
        await asyncio.sleep(60)
        assert not cluster["n2"].runs("web")
        assert (await cluster["n2"].sundog("fence", "confirm", "n1", "--yes")).status == 0
        await cluster.until(lambda: cluster["n2"].runs("web"), 60)

    source = SOURCE.replace("[10.0.0.3]}", "[10.0.0.3], votes: 0}") + DISK
    run_cluster(tmp_path, source + f"key_file: {tmp_path}/key\n", scene, boots=False)


@pytest.mark.slow
def test_risk_is_reported_while_the_previous_release_holds_back_the_format(tmp_path, monkeypatch):
    monkeypatch.setattr(formats, "SHOWN", {**formats.SHOWN, "/format": str(formats.EIGHTH)})

    async def scene(cluster):
        for node in ("n1", "n2"):
            cluster[node].is_guest = True
            cluster[node].boot()
        await cluster.until(lambda: cluster["n1"].runs("web"), 60)
        await asyncio.sleep(10)
        assert not supports(cluster["n2"].run.node.ledger.format, Feature.CONSENT)
        problems = {problem["code"]: problem for problem in (await cluster["n2"].status())["problems"]}
        assert "waits" not in problems["vm-unfenced"]["message"]

    source = SOURCE.replace("[10.0.0.3]}", "[10.0.0.3], votes: 0}") + DISK
    run_cluster(tmp_path, source + f"key_file: {tmp_path}/key\n", scene, boots=False)

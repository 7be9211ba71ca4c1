"""A node that fencing has switched off comes on again despite further faults, unless somebody wants it off."""

import asyncio
from unittest.mock import patch

import pytest

from sundog.daemon.fence_devices.login_limits import CONFIRMATIONS
from sundog.daemon.fence_devices.shared_findings import SharedFindings
from sundog.fence.parts.device import OFF, ON, FenceFailed, GuestSighting, LoginRefused
from virtual import shapes, threads
from virtual.cluster import run_cluster
from virtual.devices import PowerSwitch

pytestmark = pytest.mark.full

THREE_NODES = shapes.SHAPES["three nodes and fencing"]
#: Every node has had a turn to retry by then.
RETRIES_S = 70


async def hang_owner(cluster):
    """Pause n1, which runs web. Return the leader that orders the fencing."""
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(3)
    cluster["n1"].pause()
    await cluster.until(lambda: any("FENCING" in one.codes() for one in cluster.machines))
    return next(one for one in cluster.machines if "FENCING" in one.codes())


async def fence_owner(cluster, device_survives=True):
    """Return the leader at the moment at which it has switched n1 off."""
    leader = await hang_owner(cluster)
    cut_power = cluster["n1"].power_off
    is_off = asyncio.Event()

    def power_off():
        cut_power()
        cluster["n1"].fence_device_answers = device_survives
        is_off.set()

    with patch.object(cluster["n1"], "power_off", power_off):
        await is_off.wait()
    return leader


async def fail_power_on(cluster):
    """Let the device fail after it has confirmed the power-off."""
    leader = await fence_owner(cluster)
    with patch.object(cluster["n1"], "power_on", lambda: setattr(cluster["n1"], "fence_device_answers", False)):
        await cluster.until(lambda: "FENCE-STAYS-OFF" in leader.codes(), 60)
    assert not cluster["n1"].has_power
    return leader


async def expect_return(cluster):
    await cluster.until(lambda: cluster["n1"].has_power, RETRIES_S)
    await cluster.until(lambda: cluster["n1"].is_running and cluster["n1"].run.node.lease_until is not None)
    assert cluster.owner("web") not in ("", "n1")


async def expect_to_stay_off(cluster):
    cluster["n1"].fence_device_answers = True
    await asyncio.sleep(RETRIES_S)
    assert not cluster["n1"].has_power
    assert cluster.is_online("web")


@pytest.mark.parametrize("shape", ["three nodes and fencing", "two nodes, a disk and fencing"])
@pytest.mark.parametrize("trouble", ["kill", "reset"])
def test_node_is_powered_on_although_its_fencer_has_crashed(tmp_path, shape, trouble):
    async def scene(cluster):
        getattr(await fence_owner(cluster), trouble)()
        await expect_return(cluster)

    run_cluster(tmp_path, shapes.SHAPES[shape], scene)


@pytest.mark.parametrize("fencing", ["required", "tried"])
def test_another_node_takes_over_from_a_fencer_that_stays_off(tmp_path, fencing):
    async def scene(cluster):
        leader = await fence_owner(cluster)
        leader.power_off()
        await expect_return(cluster)
        assert any("FENCE-POWERED-ON" in one.codes() for one in cluster.machines)
        assert not leader.has_power

    source = shapes.build_source(4, shapes.DISK, has_fencing=True)
    run_cluster(tmp_path, f"recovery: {{fencing: {fencing}}}\n{source}", scene)


def test_power_off_waits_for_its_record_and_another_node_learns_where_the_guest_ran(tmp_path, monkeypatch):
    status, send = PowerSwitch.status, SharedFindings.send
    hosts = []

    def read_hypervisor(self, timeout_s):
        is_on = status(self, timeout_s) == ON
        self.sightings.append(
            GuestSighting({"kvm1"}, {"kvm1"} if is_on else set(), set() if is_on else {"kvm1"}, set())
        )
        return ON if is_on else OFF

    async def send_slowly(self):
        await asyncio.sleep(0.1)
        await send(self)

    monkeypatch.setattr(PowerSwitch, "status", read_hypervisor)
    monkeypatch.setattr(PowerSwitch, "recall_stop", lambda self, host: hosts.append(host), raising=False)
    monkeypatch.setattr(SharedFindings, "send", send_slowly)

    async def scene(cluster):
        (await fence_owner(cluster)).power_off()
        await expect_return(cluster)
        assert set(hosts) == {"kvm1"}

    run_cluster(tmp_path, shapes.build_source(4, shapes.DISK, has_fencing=True), scene)


def test_node_is_powered_on_when_its_device_answers_again(tmp_path):
    async def scene(cluster):
        await fail_power_on(cluster)
        await asyncio.sleep(200)
        cluster["n1"].fence_device_answers = True
        await expect_return(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_that_reaches_the_device_powers_it_on(tmp_path):
    async def scene(cluster):
        leader = await fail_power_on(cluster)
        leader.reaches_fence_devices = False
        cluster["n1"].fence_device_answers = True
        await expect_return(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_stays_off_if_the_configuration_says_so(tmp_path):
    async def scene(cluster):
        (await fence_owner(cluster)).kill()
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, THREE_NODES.replace("type: ipmi", "type: ipmi, after: stay-off"), scene)


def test_node_that_was_already_off_stays_off(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n1"].power_off()
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_that_is_switched_off_by_hand_after_its_device_has_refused_stays_off(tmp_path, monkeypatch):
    """The remedy of FENCE-FAILED asks for that, and the leader reads "off" before the operator can confirm it."""

    def refuse(device, timeout_s):
        raise FenceFailed("insufficient privilege level", "")

    async def scene(cluster):
        leader = await hang_owner(cluster)
        await cluster.until(lambda: "FENCE-FAILED" in leader.codes(), 60)
        cluster["n1"].power_off()
        await cluster.until(lambda: "FENCED" in leader.codes(), 60)
        await expect_to_stay_off(cluster)

    monkeypatch.setattr(PowerSwitch, "off", refuse)
    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_stays_off_after_an_operator_has_confirmed_it(tmp_path):
    async def scene(cluster):
        leader = await fence_owner(cluster, device_survives=False)
        await cluster.until(lambda: "FENCE-FAILED" in leader.codes(), 60)
        assert (await leader.sundog("fence", "confirm", "n1", "--yes")).status == 0
        await expect_to_stay_off(cluster)
        cluster["n1"].power_on()
        await cluster.until(lambda: leader.run.node.ledger.fence_records["n1"].power_off is None)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_drained_node_stays_off(tmp_path):
    async def scene(cluster):
        leader = await fail_power_on(cluster)
        assert (await leader.sundog("node", "drain", "n1", "--for", "1h", "--reason", "repair")).status == 0
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_that_an_operator_has_started_and_shut_down_stays_off(tmp_path):
    async def scene(cluster):
        await fail_power_on(cluster)
        cluster["n1"].power_on()
        await expect_return(cluster)
        cluster["n1"].shut_down()
        await cluster.until(lambda: not cluster["n1"].has_power)
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_that_has_survived_its_fencing_stays_off_after_a_shutdown(tmp_path, monkeypatch):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        leader = cluster[cluster["n1"].run.node.leader]
        victim = next(one for one in cluster.machines if one is not leader)
        await leader.sundog("fence", victim.name, "--yes")
        await cluster.until(lambda: "FENCE-FAILED" in leader.codes(), 60)
        await asyncio.sleep(5)
        victim.shut_down()
        await asyncio.sleep(RETRIES_S)
        assert not victim.has_power

    monkeypatch.setattr(PowerSwitch, "off", lambda *_: None)
    run_cluster(tmp_path, THREE_NODES, scene)


def test_host_that_may_only_be_suspended_is_not_resumed_after_its_groups_have_moved(tmp_path, monkeypatch):
    async def scene(cluster):
        (await fence_owner(cluster)).kill()
        await expect_to_stay_off(cluster)

    monkeypatch.setattr(PowerSwitch, "resumes", True)
    run_cluster(tmp_path, f"recovery: {{fencing: tried}}\n{THREE_NODES}", scene)


def test_node_without_quorum_powers_nothing_on(tmp_path):
    """Its ledger may lack an operator's order."""

    async def scene(cluster):
        leader = await fail_power_on(cluster)
        leader.power_off()
        await asyncio.sleep(10)
        cluster["n1"].fence_device_answers = True
        await asyncio.sleep(RETRIES_S)
        assert not cluster["n1"].has_power
        leader.power_on()
        await expect_return(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_retries_end_after_half_an_hour(tmp_path):
    """A technician may be working on the host by then."""

    async def scene(cluster):
        await fail_power_on(cluster)
        for machine in cluster.machines:
            machine.clock.step(1800)
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_drain_also_holds_the_power_on_after_a_late_confirmation(tmp_path):
    async def scene(cluster):
        leader = await fence_owner(cluster, device_survives=False)
        await cluster.until(lambda: "FENCE-FAILED" in leader.codes(), 60)
        assert (await leader.sundog("node", "drain", "n1", "--reason", "repair", "--no-wait")).status == 0
        await expect_to_stay_off(cluster)
        assert (await leader.sundog("node", "resume", "n1")).status == 0
        await expect_return(cluster)

    run_cluster(tmp_path, THREE_NODES, scene)


def test_removed_node_stays_off(tmp_path):
    async def scene(cluster):
        leader = await fail_power_on(cluster)
        path = tmp_path / "new.yaml"
        lines = cluster.source.replace("n1, ", "").replace(", n1", "").splitlines(keepends=True)
        path.write_text("".join(line for line in lines if not line.startswith("  n1:")))
        removal = await leader.sundog("apply", str(path), "--yes")
        assert removal.status == 0, removal
        await expect_to_stay_off(cluster)

    run_cluster(tmp_path, shapes.build_source(4, shapes.DISK, has_fencing=True), scene)


def test_retries_do_not_lock_the_account(tmp_path, monkeypatch):
    refusals = []

    def refuse(device, _timeout_s):
        if device.node == "n1":
            refusals.append(device)
            raise LoginRefused("the password is wrong", "")

    async def scene(cluster):
        await fail_power_on(cluster)
        monkeypatch.setattr(PowerSwitch, "_reach", refuse)
        await asyncio.sleep(100)
        assert 0 < len(refusals) <= CONFIRMATIONS

    run_cluster(tmp_path, shapes.build_source(4, shapes.DISK, has_fencing=True), scene)


def test_retries_become_rare_for_a_host_that_cannot_power_on(tmp_path, monkeypatch):
    """Each request is a login, and a stream of them overwhelms some controllers."""
    requests = []

    async def scene(cluster):
        await fence_owner(cluster)
        await asyncio.sleep(100)
        requests.clear()
        await asyncio.sleep(200)
        assert 0 < len(requests) <= 30

    monkeypatch.setattr(PowerSwitch, "on", lambda *_: requests.append(True))
    run_cluster(tmp_path, shapes.SHAPES["two nodes, a disk and fencing"], scene)


@pytest.fixture
def requests(monkeypatch):
    """Return the requests for a power-off, each of which takes until the test clears the list."""
    switch_off = PowerSwitch.off
    pending = []

    def switch_off_late(self, timeout_s):
        pending.append(self.node)
        while pending:
            threads.sleep(0.1)
        switch_off(self, timeout_s)

    monkeypatch.setattr(PowerSwitch, "off", switch_off_late)
    return pending


async def await_request(cluster, requests):
    """Return the leader that is switching n1 off, and the third node."""
    leader = await hang_owner(cluster)
    await cluster.until(lambda: requests)
    return leader, next(machine for machine in cluster.machines if machine not in (leader, cluster["n1"]))


async def rejoin(cluster):
    cluster["n1"].reboot_s = 0.5
    cluster["n1"].reset()
    await cluster.until(lambda: cluster["n1"].is_member and cluster.is_online("web"))
    cluster["n1"].reboot_s = 120.0  # longer than a long lease


async def expect_late_power_off_to_cost_no_host(cluster, requests, survivor):
    await asyncio.sleep(5)
    cluster["n1"].power_off()  # the device acts even if nobody waits for it
    requests.clear()
    await asyncio.sleep(90)
    assert not survivor.resets and cluster["n1"].has_power and survivor.runs("web")


def test_leader_that_shuts_down_waits_for_the_fencing_of_a_node_that_has_rejoined(tmp_path, requests):
    async def scene(cluster):
        leader, third = await await_request(cluster, requests)
        await rejoin(cluster)
        await third.sundog("group", "move", "web", "--node", third.name)
        leader.disable()
        await expect_late_power_off_to_cost_no_host(cluster, requests, third)
        assert not leader.is_running

    run_cluster(tmp_path, THREE_NODES, scene)


def test_node_that_rejoins_while_it_is_fenced_gets_no_vote(tmp_path, requests):
    async def scene(cluster):
        leader, third = await await_request(cluster, requests)
        third.disable()
        await cluster.until(lambda: not third.is_running)
        await rejoin(cluster)
        await leader.sundog("group", "move", "web", "--node", leader.name)
        await expect_late_power_off_to_cost_no_host(cluster, requests, leader)

    run_cluster(tmp_path, THREE_NODES, scene)

"""A node's public traffic is dropped while its link stays up. Whole coordinators run in virtual time."""

import asyncio
import ipaddress

import pytest

from sundog.monitord.health_state import BAD, ProbeResult
from sundog.net._forwarding import IndirectPaths
from sundog.platforms.addresses import NextHop
from virtual.cluster import VirtualCluster, run_cluster
from virtual.process import Host
from virtual.sockets import PingSocket
from virtual.two_sites import SiteCluster

pytestmark = pytest.mark.slow

PAIR = """
cluster: shop
timing: {timeout: 10s}
nodes:
  n1: {addresses: [198.51.100.1, '192.0.2.1']}
  n2: {addresses: [198.51.100.2, '192.0.2.2']}
links:
  private: {type: lan, network: 198.51.100.0/24}
  public: {type: lan, network: '192.0.2.0/24'}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  db:
    nodes: [n1, n2]
    resources:
      app: {type: exec, start: /opt/app, stop: /opt/stop}
      ip: {type: floating-ip, address: '192.0.2.100/24'}
"""
TRIO = PAIR.replace("links:", "  n3: {addresses: [198.51.100.3, '192.0.2.3']}\nlinks:").replace("n2]", "n2, n3]")
NO_HEARTBEATS = PAIR.replace("  public: {type: lan, network: '192.0.2.0/24'}", "networks: {public: '192.0.2.0/24'}")
IPV6 = NO_HEARTBEATS.replace("192.0.2.0", "2001:db8::").replace("192.0.2.", "2001:db8::").replace("/24'", "/64'")
FAILBACK = PAIR.replace("    resources:", "    failback: automatic\n    resources:")
REPLICATED = PAIR.replace("exec, start: /opt/app, stop: /opt/stop", "zfs-replica, dataset: tank/db, max_loss: 20s")
SITES = (
    PAIR.replace("']}", "'], site: east}")
    .replace("links:", "  n3: {addresses: [203.0.113.3], site: west, votes: 0}\nlinks:")
    .replace("'192.0.2.0/24'", "[192.0.2.0/24, 203.0.113.0/24]")
    .replace("disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}", "w1: {type: witness, address: 192.0.2.9, site: east}")
)
#: Longer than any detection takes.
WATCHED_S = 45


class CheckedSiteCluster(SiteCluster):
    has_monitord = True


class PublicNetwork:
    """The network `public` of a virtual cluster, with a router."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.subnet = ipaddress.ip_network(cluster.config.subnets["public"][0])
        self.router = Host("router", cluster.network)
        gateway = str(self.subnet[254])
        cluster.network.hosts[gateway] = self.router
        for number, machine in enumerate(cluster.machines, 1):
            address = str(self.subnet[number])
            cluster.network.hosts[address] = machine
            machine.smf.list_next_hops = [NextHop(address, "net0", False), NextHop(gateway, "", True)].copy

    def cut(self, *nodes):
        """Separate these nodes, which still hear each other, from the rest of the network."""
        rest = [name for name in ("router", *self.cluster.config.nodes) if name not in nodes]
        self.cluster.partition(nodes, rest, link="public")

    async def until_on(self, node, within_s=25):
        await self.cluster.until(lambda: self.cluster.is_online("db", node), within_s)

    async def until_logged(self, node, code):
        await self.cluster.until(lambda: code in self.cluster[node].codes(), 25)

    async def check_untouched(self, owner="n1", for_s=WATCHED_S):
        """Check that the group has started once on `owner`, and that nothing stops or restarts."""
        await asyncio.sleep(for_s)
        assert self.cluster.is_online("db", owner)
        assert not {"GROUP-STOPPING", "RESTARTING"} & set(self.cluster[owner].codes())

    async def list_incidents(self):
        await asyncio.sleep(5)
        return (await self.cluster["n2"].ask(op="incidents"))["incidents"]


@pytest.fixture
def play(tmp_path):
    def run(scene, source=PAIR, prepare=lambda public: None, kind=VirtualCluster):
        async def start(cluster):
            public = PublicNetwork(cluster)
            prepare(public)
            cluster.boot()
            await public.until_on("n1", 120)
            await asyncio.sleep(12)
            await scene(cluster, public)
            assert not any(machine.resets for machine in cluster.machines)

        run_cluster(tmp_path, source, start, boots=False, kind=kind)

    return run


def silence_router(public):
    public.router.is_on = False


@pytest.mark.parametrize(
    "source",
    [PAIR, pytest.param(NO_HEARTBEATS, marks=pytest.mark.full), IPV6],
    ids=["pair", "ipv4-without-heartbeats", "ipv6-without-heartbeats"],
)
def test_group_fails_over_and_the_incident_has_the_cause_and_the_whole_downtime(play, source):
    async def scene(cluster, public):
        cut_at = cluster.scheduler.now
        public.cut("n1")
        await public.until_on("n2")
        downtime_s = cluster.scheduler.now - cut_at
        (incident,) = await public.list_incidents()
        assert f"n1 is cut off from network {public.subnet}" in incident["cause"]
        assert incident["ended"]
        assert incident["groups"][0]["away_s"] == pytest.approx(downtime_s, abs=2.5)
        assert "RESTARTING" not in cluster["n1"].codes()

    play(scene, source)


@pytest.mark.full
def test_heartbeats_are_evidence_where_no_ping_is_answered(play, monkeypatch):
    async def scene(cluster, public):
        public.cut("n1")
        await public.until_on("n2")

    monkeypatch.setattr("virtual.sockets.PingSocket.sendto", lambda *arguments: None)
    play(scene, TRIO)


@pytest.mark.full
def test_owner_that_receives_but_cannot_send_gives_up_without_a_router(play):
    async def scene(cluster, public):
        for node in ("n2", "n3"):
            cluster.network.cut("n1", node, str(public.subnet))
        await public.until_on("n2")

    play(scene, TRIO, silence_router)


def drop_pings(monkeypatch, is_dropped):
    arrive = PingSocket._arrive

    def filter_ping(socket, datagram, address):
        if not is_dropped(socket.host.name, address[0]):
            arrive(socket, datagram, address)

    monkeypatch.setattr(PingSocket, "_arrive", filter_ping)


def test_firewall_that_begins_to_drop_pings_moves_nothing_and_hides_no_cut(play, monkeypatch):
    async def scene(cluster, public):
        drop_pings(monkeypatch, lambda sender, address: sender == "n1")
        await public.check_untouched()
        assert [code for code in cluster["n1"].codes() if code.startswith("NETWORK")] == ["NETWORK-UNCHECKED"]
        cluster["n1"].kill()
        await public.check_untouched()
        public.cut("n1")
        await public.until_on("n2")

    play(scene, TRIO)


@pytest.mark.full
def test_node_that_has_long_dropped_pings_does_not_explain_a_silent_router(play, monkeypatch):
    async def scene(cluster, public):
        drop_pings(monkeypatch, lambda sender, address: address == "192.0.2.2")
        await public.check_untouched()
        cluster.partition(["n1"], ["router"])
        await public.until_on("n2")

    play(scene)


def test_group_skips_a_standby_that_loses_the_network_a_little_later(play):
    async def scene(cluster, public):
        public.cut("n1")
        await asyncio.sleep(8)
        public.cut("n2")
        await public.until_on("n3")
        assert "GROUP-STARTING" not in cluster["n2"].codes()

    play(scene, TRIO)


@pytest.mark.full
def test_group_leaves_a_switch_without_an_uplink(play):
    async def scene(cluster, public):
        public.cut("n1", "n2")
        await public.until_on("n3")

    play(scene, TRIO)


@pytest.mark.full
def test_cut_is_found_by_a_coordinator_that_starts_during_it(play):
    async def scene(cluster, public):
        public.cut("n1")
        cluster["n1"].kill()
        await public.until_on("n2", 30)

    play(scene, NO_HEARTBEATS)


@pytest.mark.parametrize(("lag_s", "owner"), [(50, "n1"), (70, "n2")])
@pytest.mark.full
def test_owner_gets_time_to_follow_the_standby_after_a_common_outage(play, lag_s, owner):
    async def scene(cluster, public):
        public.cut("n1")
        public.cut("n2")
        await public.check_untouched()
        cluster.heal()
        public.cut("n1")
        await asyncio.sleep(lag_s)
        cluster.heal()
        await public.check_untouched(owner, 10)

    play(scene)


def test_short_pauses_and_a_reboot_of_the_router_change_nothing(play):
    async def scene(cluster, public):
        for _ in range(2):
            public.cut("n1")
            await asyncio.sleep(12)
            cluster.heal()
            await asyncio.sleep(3)
        for is_on in (False, True):
            public.router.is_on = is_on
            await public.check_untouched()
        assert not await public.list_incidents()

    play(scene)


@pytest.mark.full
def test_router_that_never_answered_the_owner_is_no_evidence(play):
    async def scene(cluster, public):
        await public.check_untouched()
        public.cut("n2")
        await public.check_untouched()

    play(scene, PAIR, lambda public: public.cluster.partition(["n1"], ["router"]))


@pytest.mark.parametrize(("source", "heir"), [(PAIR, "n2"), (TRIO, "n3")], ids=["only-choice", "last-choice"])
@pytest.mark.parametrize("fault", ["host", "application"])
@pytest.mark.full
def test_standby_that_is_cut_off_is_the_last_choice_for_a_dead_group(play, source, heir, fault):
    async def scene(cluster, public):
        public.cut("n2")
        await public.check_untouched(for_s=25)
        assert "cut off from network" in (await cluster["n1"].sundog("health")).out
        if fault == "host":
            cluster["n1"].power_off()
        else:
            cluster["n1"].check_results["db.app"] = ProbeResult(BAD, "it hangs")
        await cluster.until(lambda: cluster.owner("db") not in ("", "n1"), 300)
        assert cluster.owner("db") == heir

    play(scene, source)


@pytest.mark.full
def test_failback_waits_for_the_network_even_if_the_failure_is_cleared(play):
    async def scene(cluster, public):
        public.cut("n1")
        await public.until_on("n2")
        await cluster["n2"].sundog("group", "clear", "db")
        await public.check_untouched("n2", 120)
        cluster.heal()
        await public.until_on("n1", 120)

    play(scene, FAILBACK)


@pytest.mark.full
def test_group_follows_the_network_each_time_without_an_operator(play):
    async def scene(cluster, public):
        for owner, standby in [("n1", "n2"), ("n2", "n1")] * 3:
            cluster.heal()
            await asyncio.sleep(10)
            public.cut(owner)
            await public.until_on(standby, 55)

    play(scene)


@pytest.mark.parametrize(
    "source",
    [
        PAIR.replace("100/24'", "100/24', recovery: {moves: 0}"),
        PAIR.replace("    resources:", "    manual_nodes: [n2]\n    resources:"),
    ],
    ids=["no-moves", "manual-standby"],
)
@pytest.mark.full
def test_group_that_may_not_move_is_down_until_the_network_returns(play, source):
    async def scene(cluster, public):
        public.cut("n1")
        await public.check_untouched()
        assert "critical" in (await cluster["n2"].sundog("health")).out.lower()
        cluster.heal()
        await public.check_untouched(for_s=10)
        assert not cluster.entry("n2", "db").is_unhealthy
        (incident,) = await public.list_incidents()
        assert WATCHED_S <= incident["groups"][0]["away_s"] <= WATCHED_S + 6

    play(scene, source)


@pytest.mark.parametrize("owner", ["n1", "n2"], ids=["standby-lost-since", "standby-still-better"])
@pytest.mark.full
def test_suspended_group_stays_and_then_moves_only_on_fresh_evidence(play, owner):
    async def scene(cluster, public):
        assert (await cluster["n1"].sundog("group", "suspend", "db", "--for", "1h", "--reason", "work")).status == 0
        public.cut("n1")
        await public.until_logged("n1", "NETWORK-LOST")
        if owner == "n1":
            public.cut("n2")
        await public.check_untouched(for_s=15)
        await cluster["n1"].sundog("group", "resume", "db")
        await public.check_untouched(owner, 20)

    play(scene)


@pytest.mark.parametrize("owner", ["n1", "n2"], ids=["beyond-max-loss", "in-step"])
@pytest.mark.full
def test_replicated_group_moves_only_within_max_loss(play, owner):
    async def scene(cluster, public):
        await cluster.until(cluster.is_in_step, 60)
        if owner == "n1":
            cluster.unreached.add("n2")
            await asyncio.sleep(60)
        public.cut("n1")
        await public.check_untouched(owner)

    play(scene, REPLICATED, kind=SiteCluster)


@pytest.mark.full
def test_remote_node_stays_a_member_through_a_forwarder_while_the_leader_is_cut_off(play):
    async def scene(cluster, public):
        public.cut("n1")
        cluster.partition(["n1"], ["w1"])
        await public.until_on("n2")
        await public.check_untouched("n2")
        assert cluster["n2"].run.node.ledger.members["n3"].joined and "LEASE-LOST" not in cluster["n3"].codes()

    play(scene, SITES)


@pytest.mark.full
def test_replicated_group_leaves_with_a_final_round_and_the_remote_copy_follows(play):
    async def scene(cluster, public):
        await cluster.until(cluster.is_in_step, 60)
        cut_at = cluster.scheduler.now
        public.cut("n1")
        cluster.partition(["n1"], ["w1"])
        await public.until_on("n2", 55)
        downtime_s = cluster.scheduler.now - cut_at
        (incident,) = [one for one in await public.list_incidents() if "cut off from network" in one["cause"]]
        assert incident["groups"][0]["away_s"] == pytest.approx(downtime_s, abs=6)
        assert not incident["data_risks"] and "REPLICA-FINAL-FAILED" not in cluster["n1"].codes()
        await cluster.until(lambda: "n3" in cluster.entry("n2", "db").replica.in_step, 60)
        cluster.heal()
        await cluster.until(cluster.is_in_step, 60)

    replica = "zfs-replica, dataset: tank/db, max_loss: 2m"
    source = SITES.replace("exec, start: /opt/app, stop: /opt/stop", replica).replace("n2]", "n2, n3]")
    source = source.replace("'192.0.2.100/24'", "{east: 192.0.2.100/24, west: 203.0.113.100/24}")
    play(scene, source, kind=CheckedSiteCluster)


@pytest.mark.full
def test_leader_that_is_cut_off_steps_aside_so_that_the_remote_node_rejoins(play, monkeypatch):
    monkeypatch.setattr(IndirectPaths, "record_sending", lambda *_: None)  # no node forwards frames

    async def scene(cluster, public):
        node = cluster["n2"].run.node
        assert node.leader == "n1"
        public.cut("n1")
        cluster.partition(["n1"], ["w1"])
        await cluster.until(lambda: not node.ledger.members["n3"].joined, 20)
        await cluster.until(lambda: node.ledger.members["n3"].joined, 80)
        await public.check_untouched("n2", 15)

    play(scene, SITES)


def test_failover_does_not_wait_for_restarts_of_a_server_that_misses_its_backend(play):
    async def scene(cluster, public):
        await asyncio.sleep(30)
        public.cut("n1")
        cluster["n1"].check_results["db.page"] = ProbeResult(BAD, "the backend does not answer")
        await public.until_on("n2", 30)

    monitors = "    monitors: {page: {type: command, run: /opt/check, resource: app}}\n"
    play(scene, PAIR.replace("100/24'", "100/24', needs: [app]") + monitors)

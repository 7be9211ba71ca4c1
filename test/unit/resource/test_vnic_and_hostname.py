"""The types vnic and hostname."""

import os
import socket
import struct
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import AbsPath, Address, BadValue, Duration
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit
from sundog.monitord.check_order import CheckOrder, parse_spec
from sundog.monitord.probe import run_check
from sundog.polling import wait_until
from sundog.resource import hostname, vnic
from sundog.resource.floating_ip import InterfaceName, address_label
from sundog.resource.parts import pending_update
from sundog.solaris.host import Host
from unit.scripted import host

PERMIT = Permit(4, False, "first start")
NOTHING = (0, "", "")
NIC = vnic.Params(vnic.VnicName("shop0"), InterfaceName("net0"), vnic.MacAddress("2:8:20:1:2:3"), vnic.VlanId("12"))
BARE = "net0:phys:up:\n"
MADE = "net0:phys:up:\nshop0:vnic:up:net0\n"


def test_vnic_is_created_as_temporary() -> None:
    here, script = host(dladm_show_link=(0, BARE, ""), dladm=NOTHING)
    script.answers["dladm show-link"] = (0, BARE, "")
    vnic.start(here, NIC, PERMIT)
    assert script.asked[-1] == "dladm create-vnic -t -l net0 -m 2:8:20:1:2:3 -v 12 shop0"
    script.answers["dladm show-link"] = (0, MADE, "")
    script.asked.clear()
    vnic.start(here, NIC, PERMIT)
    assert len(script.asked) == 1
    script.answers["dladm show-link"] = (0, BARE + "shop0:phys:up:\n", "")
    with pytest.raises(ConfigProblem, match="another link"):
        vnic.start(here, NIC, PERMIT)


def test_vnic_is_deleted_with_its_interface_unless_it_has_an_address() -> None:
    here, script = host(dladm=NOTHING, ipadm=NOTHING)
    script.answers.update({"dladm show-link": (0, MADE, ""), "ipadm show-if": (0, "shop0:down\n", "")})
    vnic.stop(here, NIC)
    assert script.asked[-2:] == ["ipadm delete-ip shop0", "dladm delete-vnic shop0"]
    script.answers["ipadm delete-ip"] = (1, "", "ipadm: unrecognized subcommand: 'delete-ip'\n")
    vnic.stop(here, NIC)
    assert script.asked[-2:] == ["ipadm delete-if shop0", "dladm delete-vnic shop0"]
    script.answers.update(
        {
            "ipadm show-addr": (0, "shop0/v4:static:ok:10.0.0.9/24\n", ""),
            "dladm delete-vnic": (1, "", "dladm: vnic deletion failed: link busy\n"),
        }
    )
    with pytest.raises(vnic.VnicInUse, match=r"address 10\.0\.0\.9 is on shop0"):
        vnic.stop(here, NIC)
    assert vnic.list_holders(here, NIC) == ["address 10.0.0.9 is on shop0"]
    script.answers["ipadm show-addr"] = (0, f"shop0/{address_label('10.0.0.9')}:static:ok:10.0.0.9/24\n", "")
    assert vnic.list_holders(here, NIC) == []
    script.answers["dladm show-link"] = (0, BARE, "")
    vnic.stop(here, NIC)


@pytest.mark.parametrize(
    ("links", "condition", "problem"),
    [
        (BARE, Condition.OFFLINE, ""),
        (MADE, Condition.ONLINE, "its group does not run here"),
        (MADE.replace("up", "down"), Condition.ONLINE, "its group does not run here"),
        (BARE.replace("up", "down"), Condition.OFFLINE, "link net0, which shop0 needs, is down"),
        ("net7:phys:up:\n", Condition.OFFLINE, "no link"),
    ],
)
def test_vnic_health_follows_the_underlying_link(links: str, condition: Condition, problem: str) -> None:
    here, script = host(dladm=NOTHING)
    script.answers["dladm show-link"] = (0, links, "")
    state = vnic.probe(here, NIC)
    assert state.condition is condition and bool(state.unavailable) is (links == MADE.replace("up", "down"))
    assert vnic.list_down_links(here, NIC) == (["net0"] if "down" in links else [])
    said = " ".join(map(str, vnic.preflight(here, NIC)))
    assert problem in said and bool(problem) is bool(said)


@pytest.mark.parametrize("listed", [MADE, MADE + "web1/shop0:vnic:up:net0\n", BARE + "web1/shop0:vnic:up:net0\n"])
def test_vnic_lent_to_a_zone_is_found_under_either_name(listed: str) -> None:
    here, script = host()
    script.answers.update(
        {
            "dladm show-link": (0, listed, ""),
            "ipadm": NOTHING,
            "dladm create-vnic": (1, "", "dladm: vnic creation failed: object already exists\n"),
            "dladm delete-vnic": (1, "", "dladm: vnic deletion failed: link busy\n"),
        }
    )
    assert vnic.probe(here, NIC).condition is Condition.ONLINE
    vnic.start(here, NIC, PERMIT)
    with pytest.raises(vnic.VnicInUse, match="zone"):
        vnic.stop(here, NIC)
    script.answers["dladm show-link"] = (0, listed.replace("up", "down"), "")
    assert vnic.probe(here, NIC).unavailable is not None


def test_zones_own_link_of_the_same_name_is_no_conflict() -> None:
    here, script = host(dladm=NOTHING, ipadm=NOTHING)
    script.answers.update(
        {
            "dladm show-link": (0, BARE + "other/shop0:vnic:up:net0\n", ""),
            "dladm delete-vnic": (1, "", "dladm: invalid link name 'shop0'\n"),
        }
    )
    assert vnic.preflight(here, NIC) == []
    vnic.stop(here, NIC)
    vnic.start(here, NIC, PERMIT)
    assert script.asked[-1].startswith("dladm create-vnic")
    script.answers["dladm show-link"] = (0, BARE + "other/shop0:vnic:up:net1\n", "")
    assert vnic.probe(here, NIC).condition is Condition.OFFLINE


def test_link_local_address_does_not_block_the_vnic_stop() -> None:
    here, script = host(dladm=(0, MADE, ""), ipadm=(0, "shop0:ok\n", ""))
    script.answers["ipadm show-addr"] = (0, "shop0/linklocal:addrconf:ok:fe80\\:\\:1/10\n", "")
    assert vnic.list_holders(here, NIC) == []
    vnic.stop(here, NIC)
    assert "ipadm delete-ip shop0" in script.asked


def test_a_stop_leaves_another_link_of_that_name_alone() -> None:
    here, script = host(dladm=(0, BARE + "shop0:vnic:up:net1\n", ""))
    vnic.stop(here, NIC)
    assert len(script.asked) == 1


def test_mac_address_is_normalised_and_validated() -> None:
    assert vnic.MacAddress.parse("02:08:20:01:02:0A").identity == vnic.MacAddress.parse("2:8:20:1:2:a").identity
    for wrong in ("2:8:20:1:2", "1:8:20:1:2:3", "2:8:20:1:2:g", "2:8:20:1:2:333"):
        with pytest.raises(BadValue):
            vnic.MacAddress.parse(wrong)


# ---- DNS

SHOP = hostname.Params(hostname.DnsName("shop.example.com"), Address("127.0.0.1"), Address("10.0.0.7"))


class NameServer:
    """A local DNS server for one name. A `code` of 2 is a server failure."""

    def __init__(self) -> None:
        self.addresses: list[str] = []
        self.ttl_s = 30
        self.max_ttl_s = 3600
        self.code = 0
        self.flags = 0x8400
        self.is_silent = False
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            packet, sender = self.socket.recvfrom(512)
            if not packet:
                return
            if self.is_silent:
                continue
            ttl_s = min(self.ttl_s, self.max_ttl_s)
            records = [struct.pack(">HHHIH", 0xC00C, 1, 1, ttl_s, 4) + socket.inet_aton(one) for one in self.addresses]
            # An alias precedes the records that it points to.
            records.insert(0, struct.pack(">HHHIH", 0xC00C, 5, 1, 30, 3) + b"\1a\0")
            head = struct.pack(">5H", self.flags | self.code, 1, len(records), 0, 0)
            self.socket.sendto(packet[:2] + head + packet[12:] + b"".join(records), sender)


@pytest.fixture(autouse=True)
def pending_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pending_update, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(hostname, "_challenges", {}, raising=False)


@pytest.fixture
def names(monkeypatch: pytest.MonkeyPatch) -> Iterator[NameServer]:
    server = NameServer()
    monkeypatch.setattr(hostname, "PORT", server.socket.getsockname()[1])
    monkeypatch.setattr(hostname, "NSUPDATE", ("/nowhere/nsupdate", "/bin/true"))
    yield server
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as end:
        end.sendto(b"", server.socket.getsockname())


def test_probe_uses_the_response_of_the_primary_server(names: NameServer) -> None:
    here, _ = host()
    for addresses, code, condition in (
        ([], 3, Condition.OFFLINE),
        (["10.0.0.7"], 0, Condition.ONLINE),
        (["10.0.0.9", "10.0.0.7"], 0, Condition.OFFLINE),
        ([], 2, Condition.UNKNOWN),
    ):
        names.addresses = addresses
        names.code = code
        assert hostname.probe(here, SHOP).condition is condition
    names.addresses = ["127.0.0.1"]
    names.code = 0
    assert hostname.probe(here, SHOP._replace(address=None)).condition is Condition.ONLINE


def test_unresponsive_server_gives_unknown(names: NameServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hostname, "ANSWER_S", 0.01)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as deaf:
        deaf.bind(("127.0.0.1", 0))
        monkeypatch.setattr(hostname, "PORT", deaf.getsockname()[1])
        assert hostname.probe(host()[0], SHOP).condition is Condition.UNKNOWN


def test_group_serves_while_its_name_server_is_silent(names: NameServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hostname, "ANSWER_S", 0.01)
    here, _ = host()
    here.check_interval_s = 10.0
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as deaf:
        deaf.bind(("127.0.0.1", 0))
        monkeypatch.setattr(hostname, "PORT", deaf.getsockname()[1])
        state = hostname.probe(here, SHOP)
    assert state.condition is Condition.ONLINE and state.warning and state.unavailable is None


def test_health_check_only_warns_about_a_failing_name_server(names: NameServer) -> None:
    here, _ = host()
    here.check_interval_s = 10.0
    names.code = 2
    state = hostname.probe(here, SHOP)
    assert state.condition is Condition.ONLINE and state.warning and state.unavailable is None


def test_missing_route_to_the_server_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def unreachable(*_: Any) -> None:
        raise OSError(101, "Network is unreachable")

    monkeypatch.setattr(socket.socket, "connect", unreachable)
    assert hostname.probe(host()[0], SHOP._replace(address=None)).condition is Condition.UNKNOWN
    with pytest.raises(hostname.DnsQueryFailed, match="no route to"):
        hostname.start(host()[0], SHOP._replace(address=None), PERMIT)


def test_missing_key_is_reported_instead_of_the_servers_refusal(names: NameServer) -> None:
    here, _ = host(true=(2, "", "update failed: REFUSED\n"))
    with pytest.raises(hostname.NameNotChanged, match="cannot be read here"):
        hostname.start(here, SHOP._replace(key_file=AbsPath("/nowhere/dns.key")), PERMIT)


def test_name_is_updated_in_one_step_and_only_the_key_path_is_an_argument(names: NameServer) -> None:
    said: list[tuple[Any, Any]] = []
    here, script = host(true=NOTHING)
    names.addresses = ["10.0.0.7"]
    here.run = lambda argv, *, timeout_s, input: said.append((argv, input)) or script(argv, timeout_s=timeout_s)
    hostname.start(here, SHOP._replace(key_file=AbsPath("/etc/dns.key"), ttl=Duration("1m")), PERMIT)
    assert said == [
        (
            ["/bin/true", "-t", "15", "-k", "/etc/dns.key"],
            "server 127.0.0.1\nupdate delete shop.example.com. A\nupdate add shop.example.com. 60 A 10.0.0.7\nsend\n",
        )
    ]
    script.answers["true"] = (2, "", "update failed: REFUSED\n")
    hostname.start(here, SHOP, PERMIT)  # the name already resolves to this address
    names.addresses = ["10.0.0.9"]
    with pytest.raises(hostname.NameNotChanged) as refused:
        hostname.start(here, SHOP, PERMIT)
    assert refused.value.said == "update failed: REFUSED"
    hostname.stop(here, SHOP)


def test_host_that_could_not_update_the_name_is_not_ready(
    names: NameServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    key = tmp_path / "key"
    p = SHOP._replace(key_file=AbsPath(str(key)))
    assert "distributes only files that" in str(hostname.preflight(host()[0], p))
    key.write_text("secret")
    os.chmod(key, 0o644)
    assert "chmod 600" in str(hostname.preflight(host()[0], p))
    os.chmod(key, 0o600)
    assert hostname.preflight(host()[0], p) == []
    monkeypatch.setattr(hostname, "NSUPDATE", ())
    assert "no nsupdate" in str(hostname.preflight(host()[0], p))


def test_update_that_the_server_ignores_fails_the_start(names: NameServer) -> None:
    with pytest.raises(hostname.NameNotChanged, match="CNAME"):
        hostname.start(host(true=NOTHING)[0], SHOP, PERMIT)


@pytest.mark.parametrize("flags", [0x8000, 0x8600])
def test_referral_or_truncated_response_gives_unknown(names: NameServer, flags: int) -> None:
    names.flags = flags
    assert hostname.probe(host()[0], SHOP).condition is Condition.UNKNOWN


def leave_pending(names: NameServer) -> None:
    names.is_silent = True
    here, script = host()
    assert hostname.preflight(here, SHOP) == []
    hostname.start(here, SHOP, PERMIT._replace(may_finish_later=True))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(hostname, "ANSWER_S", 0.01)
        hostname.maintain_resource(here, SHOP)
    state = hostname.probe(here, SHOP)
    assert state.condition is Condition.ONLINE and state.warning and not script.asked
    names.is_silent = False


@pytest.mark.parametrize("code", [2, 5, 9])
def test_any_reply_to_a_query_lets_the_update_be_sent(names: NameServer, code: int) -> None:
    names.code = code
    here, script = host(true=NOTHING)
    hostname.start(here, SHOP, PERMIT._replace(may_finish_later=True))
    assert script.asked
    names.code = 0
    names.addresses = ["10.0.0.7"]
    assert not hostname.probe(here, SHOP).warning


def test_pending_update_is_an_outage_only_if_the_name_leads_elsewhere(names: NameServer) -> None:
    leave_pending(names)
    here, _ = host()
    here.check_interval_s = 10.0
    for code, address, is_unavailable in ((0, "10.0.0.9", True), (0, "10.0.0.7", False), (2, "10.0.0.9", False)):
        names.code = code
        names.addresses = [address]
        assert bool(hostname.probe(here, SHOP).unavailable) is is_unavailable


def test_update_stays_pending_until_the_server_has_applied_it(names: NameServer) -> None:
    leave_pending(names)
    hostname.maintain_resource(Host(), SHOP)
    assert "CNAME" in hostname.probe(Host(), SHOP).warning
    names.addresses = ["10.0.0.7"]
    hostname.maintain_resource(Host(), SHOP)
    assert not hostname.probe(Host(), SHOP).warning


@pytest.fixture
def hanging_nsupdate(names: NameServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Install an nsupdate that never ends, and return the file that it writes first."""
    (tmp_path / "nsupdate").write_text(f"#!/bin/sh\necho > {tmp_path}/began\nexec sleep 40\n")
    (tmp_path / "nsupdate").chmod(0o755)
    monkeypatch.setattr(hostname, "NSUPDATE", (str(tmp_path / "nsupdate"),))
    return tmp_path / "began"


def test_unanswered_update_is_left_pending(hanging_nsupdate: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hostname, "START_UPDATE_S", 0.05)
    hostname.start(Host(), SHOP, PERMIT._replace(may_finish_later=True))
    assert hostname.probe(Host(), SHOP).warning


def test_stop_ends_a_retry_that_is_sending(names: NameServer, hanging_nsupdate: Path) -> None:
    leave_pending(names)
    os.mkfifo(hanging_nsupdate)
    retry = threading.Thread(target=hostname.maintain_resource, args=(Host(), SHOP))
    retry.start()
    hanging_nsupdate.read_text()
    hostname.stop(Host(), SHOP)
    retry.join(20)
    assert not retry.is_alive() and hostname.probe(Host(), SHOP).condition is Condition.OFFLINE


def test_retry_that_a_stop_overtakes_sends_nothing(names: NameServer, hanging_nsupdate: Path) -> None:
    def stop_and_run(*arguments: Any, **options: Any) -> Any:
        hostname.stop(Host(), SHOP)
        return Host().run(*arguments, **options)

    leave_pending(names)
    hostname.maintain_resource(Host(stop_and_run), SHOP)
    assert not hanging_nsupdate.exists()


@pytest.mark.parametrize("force", [False, True])
def test_refused_update_stays_pending(names: NameServer, force: bool) -> None:
    here, _ = host(true=(2, "", "update failed: NOTAUTH(BADSIG)\n"))
    hostname.start(here, SHOP, PERMIT._replace(may_finish_later=True, force=force))
    state = hostname.probe(here, SHOP)
    assert state.condition is Condition.ONLINE and "BADSIG" in state.warning
    names.addresses = ["10.0.0.7"]
    hostname.maintain_resource(Host(), SHOP)
    assert not hostname.probe(here, SHOP).warning


def test_standby_warns_while_the_server_refuses_its_key(names: NameServer) -> None:
    params = SHOP._replace(key_file=AbsPath("/etc/sundog/dns.key"))
    here, script = host(true=(2, "", "update failed: NOTAUTH(BADSIG)\n"))
    assert wait_until(lambda: hostname.list_standby_warnings(here, params, {}), 20, 0.05)
    (problem,) = hostname.list_standby_warnings(here, params, {})
    assert "BADSIG" in problem.what and "sundog secret set dns.key" in problem.remedy
    assert (problem.code, problem.fails_switchover) == ("dns-update-refused", True)
    names.addresses = ["10.0.0.7"]  # the start would have nothing to change
    assert wait_until(lambda: not hostname.list_standby_warnings(here, params, {})[0].fails_switchover, 20, 0.05)
    script.answers["true"] = NOTHING
    assert wait_until(lambda: not hostname.list_standby_warnings(here, params, {}), 20, 0.05)


def start_at_site(names: NameServer, params: hostname.Params) -> Host:
    """Start the resource, and return a host for its health checks whose updates the server applies."""

    def update(argv: Any, *, timeout_s: float, input: str) -> Any:
        names.addresses = [input.split()[-2]]
        names.ttl_s = int(input.split()[-4])
        return Host().run(["/bin/true"], timeout_s=timeout_s)

    here = Host(update)
    hostname.start(here, params, PERMIT._replace(may_finish_later=True))
    here.check_interval_s = 10.0
    return here


def test_sites_that_both_run_the_group_restart_nothing_and_the_later_one_keeps_the_name(
    names: NameServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    of_west = SHOP._replace(address=Address("10.1.0.7"))
    east = start_at_site(names, SHOP)
    west = start_at_site(names, of_west)
    monkeypatch.setattr(hostname, "CORRECTION_PAUSE_S", 0.0)
    for here, params in [(east, SHOP), (east, SHOP), (west, of_west)] * 4:
        assert hostname.probe(here, params).condition is Condition.ONLINE
        hostname.maintain_resource(here, params)
        assert names.addresses == ["10.1.0.7"]
    assert hostname.probe(east, SHOP).unavailable and not hostname.probe(west, of_west).unavailable
    hostname.stop(west, of_west)
    for _ in range(4):
        hostname.maintain_resource(east, SHOP)
        hostname.maintain_resource(west, of_west)
    assert (names.addresses, names.ttl_s) == (["10.0.0.7"], 30) and not hostname.probe(east, SHOP).unavailable


def test_frequent_checks_leave_the_other_site_its_time_to_answer(names: NameServer) -> None:
    here = start_at_site(names, SHOP)
    names.addresses = ["10.1.0.7"]
    for _ in range(6):
        hostname.maintain_resource(here, SHOP)
    assert names.addresses == ["10.1.0.7"]


@pytest.mark.parametrize(("addresses", "max_ttl_s"), [(["10.1.0.7", "10.0.0.7"], 60), ([], 60), (["10.1.0.7"], 30)])
def test_name_that_no_site_can_defend_is_corrected_at_once(
    names: NameServer, addresses: list[str], max_ttl_s: int
) -> None:
    here = start_at_site(names, SHOP)
    names.addresses = addresses
    names.max_ttl_s = max_ttl_s
    hostname.maintain_resource(here, SHOP)
    assert names.addresses == ["10.0.0.7"]


def test_failed_correction_is_reported_and_repeated(names: NameServer) -> None:
    here = start_at_site(names, SHOP)
    names.addresses = []
    hostname.maintain_resource(Host(), SHOP)
    assert "CNAME" in hostname.probe(here, SHOP).unavailable.detail
    hostname.maintain_resource(here, SHOP)
    assert names.addresses == ["10.0.0.7"]


def test_correction_that_a_stop_overtakes_sends_nothing(names: NameServer, hanging_nsupdate: Path) -> None:
    def stop_and_run(*arguments: Any, **options: Any) -> Any:
        hostname.stop(Host(), SHOP)
        return Host().run(*arguments, **options)

    here = start_at_site(names, SHOP)
    names.addresses = []
    hostname.maintain_resource(Host(stop_and_run), SHOP)
    assert not hanging_nsupdate.exists() and hostname.probe(here, SHOP).condition is Condition.OFFLINE


@pytest.mark.parametrize("is_suspended", [False, True])
def test_suspended_name_gets_no_correction(names: NameServer, is_suspended: bool) -> None:
    start_at_site(names, SHOP)
    params = {"name": SHOP.name, "server": SHOP.server, "address": SHOP.address}
    spec = {"type": "hostname", "params": params, "every_s": 10, "within_s": 10, "needs": [], "suspended": is_suspended}
    outcome = run_check(None, CheckOrder("web", "name", parse_spec(spec), "", 0.0, 0.0, False))
    assert (outcome.keep is None) is is_suspended

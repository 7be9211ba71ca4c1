"""The fence device `proxmox`, and ClusterLabs' fence_pve, against the lab's imitation of Proxmox VE."""

import contextlib
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.config.load import validate
from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed, LoginRefused, NoAnswer
from sundog.fence.parts.guest import GuestLocked, GuestNotFound
from sundog.fence.parts.power_control import create_device, switch_off, switch_on
from sundog.fence.proxmox import EXAMPLE, Params
from sundog.resource import parameters
from sunlab.proxmox.cluster import PASSWORD, SECRET, TOKEN, USER, PveCluster, PveGuest
from sunlab.proxmox.server import PveServer
from unit.fence.test_guest_location import is_off_believed

pytestmark = pytest.mark.slow

HOSTS = {"pve1": "127.0.0.1", "pve2": "127.0.0.2"}
UUID = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30"
PATIENCE_S = 40


class Proxmox:
    """Three hosts, two of which are served, and the running guest 101 on pve1."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.power = threading.Event()
        self.power.set()
        self.cluster = PveCluster([*HOSTS, "pve3"], time_scale=0.02)
        guest = PveGuest("pve1", self.power.is_set, self.power.clear, self.power.set, UUID)
        self.guest = self.cluster.add_guest(101, guest)
        self.port = 0
        for host, address in HOSTS.items():
            server = stack.enter_context(PveServer(self.cluster, host, (address, self.port), folder))
            self.port = server.server_address[1]
        self.certificate = server.certificate
        self.secret = folder / "secret"
        self.secret.write_text(SECRET + "\n")
        self.secret.chmod(0o600)

    def device(self, *hosts: str, timeout_s: float = PATIENCE_S) -> Device:
        addresses = tuple(HOSTS[host] for host in hosts or HOSTS)
        params = Params(addresses, 101, TOKEN, str(self.secret), str(self.certificate), self.port)
        return create_device(FenceLevel("proxmox", params, timeout_s), "n1")

    def once_before(self, ending: str, action: Callable[[], Any]) -> None:
        pending = [action]
        self.cluster.before_request = lambda request: request.endswith(ending) and pending and pending.pop()()

    def recover_on_pve2(self) -> None:
        self.cluster.isolate("pve1")
        self.guest.host = "pve2"


@pytest.fixture
def pve(tmp_path: Path) -> Iterator[Proxmox]:
    with contextlib.ExitStack() as stack:
        yield Proxmox(tmp_path, stack)


@pytest.mark.parametrize(
    "state", [{}, {"is_paused": True}, {"cached_status": "stopped"}, {"ha_state": "started"}, {"host": "pve3"}], ids=str
)
def test_guest_is_switched_off_and_on(pve: Proxmox, state: dict[str, Any]) -> None:
    vars(pve.guest).update(state)
    device = pve.device()
    device.ready()
    assert switch_off(device).acted and not pve.power.is_set()
    switch_on(device)
    assert pve.power.is_set()


def test_stopped_guest_is_left_alone(pve: Proxmox) -> None:
    pve.power.clear()
    assert not switch_off(pve.device()).acted and not pve.cluster.tasks


@pytest.mark.parametrize("lock", ["backup", "migrate", "rollback"])
@pytest.mark.parametrize("is_running", [True, False])
def test_lock_is_named_and_no_stop_is_requested(pve: Proxmox, lock: str, is_running: bool) -> None:
    pve.guest.lock = lock
    pve.guest.is_running = lambda: is_running
    with pytest.raises(GuestLocked, match=lock):
        switch_off(pve.device())
    assert not pve.cluster.tasks


def test_lock_that_overtakes_the_stop_is_named(pve: Proxmox) -> None:
    pve.once_before("/stop", lambda: setattr(pve.guest, "lock", "backup"))
    with pytest.raises(GuestLocked, match="backup"):
        switch_off(pve.device())


@pytest.mark.parametrize("lock", ["suspended", ""])
def test_hibernated_guest_is_not_off_and_is_never_resumed(pve: Proxmox, lock: str) -> None:
    pve.guest.hibernate()
    pve.guest.lock = lock
    device = pve.device()
    assert device.status(PATIENCE_S) == ON
    for switch in (device.off, device.on):
        with pytest.raises(GuestLocked):
            switch(PATIENCE_S)
    assert not pve.cluster.tasks


def test_guest_that_resumes_between_two_questions_is_on(pve: Proxmox) -> None:
    pve.power.clear()
    pve.once_before("/config", pve.power.set)
    assert pve.device().status(PATIENCE_S) == ON


@pytest.mark.parametrize("ending", ["/current", "/stop"])
def test_migration_that_overtakes_a_request_is_followed(pve: Proxmox, ending: str) -> None:
    pve.once_before(ending, lambda: setattr(pve.guest, "host", "pve3"))
    assert switch_off(pve.device("pve1")).acted and not pve.power.is_set()


def test_failed_task_gives_its_cause(pve: Proxmox) -> None:
    pve.guest.is_shutting_down = True
    with pytest.raises(FenceFailed) as caught:
        switch_off(pve.device())
    assert "can't lock file" in caught.value.said


def test_shutdown_is_overruled_if_the_token_may_abort_it(pve: Proxmox) -> None:
    pve.guest.is_shutting_down = True
    for granted in pve.cluster.privileges.values():
        granted.add(("/nodes/pve1", "Sys.Modify"))
    assert switch_off(pve.device()).acted and not pve.power.is_set()


def test_version_that_cannot_overrule_a_shutdown_stops_the_guest(pve: Proxmox) -> None:
    pve.cluster.stop_parameters = ("timeout", "skiplock")
    assert switch_off(pve.device()).acted and not pve.power.is_set()


def test_successful_task_is_no_proof(pve: Proxmox) -> None:
    pve.guest.ha_state = "started"
    pve.once_before("/status/stop", lambda: setattr(pve.guest, "ha_state", "freeze"))
    device = pve.device()
    device.off(PATIENCE_S)
    assert list(pve.cluster.tasks.values()) == ["OK"]
    with pytest.raises(GuestLocked):
        device.status(PATIENCE_S)
    assert pve.power.is_set()


@pytest.mark.parametrize(("state", "remedy"), [("freeze", "arm-ha"), ("error", "ha-manager remove vm:101")])
def test_guest_that_proxmox_ha_would_not_stop_fails_the_test_and_the_fencing_at_once(
    pve: Proxmox, state: str, remedy: str
) -> None:
    pve.guest.ha_state = state
    device = pve.device(timeout_s=5)
    for action in (lambda: device.status(PATIENCE_S), lambda: device.off(PATIENCE_S), lambda: switch_off(device)):
        with pytest.raises(FenceFailed, match=remedy):
            action()
    pve.power.clear()
    assert device.status(PATIENCE_S) == OFF
    with pytest.raises(GuestLocked, match=remedy):
        device.on(PATIENCE_S)
    assert not pve.cluster.tasks


def test_host_without_quorum_is_not_believed(pve: Proxmox) -> None:
    pve.recover_on_pve2()
    with pytest.raises(FenceFailed, match="no quorum"):
        switch_off(pve.device("pve1"))
    assert switch_off(pve.device()).acted and not pve.power.is_set()


def test_member_without_corosync_is_not_taken_for_a_standalone_host(pve: Proxmox) -> None:
    pve.recover_on_pve2()
    pve.cluster.without_corosync.add("pve1")
    with pytest.raises(FenceFailed, match="no quorum"):
        switch_off(pve.device("pve1"))
    assert switch_off(pve.device()).acted and not pve.power.is_set()


def test_recovery_that_overtakes_a_reading_gives_no_false_off(pve: Proxmox) -> None:
    pve.once_before("/current", pve.recover_on_pve2)
    assert pve.device().status(PATIENCE_S) == ON


def test_guest_of_a_dead_host_is_not_off(pve: Proxmox) -> None:
    pve.guest.host = "pve3"
    pve.power.clear()
    pve.cluster.dead.add("pve3")
    with pytest.raises(NoAnswer, match="pve3"):
        switch_off(pve.device())
    pve.cluster.isolate("pve3")
    with pytest.raises(FenceFailed, match="pve3 is offline"):
        switch_off(pve.device())


@pytest.mark.timeout(100)
def test_silent_host_is_not_waited_for(pve: Proxmox) -> None:
    pve.cluster.dead.add("pve2")
    assert switch_off(pve.device("pve2", "pve1", timeout_s=600)).acted


@pytest.mark.timeout(100)
def test_dead_host_of_the_guest_is_reported_without_waiting_for_it(pve: Proxmox) -> None:
    pve.cluster.dead.add("pve1")
    pve.cluster.isolate("pve1")
    with pytest.raises(FenceFailed, match="pve1 is offline"):
        switch_off(pve.device(timeout_s=600))


def test_off_is_proof_only_from_the_cluster_of_the_guests_last_host(pve: Proxmox) -> None:
    before = pve.device()
    assert before.status(PATIENCE_S) == ON
    pve.recover_on_pve2()
    pve.power.clear()
    assert is_off_believed(before, pve.device("pve2"))
    pve.cluster.hosts = ["pve2"]
    assert not is_off_believed(before, pve.device("pve2"))


def test_standalone_host_must_be_the_only_one(pve: Proxmox) -> None:
    pve.cluster.hosts = ["pve1"]
    pve.power.clear()
    assert pve.device("pve1").status(PATIENCE_S) == OFF
    with pytest.raises(FenceFailed, match="not in a Proxmox cluster"):
        pve.device().status(PATIENCE_S)


@pytest.mark.parametrize("login", [USER, TOKEN])
@pytest.mark.parametrize("grant", [("/", "Sys.Audit"), ("/vms/101", "VM.Audit"), ("/vms/101", "VM.PowerMgmt")])
def test_reading_names_a_missing_privilege(pve: Proxmox, login: str, grant: tuple[str, str]) -> None:
    pve.cluster.privileges[login].remove(grant)
    with pytest.raises(FenceFailed) as caught:
        pve.device().status(PATIENCE_S)
    assert grant[1] in f"{caught.value.what} {caught.value.remedy} {caught.value.said}"


def test_missing_guest_is_not_off(pve: Proxmox) -> None:
    pve.cluster.guests.clear()
    with pytest.raises(GuestNotFound):
        switch_off(pve.device())


def test_wrong_secret_is_tried_once(pve: Proxmox) -> None:
    pve.secret.write_text("wrong\n")
    with pytest.raises(LoginRefused):
        switch_off(pve.device())
    assert len(pve.cluster.requests) == 1


def test_file_with_more_than_the_secret_is_refused_without_showing_it(pve: Proxmox) -> None:
    pve.secret.write_text(f"{TOKEN}={SECRET}\n")
    with pytest.raises(FenceFailed) as caught:
        pve.device().ready()
    assert SECRET not in str(vars(caught.value))


def test_a_spare_host_may_be_down_but_must_have_the_right_certificate(pve: Proxmox, tmp_path: Path) -> None:
    params = pve.device().level.params._replace(hosts=(HOSTS["pve1"], "127.0.0.3"))
    device = create_device(FenceLevel("proxmox", params, PATIENCE_S), "n1")
    (tmp_path / "other").mkdir()
    with PveServer(pve.cluster, "pve3", ("127.0.0.3", pve.port), tmp_path / "other"):
        assert device.status(PATIENCE_S) == ON and device.guest_uuid(PATIENCE_S) == UUID
        with pytest.raises(FenceFailed, match=r"127\.0\.0\.3.*certificate"):
            device.check_servers(PATIENCE_S)
        pve.cluster.dead = {"pve3"}
        device.check_servers(0.1)


def test_uuid_is_the_one_that_the_guest_has_booted_with(pve: Proxmox) -> None:
    pve.guest.pending_uuid = UUID.replace("4", "5")
    assert pve.device().guest_uuid(PATIENCE_S) == UUID
    pve.guest.uuid = ""
    assert pve.device().guest_uuid(PATIENCE_S) == ""


@pytest.mark.parametrize(
    ("old", "new", "is_valid"),
    [
        ("101", "102", True),
        ("pve1, pve2", "other", True),
        ("pve1, pve2", "PVE2, pve1", False),
        ("pve1, pve2", "", False),
        ("pve1, pve2", "'pve1:8006'", False),
        ("101", "web", False),
        ("101, token: 'fence@pve!sundog'", "102, token: fence@pve", False),
    ],
)
def test_second_node_needs_valid_keys_and_its_own_guest(old: str, new: str, is_valid: bool) -> None:
    text = f"""cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}, n3: {{addresses: [10.0.0.3]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
fence: {{n1: [{EXAMPLE}], n2: [{EXAMPLE.replace(old, new)}]}}
"""
    assert (validate(text, name="f", types=parameters(), fetch=lambda name: "").cluster is not None) == is_valid


@pytest.mark.full
def test_imitation_satisfies_the_agent_of_clusterlabs(pve: Proxmox) -> None:
    def run_agent(action: str, password: str = PASSWORD) -> int:
        options = (
            f"ip=127.0.0.1 ipport={pve.port} username={USER} password={password} ssl_insecure=1 pve_node_auto=1 "
            f"plug=101 shell_timeout={PATIENCE_S} action={action}"
        )
        text = options.replace(" ", "\n")
        return subprocess.run(["/usr/sbin/fence_pve"], input=text, text=True, env={}, check=False).returncode

    pve.guest.host = "pve2"
    assert run_agent("status") == 0
    assert run_agent("off", "wrong") == 1 and pve.power.is_set()
    assert run_agent("off") == 0 and not pve.power.is_set()
    assert run_agent("status") == 2
    assert run_agent("on") == 0 and pve.power.is_set()

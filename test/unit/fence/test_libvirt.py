"""The fence device `libvirt` with scripted replies: races, rare states and its keys."""

import contextlib

import pytest

from sundog.config.model import FenceLevel
from sundog.fence import libvirt
from sundog.fence.parts.device import OFF, ON, FenceFailed, LoginRefused
from sundog.fence.parts.guest import GuestLocked, uuid_spellings
from sundog.fence.parts.power_control import switch_off
from sundog.system.run import CommandResult
from unit.config.test_fencing import TEXT, read
from unit.fence.test_guest_location import is_off_believed

GUEST = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30"


def shown(state, reason, saved="no"):
    info = f"UUID:           {GUEST}\nState:          {state}\nManaged save:   {saved}\n"
    return 0, f"qemu:///system\n\n{state} ({reason})\n\n{info}\n{GUEST}\n", ""


RUNNING = shown("running", "booted")
DESTROYED = shown("shut off", "destroyed")
ABSENT = (0, "qemu:///system\n\n", "")
SILENCE = (0, "", "")


class ScriptedHosts:
    """Each host gives its readings in order, and repeats the last one."""

    def __init__(self, readings):
        self.readings = readings
        self.logins = []
        self.actions = []
        self.action_reply = SILENCE

    def __call__(self, argv, timeout_s):
        host, commands = argv[-2], argv[-1].split("'")[1]
        self.logins.append(host)
        self.last_argv = argv
        if commands.startswith("uri;"):
            readings = self.readings[host]
            reply = readings.pop(0) if len(readings) > 1 else readings[0]
        else:
            self.actions.append((host, commands.split()[0]))
            reply = self.action_reply
        return CommandResult(tuple(argv), *reply, False, 0.0)


@pytest.fixture
def create(tmp_path, monkeypatch):
    monkeypatch.setattr(libvirt, "find_executable", str)
    for name in ("key", "hosts"):
        (tmp_path / name).touch(0o600)

    def create(**readings):
        hosts = ScriptedHosts(readings)
        params = libvirt.Params(tuple(readings), GUEST, "fence", str(tmp_path / "key"), str(tmp_path / "hosts"))
        return libvirt.LibvirtDevice(FenceLevel("libvirt", params), "n1", hosts), hosts

    return create


@pytest.mark.parametrize("state", ["running", "idle", "paused", "in shutdown", "crashed", "pmsuspended"])
def test_an_active_guest_is_on(create, state):
    assert create(a=[DESTROYED], b=[shown(state, "unknown")])[0].status(20) == ON


@pytest.mark.parametrize(
    "reply",
    [
        shown("shut off", "saved"),
        shown("shut off", "from snapshot"),
        shown("shut off", "destroyed", saved="unknown"),
        shown("no state", "unknown"),
        (0, f"qemu:///system\n{GUEST}\n", ""),
        (0, "qemu:///session\n", ""),
        (0, DESTROYED[1] + uuid_spellings(GUEST)[1], ""),
        (1, ABSENT[1], "error: Failed to list domains"),
        (255, "", "ssh: connect to host b port 22: Connection refused"),
        SILENCE,
    ],
)
def test_doubt_about_one_host_outweighs_off_on_another(create, reply):
    assert create(a=[DESTROYED], b=[ABSENT])[0].status(20) == OFF
    with pytest.raises(FenceFailed):
        create(a=[DESTROYED], b=[reply])[0].status(20)


def test_a_migration_between_the_questions_is_not_off(create):
    assert create(a=[DESTROYED, RUNNING], b=[ABSENT])[0].status(20) == ON


@pytest.mark.parametrize(
    "later, is_believed",
    [
        ({"b": [DESTROYED]}, False),
        ({"new": [DESTROYED]}, False),
        ({"a": [ABSENT], "new": [DESTROYED]}, False),
        ({"a": [shown("shut off", "unknown")], "b": [DESTROYED]}, False),
        ({"a": [ABSENT], "d": [DESTROYED]}, False),
        ({"a": [DESTROYED]}, True),
        ({"a": [shown("shut off", "migrated")], "b": [DESTROYED], "c": [DESTROYED]}, True),
    ],
)
def test_only_a_stop_since_the_guest_last_ran_is_proof(create, later, is_believed):
    before = create(a=[RUNNING], b=[DESTROYED], c=[ABSENT], d=[SILENCE])[0]
    assert before.status(20) == ON
    assert is_off_believed(before, create(**later)[0]) == is_believed


def test_a_host_that_refuses_the_login_is_asked_once(create):
    device, hosts = create(a=[RUNNING, DESTROYED], b=[(255, "", "fence@b: Permission denied (publickey).")])
    with pytest.raises(LoginRefused):
        switch_off(device)
    assert (hosts.logins.count("b"), hosts.actions) == (1, [("a", "destroy")])


def test_reading_the_uuid_reveals_a_host_that_would_block_fencing(create):
    with pytest.raises(FenceFailed):
        create(a=[RUNNING], b=[SILENCE])[0].guest_uuid(20)


def test_kerberos_is_disabled_in_a_way_that_every_ssh_accepts(create):
    device, hosts = create(a=[RUNNING])
    device.status(20)
    assert hosts.last_argv.index("IgnoreUnknown=GSSAPIKeyExchange") < hosts.last_argv.index("GSSAPIKeyExchange=no")


def test_a_lock_is_named_as_the_cause(create):
    device, hosts = create(a=[RUNNING])
    hosts.action_reply = (1, "", "error: Timed out during operation: cannot acquire state change lock")
    with pytest.raises(GuestLocked):
        switch_off(device)


@pytest.mark.parametrize("reason", ["destroyed", "migrated", "shutdown"])
def test_a_guest_that_another_node_has_destroyed_is_started_on_that_host(create, reason):
    device, hosts = create(a=[DESTROYED], b=[shown("shut off", reason)])
    device.recall_stop("b")
    with contextlib.suppress(FenceFailed):
        device.on(20)
    assert hosts.actions == ([("b", "start")] if reason == "destroyed" else [])


def test_a_guest_that_has_since_run_elsewhere_is_not_started(create):
    device, hosts = create(a=[RUNNING, DESTROYED], b=[ABSENT])
    switch_off(device)
    hosts.readings["b"] = [RUNNING, ABSENT]
    assert device.status(20) == ON
    with pytest.raises(FenceFailed):
        device.on(20)
    assert hosts.actions == [("a", "destroy")]


@pytest.mark.parametrize("name", ["key", "hosts"])
def test_a_missing_file_is_noticed_without_a_login(create, tmp_path, name):
    (tmp_path / name).unlink()
    with pytest.raises(FenceFailed, match=str(tmp_path / name)):
        create(a=[RUNNING])[0].ready()


OTHER = "99999999" + GUEST[8:]


def configure(old="", new=""):
    second = libvirt.EXAMPLE.replace(GUEST, OTHER).replace(old, new)
    fence = f"fence:\n  n1: [{libvirt.EXAMPLE}]\n  n2: [{second}]\n"
    return read(TEXT[: TEXT.index("fence:")] + fence + TEXT[TEXT.index("groups:") :]).cluster


def test_nodes_may_share_hypervisors_which_are_not_controllers():
    assert configure().fence["n2"][0].controller == ""


@pytest.mark.parametrize(
    "old, new",
    [
        (OTHER, uuid_spellings(GUEST)[1]),
        ("kvm1, kvm2", ""),
        ("kvm1", "-v"),
        ("kvm-hosts", "kvm hosts"),
        ("kvm-key", "%h"),
        ("user:", "uri: 'qemu+ssh://kvm3/system', user:"),
    ],
)
def test_invalid_keys_are_refused(old, new):
    assert configure(old, new) is None

"""Only Sundog's own systemd units reset or shut down a Linux host. No test here can reach reboot(2)."""

import pytest

from sundog import platforms
from sundog.errors import SundogError
from sundog.failfast import host_reset, linux_reset, main


@pytest.fixture
def process(tmp_path, monkeypatch):
    """The /proc directory of a process on a host that systemd has booted."""
    monkeypatch.setattr(linux_reset, "SYSTEMD_RUNS", str(tmp_path))
    monkeypatch.setattr(linux_reset, "OWN_PROCESS", str(tmp_path))
    return tmp_path


def test_this_process_has_not_even_looked_up_the_call():
    assert not linux_reset.is_available()


@pytest.mark.parametrize(
    "cgroup, is_own",
    [
        ("0::/system.slice/sundog-failfast.service", True),
        ("4:memory:/\n1:name=systemd:/system.slice/sundog-coordinator.service", True),
        ("0::/user.slice/user-0.slice/session-3.scope", False),
        ("0::/system.slice/sundog-monitor.service", False),
        ("0::/system.slice/not-sundog-failfast.service", False),
        ("0::/", False),
    ],
)
def test_only_failfast_and_the_coordinator_count(process, monkeypatch, cgroup, is_own):
    (process / "cgroup").write_text(cgroup + "\n")
    assert linux_reset.is_own_unit() is is_own
    monkeypatch.setattr(linux_reset, "SYSTEMD_RUNS", str(process / "absent"))
    assert not linux_reset.is_own_unit()


@pytest.mark.parametrize("how", ["reset", "panic"])
def test_both_expiry_actions_reboot(monkeypatch, how):
    calls = []
    monkeypatch.setattr(linux_reset, "_reboot_call", calls.append)
    host_reset.reset_host(how)
    assert calls == [0x01234567]


def test_halt_powers_off_and_reboots_only_if_that_fails(monkeypatch):
    calls = []
    monkeypatch.setattr(linux_reset, "_reboot_call", calls.append)
    host_reset.reset_host("halt")
    assert calls == [0x4321FEDC, 0x01234567]


@pytest.mark.parametrize("mask, is_refused", [("000001ffffbfffff", True), ("0000000000400000", False)])
def test_failfast_does_not_start_without_the_capability(process, monkeypatch, mask, is_refused):
    monkeypatch.setattr(linux_reset, "_reboot_call", pytest.fail)
    (process / "status").write_text(f"CapPrm:\t000001ffffffffff\nCapEff:\t{mask}\n")
    assert ("CAP_SYS_BOOT" in main.prepare_reset()) is is_refused


def test_another_process_does_not_shut_the_host_down(process):
    with pytest.raises(SundogError):
        platforms.LINUX.host_control.shut_down(lambda argv, timeout_s: pytest.fail(str(argv)), True)

"""`sunlab down` removes a lab completely, even if it is half built or its tools have died. Labs are independent."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from lab.two_hosts import build, plan
from sunlab import network
from sunlab.lab import Lab, LabError, list_labs, take_down
from sunlab.paths import LabPaths
from sunlab.zones.registry import is_alive

pytestmark = [pytest.mark.lab]


def traces(name: str) -> list[str]:
    """Return everything on the machine that belongs to the named lab."""
    places = LabPaths(name)
    found = [line for line in Path("/proc/mounts").read_text().splitlines() if f"/{name}" in line or f"-{name}" in line]
    found += [entry for entry in os.listdir("/run/netns") if entry.split(".")[0] == places.netns]
    found += [str(path) for path in (places.top, places.cgroup()) if path.exists()]
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if f"sunlab.{name}" in Path(f"/proc/{pid}/cgroup").read_text():
                found += [f"process {pid}"] if is_alive(int(pid)) else []
        except OSError:
            continue  # the process has exited meanwhile
    return found


def supplies(lab: Lab) -> set[int]:
    return {int((lab.places.node(node) / "supply").read_text()) for node in lab.spec.nodes}


def test_down_leaves_nothing_even_of_a_busy_lab() -> None:
    lab = build("dn")
    assert len(traces(lab.spec.lab)) > 4
    lab.exec("n1", ["zpool", "create", "tank", "/dev/dsk/c0t1d0s0"])
    lab.exec("n1", ["sh", "-c", "cd /tank; sleep 1000 >/dev/null 2>&1 & setsid sleep 1000 >/dev/null 2>&1 &"])
    lab.freeze("n2")
    pids = supplies(lab)
    with lab.popen("client", ["sh", "-c", "trap '' HUP TERM; echo there; sleep 1000 & wait"], stdout=-1) as client:
        assert client.stdout is not None
        assert client.stdout.readline() == b"there\n"
        lab.down()
    assert traces(lab.spec.lab) == []
    assert not any(is_alive(pid) for pid in pids)
    assert lab.spec.lab not in list_labs()


def test_taking_down_a_missing_lab_is_no_error() -> None:
    take_down("neverwas")
    assert traces("neverwas") == []


def test_terminated_program_takes_its_lab_down() -> None:
    facts = plan("st")
    program = f"""
import signal
from sunlab.lab import Lab
with Lab.up({facts!r}):
    print("up", flush=True)
    signal.pause()
"""
    with subprocess.Popen([sys.executable, "-c", program], stdout=-1, stderr=-1, text=True) as one:
        assert one.stdout is not None and one.stdout.readline() == "up\n"
        assert len(traces(facts["lab"])) > 4
        one.terminate()
        one.communicate(timeout=60)
    assert one.returncode == -signal.SIGINT and traces(facts["lab"]) == []


def test_a_lab_that_cannot_be_built_leaves_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    facts = plan("hb")
    monkeypatch.setattr(network, "connect", lambda *words: network.run(["false"]))
    with pytest.raises(network.HostCommandFailed):
        Lab.up(facts)
    assert traces(facts["lab"]) == []


def test_down_cleans_up_after_a_dead_power_supply_and_spares_a_similarly_named_lab() -> None:
    with build("sd") as lab:
        for pid in supplies(lab):
            os.kill(pid, 9)
        longer = LabPaths(f"{lab.spec.lab}-b").netns
        network.run(["ip", "netns", "add", longer])
        try:
            lab.down()
            assert longer in os.listdir("/run/netns")
        finally:
            network.run(["ip", "netns", "del", longer])
    assert traces(lab.spec.lab) == []


def test_two_labs_with_the_same_hosts_and_addresses_are_isolated() -> None:
    with build("sa") as one, build("sb") as other:
        one.exec("n1", ["touch", "/etc/mine"])
        assert other.exec("n1", ["ls", "/etc/mine"], check=False).returncode != 0
        other.kill("n2")
        assert one.exec("n1", ["ping", "-c1", "-W2", "10.0.0.2"]).returncode == 0
        assert {one.spec.lab, other.spec.lab} <= set(list_labs())
        with pytest.raises(LabError, match="already exists"):
            Lab.up({**plan("sa"), "lab": one.spec.lab})

"""One fault at each point of a release. A point is a new ledger, a journal entry or the end of a method."""

import contextlib
from collections import Counter
from itertools import count

import pytest

from sundog.daemon.config_changes._release import Releases
from sundog.errors import SundogError
from unit.scenarios.test_release import FILES, NODES, SECOND_POOL, Operator, pools_are_found  # noqa: F401
from virtual import threads
from virtual.host_operations import InMemoryHost
from virtual.site import scenario

BEFORE = FILES + SECOND_POOL
#: The groups that remain, and the resources that leave.
SHAPES = {"group": ("", ["data", "ip", "logs"]), "resource": (FILES, ["logs"])}


def restart_all(site):
    for node in NODES:
        site[node].kill()


def restart_and_cut_owner(site):
    site["n2"].kill()
    site.lab.cut("n2")


def request_move(site):
    site["n1"].coordinator.loop.create_task(site["n1"].ask(op="request", request="move", group="files", node="n1"))


HARMLESS = {
    "owner-restarts": lambda site: site["n2"].kill(),
    "applier-restarts": lambda site: site["n3"].kill(),
    "leader-restarts": lambda site: site[site["n3"].run.node.leader].kill(),
    "all-restart": restart_all,
    "applier-reboots": lambda site: site["n3"].reset(),
}
FAULTS = {
    **HARMLESS,
    "owner-is-cut-off": lambda site: site.lab.cut("n2"),
    "owner-restarts-and-is-cut-off": restart_and_cut_owner,
    "owner-reboots": lambda site: site["n2"].reset(),
    "owner-is-disabled": lambda site: site["n2"].disable(),
    "group-is-moved": request_move,
}


@scenario
def play(folder, patch, shape, fault, point, reached):
    """Release with the fault, then add everything again with another preferred node, and move it."""
    ann = Operator(folder)
    site = ann.site
    ann.applies(BEFORE)
    remaining, names = SHAPES[shape]
    points = count()
    handed_back = Counter()

    def pass_point(*arguments):
        if next(points) == point:
            reached.append(point)
            site.cluster.scheduler.call_later(0, lambda: FAULTS[fault](site))

    def check_start(machine, unit, permit):
        others = [node for node in NODES if node != machine.name and site[node].resource(*unit[:2]).is_active]
        if others:
            site.cluster.invariants.fail("I1", f"{unit} starts on {machine.name} while it is active on {others}")

    def hand_back(host, old, new, group, released, is_owner, boots):
        handed_back[host.machine.name] += is_owner
        return []

    def has_settled():
        daemons = [site[node].run.daemon for node in NODES if site.status(node).get("lease_s")]
        ledger = site["n3"].run.node.ledger
        is_current = [daemon.rollout.version for daemon in daemons] == [ledger.config_version] * len(NODES)
        return is_current and not (ledger.release and ledger.release.pending)

    patch.setattr(site.cluster.invariants, "check_resource_start", check_start)
    patch.setattr(InMemoryHost, "hand_back", hand_back)
    with patch.context() as hooks:
        note = site.cluster.note
        follow = Releases.follow
        hooks.setattr(site.cluster, "note", lambda *words: (note(*words), pass_point()))
        hooks.setattr(Releases, "follow", lambda releases: (follow(releases), pass_point()))
        kept = [f"files.{name}" for name in names]
        with contextlib.suppress(SundogError):
            site.control("n3").ask(op="apply", source=ann.text + remaining, keep_running=kept)
    threads.sleep(3 if fault in HARMLESS else 15)
    site.lab.heal()
    site.until("all hosts are on", lambda: all(site[node].is_on for node in NODES))
    site.start()
    site.until("all nodes have the same configuration", has_settled, 90)
    if fault in HARMLESS:
        assert ann.stopped() == [] and not site["n2"].resets and not site.said("GROUP-STOPPED", "n2")
        if site["n3"].run.node.ledger.release:
            site.until("the owner has the resources back", lambda: handed_back["n2"])
    if shape == "resource" and site.status("n3")["groups"]["files"]["owner"] != "n2":
        return  # the pool has stayed behind, and cannot join its group again
    site.control("n3").ask(op="apply", source=ann.text + BEFORE.replace("[n2, n1]", "[n1, n2]"))
    site.until("the group is online", lambda: site.status("n3")["groups"]["files"]["state"] == "online", 60)
    ann.types("group move files --node n1")
    ann.sees_online("n1")
    assert not any(ann.resource(name).is_active for name in names)


def sweep(tmp_path, monkeypatch, shape, fault, step):
    reached = []
    for point in count(0, step):
        folder = tmp_path / f"point-{point}"
        folder.mkdir()
        play(folder=folder, patch=monkeypatch, shape=shape, fault=fault, point=point, reached=reached)
        if point not in reached:
            break
    assert point > 10


@pytest.mark.full
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("shape", SHAPES)
def test_release_survives_a_fault_at_each_point(tmp_path, monkeypatch, shape, fault):
    sweep(tmp_path, monkeypatch, shape, fault, step=1)


@pytest.mark.slow
@pytest.mark.parametrize("shape", SHAPES)
def test_release_survives_a_restart_of_its_owner(tmp_path, monkeypatch, shape):
    sweep(tmp_path, monkeypatch, shape, "owner-restarts", step=5)

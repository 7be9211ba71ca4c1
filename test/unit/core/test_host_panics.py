"""Kernel panics under online groups single out the culprit, and the evidence for them comes from the host."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead._host_loss_records import _count_panic, release_groups
from sundog.core.lead.planning_types import PlanDraft
from sundog.core.ledger import formats
from sundog.core.ledger._host_loss import PAUSED
from sundog.core.ledger.ledger import ONLINE, GroupEntry, Ledger
from sundog.core.recovery._host_losses import start_objection
from sundog.solaris import host_control
from sundog.solaris.host_control import SolarisHostControl
from sundog.system.run import CommandFailed, CommandResult

NODES = ("n1", "n2", "n3")


def build_draft(count, ledger_format=formats.NEWEST):
    groups = {f"g{number}": GroupEntry(ONLINE, "n1", 1) for number in range(count)}
    return PlanDraft(Ledger(groups=groups, format=ledger_format))


def lose(draft, node, has_panicked=True):
    """Lose the node, start its groups on the first other node that may take them, and let the node return."""
    owned = draft.ledger.groups_assigned_to(node, "")
    release_groups(draft, owned, Cause(codes.NODE_SILENT, node))
    for name in owned:
        able = [one for one in NODES if one != node and not start_objection(Group(name, NODES, ()), one, draft.ledger)]
        if able:
            entry = replace(draft.entry(name), state=ONLINE, owner=able[0])
            draft.ledger = replace(draft.ledger, groups={**draft.ledger.groups, name: entry})
    if has_panicked:
        _count_panic(draft, node)


@pytest.mark.parametrize("culprit", ["g0", "g5", "g15"])
def test_each_loss_halves_the_suspects_and_the_others_keep_running(culprit):
    draft = build_draft(16)
    for _ in range(3 + 4):
        lose(draft, draft.entry(culprit).owner)
        assert all(entry.state == ONLINE for name, entry in draft.ledger.groups.items() if name != culprit)
    assert draft.entry(culprit).host_loss.restraint == PAUSED
    assert [name for name, entry in draft.ledger.groups.items() if entry.host_loss] == [culprit]


def test_power_cuts_count_against_no_group():
    draft = build_draft(2)
    for _ in range(10):
        lose(draft, draft.entry("g0").owner, has_panicked=False)
    assert all(entry.state == ONLINE and not entry.host_loss for entry in draft.ledger.groups.values())


def test_one_host_that_keeps_panicking_counts_once():
    draft = build_draft(1)
    for _ in range(5):
        lose(draft, "n1")
        draft.put("g0", replace(draft.entry("g0"), owner="n1"))  # a failback
    assert draft.entry("g0").host_loss.count == 1


def describe_dump(crash_time, message="BAD TRAP: type=e"):
    return (
        "nvlist version: 0\n\tclass = ireport.os.sunos.panic.dump_pending_on_device\n\tattr = (embedded nvlist)\n"
        f"\t\tcrashtime = {crash_time}\n\t\tpanicstr = {message}\n\t(end attr)\n\n"
    )


@pytest.mark.parametrize(
    "earlier, since_boot, has_panicked",
    [
        ("", "", False),
        (describe_dump(100), "", False),
        (describe_dump(100), describe_dump(200), True),
        (describe_dump(100), describe_dump(100), False),  # the dump was not saved, so each boot finds it
        ("", describe_dump(200, "forced crash dump initiated at user request"), False),
    ],
)
def test_only_a_new_panic_that_nobody_has_asked_for_counts(earlier, since_boot, has_panicked):
    def run(argv, timeout_s):
        if "-p" in argv:
            return CommandResult(tuple(argv), 0, f"{argv[-1]}\t150\n", "", False, 0.0)
        return CommandResult(tuple(argv), 0, "TIME UUID\n" + (since_boot if "-t" in argv else earlier), "", False, 0.0)

    assert SolarisHostControl().has_panicked(run) is has_panicked


@pytest.mark.parametrize(
    "boot_time, monotonic_s, age",
    [
        (99_940, 60.5, "61s"),
        (99_940, 90_000.0, "61s"),  # the processor's counter has run on across the reboot
        (10_000, 60.5, "61s"),  # the time of day was set forward
        (103_600, 60.5, "1s"),  # it was set back
    ],
)
def test_no_clock_extends_the_search_into_an_earlier_boot(monkeypatch, boot_time, monotonic_s, age):
    ages = []

    def run(argv, timeout_s):
        if "-p" in argv:
            return CommandResult(tuple(argv), 0, f"{argv[-1]}\t{boot_time}\n", "", False, 0.0)
        ages.append(argv[-1])
        return CommandResult(tuple(argv), 0, describe_dump(100), "", False, 0.0)

    monkeypatch.setattr(host_control, "time", SimpleNamespace(time=lambda: 100_000.5, monotonic=lambda: monotonic_s))
    SolarisHostControl().has_panicked(run)
    assert ages == [age, age]


@pytest.mark.parametrize("kstat, fmdump_status", [((1, ""), 0), ((0, "nonsense"), 0), ((0, "{name}\t150\n"), 1)])
def test_failed_query_is_an_error(kstat, fmdump_status):
    def run(argv, timeout_s):
        status, output = kstat if "-p" in argv else (fmdump_status, "")
        return CommandResult(tuple(argv), status, output.format(name=argv[-1]), "", False, 0.0)

    with pytest.raises(CommandFailed):
        SolarisHostControl().has_panicked(run)


def test_suspects_that_cannot_be_divided_are_paused_together():
    """Affinity partners start on one node, although that is more than half of the suspects."""
    draft = build_draft(2)
    for node in ("n1", "n2", "n3", "n1"):
        entries = {name: replace(entry, state=ONLINE, owner=node) for name, entry in draft.ledger.groups.items()}
        draft.ledger = replace(draft.ledger, groups=entries)
        lose(draft, node)
    assert [entry.host_loss.restraint for entry in draft.ledger.groups.values()] == [PAUSED, PAUSED]

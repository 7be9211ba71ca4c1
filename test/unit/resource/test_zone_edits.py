"""A change with zonecfg is found, and lasts until the zone's file has it or an operator discards it."""

import os
import shutil
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.config.fields import ZoneName
from sundog.config.model import Group, Resource
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Permit
from sundog.resource import zone
from sundog.resource._callers.hand_back import HandBack
from sundog.resource.parts._zone import host_config
from sundog.resource.parts._zone.zone_file import ZoneFile
from sundog.solaris.host import Host
from sundog.solaris.zone import zones
from sundog.system.run import CommandResult

ZONE = zone.Params(ZoneName("web1"), ZoneFile("web1.cfg"))
FILE = "create -b\n"
MORE = "set limitpriv=default\n"


class Owner:
    """A host with one zone, whose brand writes `at_boot` into its configuration."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.state = ""
        self.at_boot = ""
        self.exports = 0
        self.broken = False
        self.text = ""
        self.saved = 0
        self.deletions = 0

    def save(self, text: str) -> None:
        self.text, self.saved = text, self.saved + 1
        (self.folder / "web1.xml").write_text("<zone/>")
        os.utime(self.folder / "web1.xml", (self.saved, self.saved))

    def __call__(self, argv: Sequence[str], **_: Any) -> CommandResult:
        out = ""
        self.deletions += argv.count("delete")
        if argv[1] == "list" and self.state:
            out = f"-:web1:{self.state}:{self.folder}:u:lx:shared\n"
        elif argv[-1] == "export":
            self.exports += 1
            return CommandResult(tuple(argv), int(self.broken), "" if self.broken else self.text, "", False, 0.0)
        elif "-f" in argv:
            self.state = "configured"
            self.save(Path(argv[-1]).read_text())
        elif argv[-1] == "set autoboot=false":
            self.save(self.text.replace("autoboot=true", "autoboot=false"))
        elif argv[-1] == "boot":
            self.state = "running"
            self.save(self.text + self.at_boot)
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    def start(self) -> None:
        self.state = self.state and "configured"
        zone.start(Host(self), ZONE, Permit(4, False, "first start"))

    def warnings(self) -> list[str]:
        """Return the edits that three checks find."""
        assert zone.probe(Host(self), ZONE).condition is Condition.ONLINE
        return [text for _ in range(3) if (text := zone.read_edit(Host(self), ZONE).text)]


@pytest.fixture
def owner(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Owner:
    monkeypatch.setattr(zone, "LOCK_DIR", str(tmp_path))
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    monkeypatch.setattr(host_config, "CONFIG_COPIES_DIR", str(tmp_path / "configured"))
    monkeypatch.setattr(zones, "CONFIGURATIONS", str(tmp_path))
    (tmp_path / "web1.cfg").write_text(FILE)
    found = Owner(tmp_path)
    found.start()
    found.exports = 0
    return found


def test_standby_configures_a_zone_that_has_run_elsewhere_once(owner: Owner) -> None:
    def forget_zone() -> None:
        owner.state = ""
        (owner.folder / "web1.xml").unlink()

    forget_zone()
    zone.prepare_standby(Host(owner), ZONE, {"zone web1": "-"})
    assert owner.state == "", "an operator has deleted the configuration"
    shutil.rmtree(host_config.CONFIG_COPIES_DIR)
    zone.prepare_standby(Host(owner), ZONE, {})
    assert owner.state == "", "the zone may not be installed yet"
    zone.prepare_standby(Host(owner), ZONE, {"zone web1": "-"})
    assert (owner.state, owner.text) == ("configured", FILE)
    owner.save(FILE + "set limitpriv=default\n")
    owner.start()
    assert owner.warnings(), "a change by hand on the standby is noticed"


@pytest.mark.parametrize("state", ["configured", "installed"])
def test_configuration_of_an_earlier_boot_environment_is_replaced(owner: Owner, state: str) -> None:
    saved_at = owner.saved
    (owner.folder / "web1.cfg").write_text(FILE + MORE)
    owner.start()
    owner.text = FILE
    owner.state = state
    os.utime(owner.folder / "web1.xml", (saved_at, saved_at))
    zone.start(Host(owner), ZONE, Permit(5, False, "failover"))
    assert owner.text == FILE + MORE and not owner.warnings()


def test_manual_change_is_found_and_an_unchanged_zone_costs_no_command(owner: Owner) -> None:
    assert owner.warnings() == [] and owner.exports == 0
    owner.save(FILE + MORE)
    assert owner.warnings() == [FILE + MORE] * 3


def test_another_order_as_zadm_writes_it_and_autoboot_are_no_edit(owner: Owner) -> None:
    first, second = (f"add attr\nset name={name}\nend\n" for name in "ab")
    (owner.folder / "web1.cfg").write_text(FILE + first + second)
    owner.start()
    owner.save(FILE + "set autoboot=true\n" + second + first)
    assert owner.warnings() == []


def test_starts_with_other_files_keep_each_edit_until_it_is_adopted_or_discarded(owner: Owner) -> None:
    edits = [f"{FILE}set hostid={number}\n" for number in (1, 2)]
    for shares, edit in enumerate(edits):
        owner.save(edit)
        (owner.folder / "web1.cfg").write_text(f"{FILE}set cpu-shares={shares}\n")
        owner.start()
        assert "hostid" not in owner.text
    assert zone.read_edit(Host(owner), ZONE)[:2] == (edits[1], True)
    assert zone.read_edit(Host(owner), ZONE, discarded=edits[1]).text == edits[0]
    (owner.folder / "web1.cfg").write_text(edits[0])
    assert owner.warnings() == []


@pytest.mark.parametrize("state", ["running", "configured"])
def test_discarded_edit_is_gone_at_once_on_a_standby_and_at_the_next_start_on_the_owner(owner: Owner, state) -> None:
    owner.state = state
    owner.save(FILE + MORE)
    with pytest.raises(SundogError):
        zone.read_edit(Host(owner), ZONE, discarded=FILE + "set hostid=1\n")
    assert zone.read_edit(Host(owner), ZONE, discarded=FILE + MORE).text == ""
    assert (owner.text == FILE) == (state == "configured")
    owner.start()
    assert (owner.text, owner.warnings()) == (FILE, [])


def test_discard_spares_another_zone_of_that_name(owner: Owner) -> None:
    for name in ("web1.cfg", "configured/web1"):
        (owner.folder / name).write_text(f"{FILE}set zonepath=/tank/web1\n")
    owner.state = "configured"
    owner.save(FILE + MORE)
    with pytest.raises(ConfigProblem):
        zone.read_edit(Host(owner), ZONE, discarded=FILE + MORE)
    assert not owner.deletions


def test_edit_of_a_zone_that_was_configured_by_hand_is_found(owner: Owner) -> None:
    shutil.rmtree(host_config.CONFIG_COPIES_DIR)
    owner.save(FILE + MORE)
    owner.start()
    assert zone.read_edit(Host(owner), ZONE) == ("", False, True)
    owner.save(FILE + "set hostid=1\n")
    assert owner.warnings()


def test_adoption_turns_autoboot_off_and_takes_the_zone_as_the_clusters(owner: Owner) -> None:
    shutil.rmtree(host_config.CONFIG_COPIES_DIR)
    owner.save(FILE + "set autoboot=true\n")
    zone.start(Host(owner), ZONE, Permit(5, False, "adoption"))
    assert owner.text == FILE + "set autoboot=false\n"
    assert zone.read_edit(Host(owner), ZONE) == ("", False, False)


def test_the_warning_ends_when_the_change_is_undone(owner: Owner) -> None:
    owner.save(FILE + MORE)
    assert owner.warnings()
    owner.save(FILE)
    assert owner.warnings() == []


def test_the_warning_outlasts_a_start_until_the_clusters_file_has_changed(owner: Owner) -> None:
    owner.save(FILE + MORE)
    owner.start()
    assert owner.warnings()
    (owner.folder / "web1.cfg").write_text(FILE + MORE)
    owner.start()
    assert owner.warnings() == []


def test_the_warning_ends_when_the_change_is_in_the_file(owner: Owner) -> None:
    owner.save(FILE + MORE)
    (owner.folder / "web1.cfg").write_text(FILE + MORE)
    assert owner.warnings() == []
    assert not zone.probe(Host(owner), ZONE).warning, "this host needs no restart for it"
    owner.save(FILE + MORE + "set cpu-shares=5\n")
    assert owner.warnings()


def test_zone_that_is_protected_again_is_not_compared_with_its_earlier_file(owner: Owner) -> None:
    owner.save(FILE + MORE)
    (owner.folder / "web1.cfg").write_text(FILE + MORE)
    zone.start(Host(owner), ZONE, Permit(5, False, "adoption"))
    assert not zone.probe(Host(owner), ZONE).warning


@pytest.mark.parametrize("text", [FILE, FILE + MORE])
def test_release_names_a_change_that_still_waits_for_the_next_boot(owner: Owner, text: str) -> None:
    group = Group("web", ("n1",), (Resource("zone", "zone", (), ZONE),))
    cluster: Any = SimpleNamespace(files={"web1.cfg": text}, groups={})
    notes = HandBack(Host(owner), cluster, cluster, group, ["zone"]).give_to_host(boots=False)
    assert any("web1.cfg has a change" in note for note in notes) == (text != FILE)


def test_change_made_by_a_boot_is_not_a_manual_change(owner: Owner) -> None:
    owner.at_boot = "set mac-addr=2:8:20:0:0:1\n"
    owner.start()
    assert owner.warnings() == []


def test_failed_export_affects_neither_health_check_nor_start(owner: Owner) -> None:
    owner.broken = True
    owner.save(FILE + MORE)
    assert zone.probe(Host(owner), ZONE).condition is Condition.ONLINE
    with pytest.raises(SundogError):
        zone.read_edit(Host(owner), ZONE)
    owner.start()
    owner.broken = False
    assert owner.warnings()


@pytest.mark.parametrize(
    "written, given",
    [
        ("-m verbose", '"-m verbose"'),
        ("-mmilestone=all", '"-mmilestone=all"'),
        *((text, text) for text in ('"-m verbose"', "-v ", " -v", "-v; set limitpriv=default")),
    ],
)
def test_boot_arguments_get_the_quotes_that_an_export_omits(owner: Owner, written: str, given: str) -> None:
    (owner.folder / "web1.cfg").write_text(f"{FILE}set bootargs={written}\n")
    owner.start()
    assert owner.text == f"{FILE}set bootargs={given}\n"


def test_start_does_not_replace_another_zone_with_the_name_of_a_former_one(owner: Owner) -> None:
    (owner.folder / "configured/web1").write_text(f"{FILE}set zonepath=/former/web1\n")
    (owner.folder / "web1.cfg").write_text(f"{FILE}set zonepath=/tank/web1\n")
    with pytest.raises(ConfigProblem):
        owner.start()
    assert not owner.deletions


@pytest.mark.parametrize("recorded, deletions", [("lx", 1), ("sparse", 0)])
def test_release_deletes_only_the_recorded_zone_on_a_standby(owner: Owner, recorded: str, deletions: int) -> None:
    (owner.folder / "configured/web1").write_text(f"{FILE}set brand={recorded}\n")
    owner.state = "configured"
    group = Group("web", ("n1",), (Resource("zone", "zone", (), ZONE),))
    cluster: Any = SimpleNamespace(files={"web1.cfg": FILE}, groups={})
    HandBack(Host(owner), cluster, cluster, group, ["zone"]).forget()
    assert owner.deletions == deletions


@pytest.mark.parametrize("state", ["incomplete", "installed", "running"])
def test_standby_forgets_no_zone_that_it_has_attached(owner: Owner, state: str) -> None:
    owner.state = state
    group = Group("web", ("n1",), (Resource("zone", "zone", (), ZONE),))
    cluster: Any = SimpleNamespace(files={"web1.cfg": FILE}, groups={})
    assert HandBack(Host(owner), cluster, cluster, group, ["zone"]).forget() and not owner.deletions


def test_release_leaves_a_standbys_edit(owner: Owner) -> None:
    owner.state = "configured"
    owner.save(FILE + MORE)
    group = Group("web", ("n1",), (Resource("zone", "zone", (), ZONE),))
    cluster: Any = SimpleNamespace(files={"web1.cfg": FILE}, groups={})
    assert HandBack(Host(owner), cluster, cluster, group, ["zone"]).forget() and not owner.deletions

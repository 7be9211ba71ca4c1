"""The self-test continues after a failed step, and removes only the objects that it has created."""

import errno
import json
import os
import re
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from sundog.cli import trial as command
from sundog.cli.main import run
from sundog.cli.parts.command_context import Failed, Session
from sundog.errors import SundogError
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import restore
from sundog.solaris.storage import pool_disk_cache
from sundog.system.run import CommandMissing
from sundog.trial import cleanup, pool, steps, zone
from sundog.trial.address import free_network
from sundog.trial.cleanup import CreatedObjects, TrialFailed
from sundog.trial.command_recorder import CommandRecorder, TrialInterrupted
from sundog.trial.host_actions import TrialActions
from sundog.trial.one_host import TrialOptions
from sundog.trial.remote_host import RemoteTrialHost, TrialServer
from sundog.trial.steps import StepOutcome, run_steps, step
from unit.scripted import Script

# ---- running


class FakeTrialHost:
    name = "n1"

    def __init__(self) -> None:
        self.dropped: list[str] = []

    def do(self, name: str, **given: Any) -> None:
        self.dropped.append(given["thing"])


def raising(error: BaseException) -> Callable[..., None]:
    def act(*_: Any) -> None:
        raise error

    return act


def test_failed_resource_is_removed_and_the_other_steps_continue() -> None:
    host = FakeTrialHost()
    steps = [
        step("zone pool", "boot", raising(SundogError("no"))),
        step("zone pool", "write", raising(OSError())),
        step("pool", "export", lambda: None, lambda: "fine"),
    ]
    found = run_steps(steps, [host], [], lambda outcome: None)
    assert [(one.verdict, one.said) for one in found] == [
        ("failed", "no"),
        ("skipped", "the zone failed earlier"),
        ("passed", "fine"),
    ]
    assert host.dropped == ["zone"]


def test_ctrl_c_kills_the_running_command_and_starts_no_other() -> None:
    recorder = CommandRecorder()
    steps = [
        step("pool", "wait", lambda: recorder(["/bin/sleep", "20"], timeout_s=30)),
        step("pool", "more", lambda: recorder(["/bin/true"], timeout_s=30)),
    ]
    begun = time.monotonic()
    recorder.hopeless = lambda: bool(recorder.end())  # this is asked only while a command runs
    found = run_steps(steps, [], [], lambda outcome: None)
    assert time.monotonic() - begun < 5
    assert [one.verdict for one in found] == ["failed", "skipped"]
    assert [done.argv for done in recorder.take()] == [("/bin/sleep", "20")] and recorder.take() == []
    with pytest.raises(TrialInterrupted):
        recorder(["/bin/true"], timeout_s=1)
    recorder.finish()
    recorder.end()
    assert recorder(["/bin/true"], timeout_s=30).ok, "what takes things away is not ended"


def test_missing_command_appears_in_the_report() -> None:
    recorder = CommandRecorder()
    with pytest.raises(CommandMissing):
        recorder(["/usr/sbin/there-is-none"], timeout_s=1)
    assert "there-is-none cannot be run" in recorder.take()[0].err


# ---- the record of created objects, and cleanup


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setattr(cleanup, "REMOVE_IF_EMPTY", ())
    return str(tmp_path / "trial")


def test_record_survives_a_kill_and_is_removed_with_the_last_object(folder: str) -> None:
    first = CreatedObjects(folder)
    first.open()
    first.note("pool", "123")
    first.close()
    again = CreatedObjects(folder)
    again.open()
    assert again.things == {"pool": "123"}
    again.forget("pool")
    again.close()
    assert not os.path.exists(folder)


def test_full_disk_is_not_mistaken_for_another_trial(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "write", raising(OSError(errno.ENOSPC, "No space left on device")))
    one = CreatedObjects(folder)
    one.open()
    one.close()
    assert not os.path.exists(folder)


def player(folder: str, *noted: str, **answers: Any) -> "tuple[TrialActions, Script]":
    script = Script({name.replace("_", " "): answer for name, answer in answers.items()})
    one = TrialActions(CommandRecorder(script), folder)
    one.made.open()
    for kind in noted:
        one.made.note(kind)
    return one, script


def test_only_recorded_objects_are_removed(folder: str) -> None:
    one, script = player(folder)
    assert one.do("clean") == [] and script.asked == []


def test_foreign_pool_and_zone_with_the_same_name_are_left_alone(folder: str) -> None:
    one, script = player(
        folder,
        "pool",
        "zone",
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zpool_status=(0, "\t  c0t5d0  ONLINE 0 0 0\n", ""),
        zoneadm_list=(0, "-:sundog-trial:installed:/tank/z::sparse:shared\n", ""),
    )
    assert ["on other disks" in text or "so no trial has created it" in text for text in one.do("clean")] == [
        True,
        True,
    ]
    assert not [line for line in script.asked if "destroy" in line or "uninstall" in line or "delete" in line]
    assert Path(folder, "made").exists()


def test_running_zone_is_removed_before_its_pool(folder: str) -> None:
    one, script = player(
        folder,
        "pool",
        "zone",
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zpool_status=(0, f"\t  {pool.DISK}  ONLINE 0 0 0\n", ""),
        zpool_destroy=(0, "", ""),
        zoneadm_list=(0, "1:sundog-trial:running:/sundog-trial/zone::sparse:shared\n", ""),
        zoneadm=(0, "", ""),
        zonecfg=(0, "", ""),
    )
    assert one.do("clean") == []
    assert [line for line in script.asked if "list" not in line and "status" not in line] == [
        "zoneadm -z sundog-trial halt",
        "zoneadm -z sundog-trial uninstall -F",
        "zonecfg -z sundog-trial delete -F",
        "zpool destroy -f sundog-trial",
    ]
    assert not os.path.exists(folder)


def test_mount_point_left_by_a_boot_without_the_pool_is_removed(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    place = tmp_path / "sundog-trial"
    (place / "zone/log").mkdir(parents=True)
    (place / "zone/log/zone.log").write_text("ERROR: No zonepath dataset\n")
    monkeypatch.setattr(pool, "MOUNT_POINT", str(place))
    one, _ = player(folder, "pool", zpool_list=(0, "no pools available\n", ""))
    assert one.do("clean") == [] and not place.exists()


def test_links_that_a_killed_process_has_moved_aside_are_removed(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache = tmp_path / "pools"
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(cache))
    for name in ("9", "9.aside", "91.aside"):
        (cache / name).mkdir(parents=True)
        (cache / name / "disk").symlink_to(tmp_path / "missing")
    one, _ = player(folder, "pool", zpool_list=(0, "no pools available\n", ""))
    one.made.open()
    one.made.note("pool", "9")
    assert one.do("clean") == [] and os.listdir(cache) == ["91.aside"]


def test_zone_whose_pool_was_lost_in_a_reset_is_unconfigured(folder: str) -> None:
    found = "-:sundog-trial:installed:/sundog-trial/zone::sparse:shared\n"
    one, script = player(
        folder,
        "zone",
        zoneadm_list=(0, found, ""),
        zoneadm=(0, "", ""),
        zonecfg=(0, "", ""),
        **{"zoneadm_-z_sundog-trial_uninstall": (1, "", "could not get zone path\n")},
    )
    assert one.do("clean") == []
    assert script.asked[-2:] == ["zoneadm -z sundog-trial mark -F configured", "zonecfg -z sundog-trial delete -F"]


def test_network_of_a_killed_trial_is_removed_also_on_older_illumos(folder: str) -> None:
    one, script = player(
        folder,
        "network",
        **{
            "ipadm_show-addr": (0, "net0/v4:static:ok:10.0.0.1/24\nsdtrial1/host:static:ok:192.0.2.1/24\n", ""),
            "ipadm_show-if": (0, "net0:ok\nsdtrial1:ok\n", ""),
            "ipadm_delete-addr": (0, "", ""),
            "ipadm_delete-ip": (1, "", "ipadm: unrecognized subcommand: 'delete-ip'\n"),
            "ipadm_delete-if": (0, "", ""),
            "dladm_show-link": (0, "net0\nsdtrial0\nsdtrial1\n", ""),
            "dladm": (0, "", ""),
        },
    )
    assert one.do("clean") == []
    assert [line for line in script.asked if "show" not in line] == [
        "ipadm delete-addr sdtrial1/host",
        "ipadm delete-ip sdtrial1",
        "ipadm delete-if sdtrial1",
        "dladm delete-vnic -t sdtrial1",
        "dladm delete-etherstub -t sdtrial0",
    ]


def test_trial_is_refused_if_its_names_are_taken_or_leftovers_exist(folder: str) -> None:
    one, _ = player(
        folder,
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zoneadm_list=(0, "", ""),
        dladm=(0, "net0\nsdtrial1\n", ""),
    )
    one.made.close()
    with pytest.raises(TrialFailed, match="has a pool sundog-trial and a link sdtrial1, which no trial has created"):
        one.do("open")
    one.made.note("zone")
    one.made.close()
    with pytest.raises(TrialFailed, match="left objects on this host: zone; .*sundog trial --clean"):
        one.do("open")


def test_full_disk_is_reported_and_no_pool_command_runs(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    one, script = player(folder, "pool", "zone")
    monkeypatch.setattr(one, "free_bytes", lambda: 0)
    assert ["trial is full, so the trial's pool is suspended; free some space" in text for text in one.do("clean")] == [
        True
    ]
    with pytest.raises(TrialFailed, match="is full, so"):
        monkeypatch.setattr(one.pool, "stop", raising(SundogError("it hangs")))
        one.do("stop", thing="pool")
    assert script.asked == [] and Path(folder, "made").exists()


def test_command_that_hangs_on_a_full_disk_is_killed(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    recorder = CommandRecorder()
    one = TrialActions(recorder, folder)
    one.made.open()
    one.made.note("pool")
    monkeypatch.setattr(one, "free_bytes", lambda: 0)
    assert recorder(["/bin/sleep", "20"], timeout_s=30).took_s < 10
    recorder.finish()
    assert recorder(["/bin/true"], timeout_s=30).ok


def test_suspended_pool_is_removed_once_space_is_free(folder: str) -> None:
    one, script = player(
        folder,
        "pool",
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zpool_clear=(0, "", ""),
        zpool_status=(0, f"  pool: sundog-trial\n   see: x/ZFS-8000-HC\n\t  {pool.DISK}\n", ""),
        zpool_destroy=(0, "", ""),
    )
    assert one.do("clean") == [] and script.asked[-2:] == ["zpool clear sundog-trial", "zpool destroy -f sundog-trial"]


def test_process_that_blocks_pool_removal_is_reported(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    one, _ = player(
        folder,
        "pool",
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zpool_status=(0, f"\t  {pool.DISK}  ONLINE 0 0 0\n", ""),
        zpool_destroy=(1, "", "cannot destroy 'sundog-trial': pool is busy\n"),
    )
    monkeypatch.setattr(
        pool.resource, "list_holders", lambda *_, **more: ["process 7 (sh) of ann sits in /sundog-trial"]
    )
    assert "pool sundog-trial is in use (process 7 (sh) of ann sits in /sundog-trial)" in one.do("clean")[0]


def test_zone_file_on_the_second_host_is_removed(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    one, _ = player(folder, zoneadm_list=(0, "", ""))
    monkeypatch.setattr(zone, "FILE", f"{folder}/zone.cfg")
    one.do("know_zone", brand="sparse")
    assert one.do("clean") == [] and not os.path.exists(folder)


def test_disk_copy_is_complete_and_sparse(tmp_path: Path) -> None:
    source = tmp_path / "disk"
    target = tmp_path / "crashed"
    with source.open("wb") as file:
        for place in (0, 3 << 20, (64 << 20) - 5):
            file.seek(place)
            file.write(b"label")
    pool.copy_disk(str(source), str(target))
    assert source.read_bytes() == target.read_bytes()
    assert target.stat().st_blocks * 512 < 8 << 20


def test_private_network_is_one_that_the_host_does_not_use() -> None:
    from sundog.solaris.net.ipadm import AddressObject

    assert free_network([AddressObject("net0/v4", "static", "ok", "192.0.2.7/24")]) == "198.51.100"


# ---- another host


class Connection:
    """Both ends of a connection to a host that serves a trial."""

    def __init__(self, one: TrialActions) -> None:
        theirs, self.to = os.pipe()
        self.answers, back = os.pipe()
        self.thread = threading.Thread(target=TrialServer(one.run, one).serve, args=(theirs, back), daemon=True)
        self.thread.start()

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: Any) -> None:
        """Disconnect, also after a failed assertion, and wait until the server has cleaned up."""
        os.close(self.to)
        self.thread.join(10)
        assert not self.thread.is_alive()

    def ask(self, *requests: Any) -> None:
        os.write(self.to, b"".join(json.dumps(one).encode() + b"\n" for one in requests))

    def answer(self) -> Any:
        return json.loads(os.read(self.answers, 1 << 20))


def test_remote_host_runs_actions_and_cleans_up_on_disconnect(folder: str) -> None:
    one, script = player(
        folder,
        zpool_list=(0, "sundog-trial\tONLINE\t9\n", ""),
        zpool_destroy=(0, "", ""),
        zpool_status=(0, f"\t  {pool.DISK}  ONLINE 0 0 0\n", ""),
        zoneadm_list=(0, "", ""),
    )
    one.begun = True
    one.made.note("pool", "9")
    with Connection(one) as line:
        line.ask({"do": "known", "given": {}})
        told = line.answer()
        assert told["answer"] == {} and told["commands"][0][0] == ["/usr/sbin/zoneadm", "list", "-cp"]
        line.ask({"do": "fit", "given": {"known": {}}})
        assert "zone.cfg does not exist" in line.answer()["error"]
        line.ask({"do": "end"}, {"do": "known", "given": {}})
        assert line.answer() == {"ended": True, "commands": []}
    assert "zpool destroy -f sundog-trial" in script.asked and not os.path.exists(folder)


def test_remote_leftovers_of_an_earlier_trial_stay_until_cleaned(folder: str) -> None:
    one, script = player(folder, "pool")
    one.made.close()
    with Connection(one) as line:
        line.ask({"do": "open", "given": {}})
        assert line.answer()["remedy"] == "remove them with: sundog trial --clean"
    assert script.asked == [] and Path(folder, "made").exists()


def test_unreachable_host_is_reported() -> None:
    with pytest.raises(TrialFailed, match="n2 does not answer.*'/bin/false n2 /usr/sbin/sundog --version' must work"):
        RemoteTrialHost("n2", "/bin/false", lambda: False, [])


# ---- the command


def test_zone_uses_the_brand_that_installs_fastest() -> None:
    assert command.choose_settings(["bhyve", "ipkg", "sparse"], "", "", "", False).brand == "sparse"
    assert command.choose_settings(["solaris", "solaris-kz"], "", "", "", False).brand == "solaris"
    assert command.choose_settings(["lx"], "", "", "", True).brand == ""
    for known, brand, said in (
        (["lx"], "", "no zone brand that"),
        (["lx"], "lx", "from an image"),
        (["lx"], "sparse", "no brand sparse"),
    ):
        with pytest.raises(Failed, match=said):
            command.choose_settings(known, "", brand, "", False)


class Ready:
    """A host on which a self-test can begin. `taken` means that the address is in use."""

    name = "n1"

    def __init__(self, taken: bool = False) -> None:
        self.taken, self.asked = taken, []  # type: bool, list[str]

    def do(self, name: str, **given: Any) -> None:
        self.asked.append(name)
        if name == "free" and self.taken:
            raise TrialFailed(f"{given['cidr']} is not free")


def test_address_in_use_is_refused_before_anything_is_created() -> None:
    host = Ready(taken=True)
    with pytest.raises(TrialFailed, match="10.0.0.9/24 is not free"):
        command.prepare_hosts([host], [{}], TrialOptions("solaris", "", 1, "10.0.0.9/24"))  # type: ignore[list-item]
    assert host.asked == ["open", "room", "free"]


def test_running_groups_are_reported_before_a_trial_begins() -> None:
    facts = [{"name": "n1", "groups": []}, {"name": "n2", "groups": ["db", "web"]}]
    assert command.format_plan(facts, TrialOptions("", "", 1, "")).endswith(
        "\nCareful: n2 is in a cluster, and runs db, web."
    )


def test_report_cannot_be_written_to_a_full_disk() -> None:
    with pytest.raises(Failed, match="/dev/full: No space left on device"), command.open_report("/dev/full"):
        pytest.fail("the trial would begin")


def test_interrupted_trial_does_not_ask_for_the_report_to_be_sent(capsys: pytest.CaptureFixture[str]) -> None:
    session = Session("", False)
    assert (
        command.print_summary(session, [StepOutcome("boot", steps.FAILED, steps.INTERRUPTED, 1, [], True)], "/x") == 1
    )
    assert capsys.readouterr().out.endswith("the report is in /x\n")


def test_an_address_without_a_prefix_is_wrong_usage(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["trial", "--address", "10.0.0.9"]) == 2
    assert "it has no prefix length" in capsys.readouterr().err


def test_only_root_may_run_a_trial(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 100)
    assert run(["trial", "--json"]) == 1
    assert "run it as root" in capsys.readouterr().out


def test_directory_of_the_scripts_that_brands_share_is_no_brand(tmp_path, monkeypatch):
    for name in ("sparse", "shared", "ipkg"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr(zone.resource, "BRANDS_DIR", str(tmp_path))
    assert zone.brands() == ["ipkg", "sparse"]


def test_a_remote_failure_has_no_english_in_the_pseudo_language(folder: str) -> None:
    one, _ = player(folder, "pool")
    one.made.close()
    with Connection(one) as line:
        line.ask({"do": "open", "given": {}})
        error = restore(line.answer())["error"]
    assert re.findall("[a-z]+", translate(error, PSEUDO)) == []


def test_a_record_that_a_killed_trial_was_writing_is_removed(folder: str) -> None:
    made = cleanup.CreatedObjects(folder)
    made.open()
    Path(folder, "made.123.new").touch()
    made.close()
    assert not Path(folder).exists()

"""The report compares each monitor with its source, and a setting that Sundog does not follow needs a person."""

import re

import pytest
import yaml

from sundog.config.load import validate
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.resource import parameters
from unit.clusterpro.importer.samples import TEXT, add, ready, run, todo
from unit.clusterpro.importer.test_sections import with_monitor, with_resource

GROUP = "relation/type=grp relation/name=failover1"
SCRIPT = "emergency/preaction/path=/opt/repair"
DAEMON = with_resource("exec", "act/path=/opt/a act/sync=0")
ADDRESS_CHECK = add("fipw@a/target=fip1", "</monitor>")
PING = "parameters/list@0/ip=10.243.0.7"
NO_ACTION = "emergency/threshold/restart=0 emergency/threshold/fo=0"


def custom(settings, *relation):
    return with_monitor("genw", f"parameters/path=/opt/check {settings}", *relation)


def test_table_shows_both_sides_and_marks_the_difference():
    settings = "polling/reconfirmation=5 emergency/timeout/notrecovery/use=1 emergency/action=4"
    row = run(custom(settings, GROUP)).report.monitors[-1]
    assert [re.split(r"\s{2,}", line.strip()) for line in row.format(str)[4:]] == [
        ["errors are tolerated for", "300 s", "300 s"],
        ["a hang is tolerated for", "any length of time", "any length of time"],
        ["actions that follow", "3 x restart of group failover1", "3 x restart of group failover1"],
        ["1 x failover of the group", "1 x failover of the group"],
        ["1 x shutdown of the host", "1 x reset of the host", "TODO"],
    ]
    assert row.plain()["differences"] == ["actions"]
    translated = "".join(row.format(lambda text: translate(text, PSEUDO))[2:])
    assert set(re.findall("[a-z]{2,}", translated)) == {"failover"}


def test_ordinary_monitors_with_their_defaults_have_equal_tables():
    words = "fipw@a/target=fip1 fipw@a/relation/type=rsc fipw@a/relation/name=fip1 volmgrw@b/target=volmgr1"
    text = custom("", GROUP, add(f"{words} pidw@c/target=r", "</monitor>", DAEMON))
    assert run(text).report.is_valid and todo(run(text)) == ["link-test"]
    assert [row.differences for row in run(text).report.monitors] == [[]] * 6


def test_monitor_inherits_nothing_from_the_health_check_of_its_resource():
    text = with_monitor("pidw", f"emergency/action=2 {SCRIPT} emergency/preaction/use=1")
    recovery = ready(text)["groups"]["failover1"]["monitors"]["psqlw1"]["recovery"]
    assert (recovery["final"], recovery["script_before"]) == ("nothing", [])


def test_user_space_monitor_without_an_action_resets_nothing():
    config = yaml.safe_load(run(add("parameters/action=NONE", "</userw>")).cluster_yaml)
    assert config["protection"]["processes"]["action"] == "report"


def test_resource_without_a_monitor_starts_no_recovery_but_is_still_found_as_a_stray():
    result = run(ADDRESS_CHECK)
    cluster = validate(result.cluster_yaml, name="c", types=parameters(), fetch=lambda name: "#!/bin/sh\n").cluster
    watches = {resource.name: resource.watch for resource in cluster.groups["failover1"].resources}
    assert watches["fip1"].on and not watches["volmgr1"].on and watches["volmgr1"].standby


def test_host_is_reset_only_for_what_the_user_space_monitor_tested():
    report, reset = {"action": "report"}, {"action": "reset", "within": "90s"}
    assert ready(re.sub(r"(?s)<userw .*</userw>", "", TEXT))["protection"] == {"processes": report, "root_disk": report}
    assert ready()["protection"] == {"processes": reset, "root_disk": report}
    assert ready(add("parameters/repwrite=1", "</userw>"))["protection"] == {"processes": reset, "root_disk": reset}


@pytest.mark.parametrize(("setting", "is_bad"), [("", True), ("=1", True), ("=0", None)])
def test_postgresql_that_is_starting_is_an_error_unless_that_is_turned_off(setting, is_bad):
    config = ready(add(f"parameters/ignoreuse{setting}", "</psqlw>"))
    assert config["groups"]["failover1"]["monitors"]["psqlw1"].get("starting_is_bad") is is_bad


@pytest.mark.parametrize(("kind", "settings"), [("miiw", "parameters/object=net0"), ("ipw", PING)])
def test_address_check_that_cuts_the_retries_for_a_lost_link_short_needs_a_person(kind, settings):
    settings += " polling/reconfirmation=9"
    assert "link-tolerance" in todo(run(with_monitor(kind, settings, GROUP, ADDRESS_CHECK)))
    assert "link-tolerance" not in todo(run(with_monitor(kind, settings, GROUP)))


def test_monitor_that_only_reports_is_not_held_up_by_anything():
    result = run(with_monitor("ipw", f"{PING} {NO_ACTION} firstmonwait=300 polling/interval=1", GROUP, ADDRESS_CHECK))
    assert result.report.is_valid and todo(result) == todo(run(ADDRESS_CHECK)) == ["link-test"]


def test_omitted_actions_are_marked_as_assumed():
    (note,) = run(add("emergency/threshold/restart=1", "</psqlw>")).report.notes_of("assumed")
    assert "on_timeout, moves, final to" in note.text


DIFFERENCES = {
    "monitor-timing": [
        custom("polling/timeout=999"),
        custom("firstmonwait=9999"),
        with_monitor("fipw", "target=fip1 firstmonwait=60", GROUP),
        with_monitor("pidw", "target=r polling/reconfirmation=3", "", DAEMON),
    ],
    "monitor-actions": [
        *(custom(f"emergency/action={number}") for number in (3, 4, 5, 12, 16)),
        custom("emergency/threshold/fo=2"),
        custom(f"{SCRIPT} emergency/preaction/use=1"),
        custom(f"{SCRIPT} emergency/preaction/use=1 emergency/action=9"),
        custom("emergency/preaction/userestart=1"),
        with_monitor("pidw", "target=r", GROUP, DAEMON),
        with_monitor("fipw", "target=fip1"),
    ],
    "compared-monitors": [with_monitor("miiw", "parameters/object=net0"), with_monitor("ipw", PING)],
    "start-wait": [custom("firstmonwait=300")],
    "waits-for-group": [
        add(
            "group@base/resource@fip@b resource/fip@b/parameters/ip=10.243.0.9",
            text=add("depend/act/depend@base", "</group>"),
        )
    ],
    "waits-for-health-check": [
        with_monitor("volmgrw", "target=volmgr1 polling/reconfirmation=9", ""),
        with_monitor("volmgrw", f"target=volmgr1 {NO_ACTION}", ""),
        custom("polling/interval=5", GROUP, ADDRESS_CHECK),
    ],
    "unsupported-monitor": [with_monitor("sraw", ""), with_monitor("vmw", "")],
    "unknown-setting": [custom("emergency/novel/use=1")],
    "behaves-differently": [
        custom(f"{SCRIPT} emergency/preaction/userestart=1 emergency/preaction/timeout=300"),
        custom("emergency/action=9", "relation/type=cls"),
        with_monitor("fipw", "target=fip1 parameters/monmii=1", GROUP),
        add("parameters/docreatedrop=1", "</psqlw>"),
        *(
            add(setting, "</exec>")
            for setting in ("act/retry=5", "act/fo=0", "act/action=4", "deact/action=1", "parameters/deact/sync=0")
        ),
        *(add(setting, "</group>") for setting in ("exclusive=1", "depend/act/timeout=60", "depend/deact/depend@x")),
        add("networkpartition/npaction=1", "</cluster>"),
        add("witnesshb@w/device=700", "<diskhb "),
    ],
    "heartbeat-timeout": [TEXT.replace("6000", "300000")],
}


@pytest.mark.parametrize(
    ("code", "index"), [(code, index) for code, texts in DIFFERENCES.items() for index in range(len(texts))]
)
def test_difference_needs_a_person(code, index):
    text = DIFFERENCES[code][index]
    result = run(text)
    link_test = ["link-test"] if "<fipw" in text and "<monmii" not in text else []
    assert sorted(todo(result)) == sorted([code, *link_test])
    assert "# TODO: " in result.cluster_yaml and result.report.is_valid


def test_default_that_is_written_out_adds_no_todo():
    assert ready(add("act/action=1 deact/action=4 deact/retry=0 act/preaction/use=0", "</exec>"))

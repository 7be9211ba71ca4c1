"""A rule of Sundog that no setting changes is a TODO exactly where the configuration meets it."""

import re

import pytest

from sundog.language import PSEUDO
from sundog.language.translation import translate
from unit.clusterpro.importer.samples import EQUIVALENT, SAMPLE_TODOS, TEXT, add, run
from unit.clusterpro.importer.test_sections import with_monitor

NO_RESTART = "emergency/threshold/restart=0"
NO_FAILOVER = "emergency/threshold/fo=0"
NO_ACTION = f"{NO_RESTART} {NO_FAILOVER}"
STOPS = f"{NO_ACTION} emergency/action=2"
SCRIPT = "parameters/path=/opt/check"
SINGLE = re.sub(r'(?s)<server name="n2">.*</server>', "", EQUIVALENT)


def monitor(kind, settings, text=EQUIVALENT):
    return with_monitor(kind, f"target={'fip1' if kind == 'fipw' else 'exec-db'} {settings}", "", text)


def with_other_monitor(settings):
    words = f"target=exec-db {SCRIPT} {settings}".split()
    return add(" ".join(f"genw@other/{word}" for word in words), "</monitor>", EQUIVALENT)


MEMBERS = "parameters/list@0/member=other parameters/list@1/member=psqlw1"
CASES = {
    "nothing differs": (EQUIVALENT, []),
    "defaults": (TEXT, SAMPLE_TODOS),
    "restarts": (monitor("genw", f"{SCRIPT} {NO_FAILOVER}"), ["restart-count"]),
    "failover": (monitor("genw", f"{SCRIPT} {NO_RESTART}"), ["failover-count"]),
    "no node to fail over to": (monitor("genw", f"{SCRIPT} {NO_RESTART}", SINGLE), []),
    "final action only": (monitor("genw", f"{SCRIPT} {STOPS}"), []),
    "recovery disabled": (add("rm/errordetect/norecovery=1", text=monitor("psqlw", "")), []),
    "login": (monitor("psqlw", STOPS), ["refused-login"]),
    "login of a member": (monitor("mtw", f"{MEMBERS} {STOPS}", with_other_monitor(NO_ACTION)), ["refused-login"]),
    "no login": (monitor("httpw", STOPS), ["refused-request"]),
    "link fails over": (monitor("fipw", NO_RESTART), ["failover-count", "link-test"]),
    "link was tested": (monitor("fipw", f"{NO_RESTART} parameters/monmii=1"), ["failover-count"]),
    "link is only reported": (monitor("fipw", STOPS), []),
    "link holds a monitor up": (monitor("fipw", STOPS, with_other_monitor(STOPS)), ["link-test"]),
    "default start retries": (EQUIVALENT.replace("<retry>2</retry>", "", 1), ["start-attempts"]),
    "shutdown": (EQUIVALENT.replace("<action>9<", "<action>4<", 1), ["failed-stop"]),
    "reboot": (EQUIVALENT.replace("<action>9<", "<action>5<"), ["failed-stop"]),
    "failed stop blocks": (EQUIVALENT.replace("<action>9<", "<action>1<"), []),
    "default heartbeat": (EQUIVALENT.replace("6000", ""), ["heartbeat-timeout"]),
    "longest heartbeat": (EQUIVALENT.replace("6000", "60000"), []),
    "no heartbeat": (SINGLE.replace("6000", ""), []),
}


@pytest.mark.parametrize("case", CASES)
def test_rule_is_a_todo_only_where_it_applies(case):
    text, codes = CASES[case]
    result = run(text)
    notes = result.report.notes_of("todo")
    assert sorted(note.code for note in notes) == sorted(codes)
    assert result.report.is_valid and result.report.is_ready == (not codes)
    assert result.cluster_yaml.count("# TODO: ") == len(codes)
    for note in notes:
        assert not re.search(r"\b(the|a|is)\b", translate(note.text + "; " + note.action, PSEUDO))


def test_chosen_heartbeat_timeout_needs_no_person():
    assert run(EQUIVALENT.replace("6000", ""), heartbeat_timeout="5s").report.is_ready


def test_todo_for_a_rule_hides_no_invalid_value_of_its_monitor():
    notes = run(monitor("psqlw", "parameters/ipaddress=-!")).report.notes_of("todo")
    assert "invalid" in [note.code for note in notes]

"""Every word of an incident's report has a message ID."""

import re

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident.failover_timeline import parse_steps
from sundog.incident.render import render_report
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.messages import msg
from unit.incident.test_causes import cluster  # noqa: F401 (fixture)


@pytest.mark.parametrize("state", ["stopping", "offline"])
def test_report_of_a_failure_has_no_english(cluster, state):  # noqa: F811
    cluster.group("db", state, Cause(codes.FAILOVER, "n1", resource="db", monitor="db", detail=msg("no answer")))
    (incident,) = cluster.incidents()
    report = incident["headline"] + "\n" + render_report(incident, str)
    assert not re.findall("[a-z]+", re.sub(r"db|n\d", "", translate(report, PSEUDO)))


def test_step_of_a_monitor_is_translated():
    steps = parse_steps(9.0, {"steps": {"zpool data": [3, 2], "monitor page": [2, 1]}})
    assert [translate(step.text, PSEUDO) for step in steps] == ["zpool data", "ḿóńíţóŕ page"]

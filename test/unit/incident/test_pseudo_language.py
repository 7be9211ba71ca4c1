"""Every word of an incident's report has a message ID."""

import re

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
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

"""During a downgrade, the older command shows the incidents of the newer coordinator."""

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident.render import render_report
from unit.compatibility.releases import COMMITS, run_with_library
from unit.incident.test_causes import cluster  # noqa: F401 (fixture)


@pytest.fixture
def incident(cluster):  # noqa: F811
    cluster.group("db", "offline", Cause(codes.FAILOVER, "n1", resource="db", monitor="db", detail="no answer"))
    return cluster.incidents()[0]


@pytest.mark.slow
def test_the_latest_release_shows_an_incident_of_this_one(incident, library_of):
    assert "no answer" in run_with_library(library_of(max(COMMITS)), "released_report.py", incident)


def test_the_fields_of_a_later_release_are_ignored(incident):
    later = {**incident, "added": 1, "groups": [{**group, "added": 1} for group in incident["groups"]]}
    assert render_report(later, str) == render_report(incident, str)

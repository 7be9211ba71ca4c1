"""Keeps each server's latest survey in the process that runs the health checks, and repeats it when it is due."""

import time
from collections.abc import Mapping
from typing import NamedTuple

from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.survey.findings import ServerSurvey, survey_server
from sundog.resource.parts.group_surroundings import parse_surroundings
from sundog.solaris.host import Host

SURVEY_INTERVAL_S = 20.0
#: A busy host is no fault, so the last findings stand until surveys have timed out for this long.
TIMEOUT_GRACE_S = 600.0


class SavedSurvey(NamedTuple):
    survey: ServerSurvey
    main_pid: int
    valid_until: float
    first_timeout_at: float | None = None  # since the last survey that ended in time
    access: str = ""


_latest: dict[tuple[str, str], SavedSurvey] = {}  # by zone and server


def update_survey(
    host: Host, server: Application, setup: ServerSetup, main_pid: int, timeout_s: float, access: str = ""
) -> ServerSurvey:
    """Survey the server if that is due, and return the latest survey. `host` is that of the health check.

    A finding that clients cannot work is always due, because a stored one could neither confirm nor end an outage.
    """
    key = (server.shell.zone, server.name)
    saved = _latest.get(key)
    if saved is None or saved.main_pid != main_pid:
        saved = SavedSurvey(ServerSurvey(), main_pid, float("-inf"))
    if time.monotonic() >= saved.valid_until or access != saved.access or saved.survey.unavailable is not None:
        survey = survey_server(server, setup, parse_surroundings(host.surroundings), timeout_s)
        now = time.monotonic()
        saved = _update(saved, survey, now) if host.check_interval_s else SavedSurvey(survey, main_pid, now)
        _latest[key] = saved._replace(access=access)
    return saved.survey


def _update(saved: SavedSurvey, survey: ServerSurvey, now: float) -> SavedSurvey:
    if not survey.has_timed_out:
        return SavedSurvey(survey, saved.main_pid, now + SURVEY_INTERVAL_S)
    since = now if saved.first_timeout_at is None else saved.first_timeout_at
    shown = saved.survey if now < since + TIMEOUT_GRACE_S else survey
    return SavedSurvey(shown, saved.main_pid, now + SURVEY_INTERVAL_S, since)


def latest_record(server: Application) -> Mapping[str, str]:
    saved = _latest.get((server.shell.zone, server.name))
    return {} if saved is None else saved.survey.record

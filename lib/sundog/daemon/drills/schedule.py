"""Decides whether a scheduled drill is due. Times are seconds since the epoch, and windows are in local time."""

from datetime import datetime, timedelta

from sundog.config.model import DrillSettings
from sundog.config.sections.placement import DailyWindow, is_window_open

_DAY_S = 86400


def is_drill_due(settings: DrillSettings, last_began: float | None, now: float) -> bool:
    local = datetime.fromtimestamp(now)
    if not settings.every_s:
        return False
    if settings.window and not is_window_open(settings.window, 60 * local.hour + local.minute):
        return False
    if last_began is None:
        return True
    # The differences are absolute, so that a clock that was once far ahead does not suspend the schedule.
    if not settings.window or settings.every_s < _DAY_S:
        return abs(now - last_began) >= settings.every_s
    # Count windows. Otherwise each drill would begin a little later than the last, and finally miss its window.
    opening = timedelta(minutes=DailyWindow(settings.window).first_minute)
    days = (local - opening).toordinal() - (datetime.fromtimestamp(last_began) - opening).toordinal()
    return abs(days) * _DAY_S >= settings.every_s

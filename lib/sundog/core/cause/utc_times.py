"""Formats a time of day for a reason. The core may not import `datetime`, which can read the clock."""

_DAY_S = 86400
_MONTH_DAYS = (31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31)
_CYCLE_DAYS = 146097  # the calendar repeats every 400 years


def format_utc(seconds: int) -> str:
    """Return a time in seconds since 1970 as text such as "2027-01-15 08:00:00 UTC"."""
    days, seconds = divmod(seconds, _DAY_S)
    cycles, days = divmod(days, _CYCLE_DAYS)
    year = 1970 + 400 * cycles
    month = 1
    while days >= _days_in_month(year, month):
        days -= _days_in_month(year, month)
        year, month = (year + 1, 1) if month == 12 else (year, month + 1)
    return f"{year}-{month:02}-{days + 1:02} {seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02} UTC"


def format_iso_time(instant: str) -> str:
    """Return a time of a reply, such as "2027-01-15T08:00:00Z", in the form of `format_utc`."""
    return instant.replace("T", " ").replace("Z", " UTC")


def _days_in_month(year: int, month: int) -> int:
    is_leap_year = year % 4 == 0 and (year % 100 != 0 or year % 400 == 0)
    return 29 if month == 2 and is_leap_year else _MONTH_DAYS[month - 1]

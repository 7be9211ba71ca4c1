"""Pure functions for the options of mount(8): a comma-separated list in which the later of two opposites wins."""

from __future__ import annotations

from sunlab import linux

#: The options that every file system type accepts (mount(8), fslib.c).
GENERIC = (
    "ro",
    "rw",
    "suid",
    "nosuid",
    "setuid",
    "nosetuid",
    "devices",
    "nodevices",
    "nbmand",
    "nonbmand",
    "exec",
    "noexec",
    "remount",
    "m",
    "f",
)
FLAGS = {
    "ro": linux.MS_RDONLY,
    "nosuid": linux.MS_NOSUID | linux.MS_NODEV,
    "nosetuid": linux.MS_NOSUID,
    "nodevices": linux.MS_NODEV,
    "noexec": linux.MS_NOEXEC,
    "noatime": linux.MS_NOATIME,
    "remount": linux.MS_REMOUNT,
}
SHOWN = {"ro": "", "rw": "", "suid": "", "nosuid": "", "setuid": "", "nosetuid": "", "devices": "", "nodevices": ""}


def numeric_value(option: str) -> int:
    """Return the number N of an option NAME=N. Raise ValueError if N is not a number."""
    value = option.partition("=")[2]
    if not value.isdigit():
        raise ValueError(option)
    return int(value)


def split(text: str) -> list[str]:
    return [option for option in text.split(",") if option]


def mount_flags(opts: list[str]) -> int:
    """Return the flags of mount(2) for the options."""
    bits = 0
    for option in opts:
        bits |= FLAGS.get(option, 0)
    return bits & ~linux.MS_RDONLY if opts and last_of(opts, "ro", "rw") == "rw" else bits


def last_of(opts: list[str], *pair: str) -> str:
    """Return whichever option of `pair` comes last in the list, or "" if none occurs."""
    return next((option for option in reversed(opts) if option in pair), "")


def format_for_listing(options: str, verbose: bool) -> str:
    """Format the options as mount(8) lists them, such as read/write/setuid/devices.

    `verbose` selects the form of `mount -v`, which writes read-only with a hyphen.
    """
    opts = split(options)
    known = [option for option in opts if option in SHOWN]
    rest = [option for option in opts if option not in SHOWN]
    read_only_text = "read-only" if verbose else "read only"
    parts = [read_only_text if last_of(known, "ro", "rw") == "ro" else "read/write"]
    if last_of(known, "suid", "nosuid") == "nosuid":
        parts.append("nosetuid/nodevices")
    else:
        parts.append("nosetuid" if last_of(known, "setuid", "nosetuid") == "nosetuid" else "setuid")
        parts.append("nodevices" if last_of(known, "devices", "nodevices") == "nodevices" else "devices")
    return "/".join([*parts, *rest])


def without_device(options: str) -> str:
    """Return the options without `dev=`, as `mount -p` prints them."""
    return ",".join(option for option in split(options) if not option.startswith("dev="))

"""svcs(1): sends the request to svc.startd. With -Z it queries the svc.startd of each running zone in turn."""

import sys

from sunlab.platform import here
from sunlab.smf.client import DOOR, OPTIONS_WITH_VALUE, call, forward_command


def main(argv: list[str]) -> int:
    letters = option_letters(argv)
    if "Z" not in letters or "z" in letters or not here().smf_zone_options:
        return forward_command("svcs", argv)
    return query_all_zones(argv, letters)


def option_letters(argv: list[str]) -> str:
    """Return the option letters on the command line, without their values."""
    letters = ""
    position = 0
    while position < len(argv) and argv[position][:1] == "-":
        for number, letter in enumerate(argv[position][1:], 2):
            letters += letter
            if letter in OPTIONS_WITH_VALUE["svcs"]:
                position += not argv[position][number:]
                break
        position += 1
    return letters


def query_all_zones(argv: list[str], letters: str) -> int:
    """Print one table for all zones. Return the exit status.

    A pattern that matches nothing in one zone is an error only if it matches nothing in any zone.
    """
    from sunlab.zones import smf_door_path
    from sunlab.zones.registry import current_zone, index, running

    if current_zone():
        sys.stderr.write("svcs: svcs -Z may only be used from the global zone\n")
        return 1
    is_table = not set(letters) & set("lLxn")
    if is_table and set(letters) & set("sS"):
        sys.stderr.write("sunlab: svcs -Z with -s or -S: not modelled in this lab\n")
        return 1
    zone_ids = {
        name: zone.number for name in index() if (zone := running(name)) is not None and zone.state == "running"
    }
    # The default sort order begins with the zone's name. Otherwise the zones appear in the order of the kernel's list.
    zone_names = (
        sorted(["global", *zone_ids])
        if is_table and ("o" not in letters or here().sorts_chosen_columns)
        else (["global", *sorted(zone_ids, key=zone_ids.__getitem__)])
    )
    missing = True
    for number, name in enumerate(zone_names):
        path = DOOR if name == "global" else smf_door_path(name)
        reply = call("svcs", ["-H", *argv] if is_table and number else argv, door=path)
        fields: dict[str, str] = {}
        for key, text in reply or []:
            fields[key] = fields.get(key, "") + text
        if fields.get("exit") == "2":
            sys.stderr.write(fields.get("err", ""))
            return 2
        missing = missing and fields.get("exit") != "0"
        sys.stdout.write(fields.get("out", ""))
    return 1 if missing else 0

"""useradd, usermod, roleadd and rolemod, which edit /etc/passwd, /etc/shadow and /etc/user_attr."""

import getopt
import os
import sys

from sunlab import platform
from sunlab.rbac import projects, records
from sunlab.rbac.database import has_account, load
from sunlab.rbac.files import FILES, read_lines

OPTIONS = "A:P:R:K:u:g:c:d:s:m"
FIRST_UID = 100
BAD_ARGUMENT = 3
ID_EXISTS = 4
NO_SUCH_NAME = 6
#: The keys that -K accepts on illumos (oamuser/user/funcs.c). Solaris 11.4 has more.
KEYS = (
    "type",
    "auths",
    "profiles",
    "roles",
    "project",
    "limitpriv",
    "defaultpriv",
    "lock_after_retries",
    "roleauth",
    "clearance",
    "min_label",
    "audit_flags",
)


def update_user_attr(lines: list[str], user: str, changes: dict[str, str]) -> list[str]:
    """Return the lines of user_attr with the user's attributes changed. An empty value removes an attribute."""
    old = records.parse_entries(lines).get(user, {})
    new = {key: value for key, value in {**old, **changes}.items() if value}
    text = ";".join(f"{key}={value}" for key, value in new.items())
    kept = [line for line in lines if line.split(":")[0] != user]
    return [*kept, f"{user}::::{text}\n"] if new else kept


def edit_list(old: str, argument: str) -> str:
    """Apply the argument of -A or -P. A list replaces the old one, +list adds to it, and -list removes from it
    (usermod(8) of Solaris 11).
    """
    names = records.parse_list(argument.lstrip("+-"))
    old_names = records.parse_list(old)
    if argument.startswith("+"):
        return ",".join(dict.fromkeys(old_names + names))
    if argument.startswith("-"):
        return ",".join(name for name in old_names if name not in names)
    return ",".join(names)


def find_free_uid(lines: list[str]) -> int:
    taken = {int(line.split(":")[2]) for line in lines if line.count(":") >= 6 and int(line.split(":")[2]) < 60000}
    return max(taken | {FIRST_UID - 1}) + 1


def collect_changes(options: dict[str, str], pairs: list[str], old: dict[str, str]) -> dict[str, str]:
    keys = {"-A": "auths", "-P": "profiles", "-R": "roles"}
    changes = {key: edit_list(old.get(key, ""), options[letter]) for letter, key in keys.items() if letter in options}
    for pair in pairs:
        key, _, value = pair.partition("=")
        changes[key] = edit_list(old.get(key, ""), value) if key in keys.values() else value
    return changes


def run(command: str, argv: list[str]) -> int:
    try:
        option_pairs, operands = getopt.getopt(argv, OPTIONS)
    except getopt.GetoptError as error:
        sys.stderr.write(f"UX: {command}: ERROR: {error}.\n")
        return 2
    options = dict(option_pairs)
    pairs = [value for letter, value in option_pairs if letter == "-K"]
    adds = command.endswith("add")
    message = ""
    if len(operands) != 1:
        sys.stderr.write(f"usage: {command} [-A auths] [-P profiles] [-R roles] [-K key=value] name\n")
        return 2
    user = operands[0]
    if os.getuid() != 0:
        message = "Permission denied."
    elif has_account(user) is adds:
        message = f"{user} is already in use.  Choose another." if adds else f"{user} does not exist."
    elif not adds and set(options) & {"-u", "-g", "-c", "-d", "-s", "-m"}:
        message = "only -A -P -R -K are modelled in this lab."
    if message:
        sys.stderr.write(f"UX: {command}: ERROR: {message}\n")
        if "already" in message:
            return 9
        return 6 if "exist" in message else 1
    message = find_invalid_argument(options, pairs)
    if message:
        sys.stderr.write(f"UX: {command}: ERROR: {message}\n")
        return BAD_ARGUMENT
    if any(line.split(":")[2:3] == [options.get("-u")] for line in read_lines("/etc/passwd")):
        sys.stderr.write(f"UX: {command}: ERROR: uid {options['-u']} is already in use.  Choose another.\n")
        return ID_EXISTS
    if "-g" in options:
        gid = find_gid(options["-g"])
        if gid is None:
            sys.stderr.write(f"UX: {command}: ERROR: group {options['-g']} does not exist.  Choose another.\n")
            return NO_SUCH_NAME
        options["-g"] = gid
    write_account(user, options, pairs, adds, command.startswith("role"))
    return 0


def find_gid(group: str) -> str | None:
    """Return the ID of the group with this name or ID, if it exists (valid_group in oamuser/lib/vgroup.c)."""
    rows = [line.split(":") for line in read_lines("/etc/group") if line.count(":") >= 3]
    return next((row[2] for row in rows if group in (row[0], row[2])), None)


def find_invalid_argument(options: dict[str, str], pairs: list[str]) -> str:
    """Return the error message for invalid attributes, or "" if they are valid.

    On illumos a leading + or - is part of the name.
    """
    is_strict = not platform.here().edits_lists
    given = {
        "auths": options.get("-A", ""),
        "profiles": options.get("-P", ""),
        **dict(pair.partition("=")[::2] for pair in pairs),
    }
    if is_strict and not set(given) <= set(KEYS):
        return "Invalid key."
    known = [("profiles", "profile name", set(load().profiles)), ("project", "project name", set(projects.load()))]
    if is_strict:
        known.append(("auths", "authorization", set(records.parse_entries(read_lines(f"/{FILES['auth']}")))))
    for key, title, names in known:
        text = given.get(key, "")
        for name in records.parse_list(text if is_strict else text.lstrip("+-")):
            is_pattern = key == "auths" and name.endswith(".*")
            if name.partition("/")[0] not in names and not is_pattern:
                return f"{name} is not a valid {title}.  Choose another."
    return ""


def write_account(user: str, options: dict[str, str], pairs: list[str], adds: bool, role: bool) -> None:
    if adds:
        accounts = read_lines("/etc/passwd")
        home = options.get("-d", f"/export/home/{user}")
        uid = int(options.get("-u", find_free_uid(accounts)))
        gid = int(options.get("-g", 10))
        shell = options.get("-s", "/usr/bin/sh")
        replace_file(
            "/etc/passwd", [*accounts, f"{user}:x:{uid}:{gid}:{options.get('-c', '')}:{home}:{shell}\n"], 0o644
        )
        replace_file("/etc/shadow", [*read_lines("/etc/shadow"), f"{user}:UP:::::::\n"], 0o600)
        if "-m" in options:
            os.makedirs(home, exist_ok=True)
            os.chown(home, uid, gid)
    path = f"/{FILES['user']}"
    lines = read_lines(path)
    changes = collect_changes(options, pairs, records.parse_entries(lines).get(user, {}))
    if adds and role:
        changes["type"] = "role"
    replace_file(path, update_user_attr(lines, user, changes), 0o644)


def replace_file(path: str, lines: list[str], mode: int) -> None:
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        os.chmod(file.fileno(), mode)
        file.writelines(lines)
    os.rename(f"{path}.new", path)

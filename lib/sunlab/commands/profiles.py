"""profiles(1): prints the profiles of users, and with -l the commands of each profile."""

import getopt
import os
import sys

from sunlab.rbac.database import has_account, load, lookup_user_name
from sunlab.rbac.rights import Database, list_commands, list_profiles

ATTRIBUTE_COLUMN = 37  # the column in which a command's attributes begin


def main(argv: list[str]) -> int:
    try:
        options, users = getopt.getopt(argv, "l")
    except getopt.GetoptError:
        sys.stderr.write("  usage: profiles [-l] [user1 user2 ...]\n")
        return 1
    database = load()
    status = 0
    for number, user in enumerate(users or [lookup_user_name(os.getuid())]):
        if users:
            sys.stdout.write(("\n" if number else "") + f"{user}:\n")
        status = print_profiles(database, user, bool(options), "          " if users else "") or status
    return status


def print_profiles(database: Database, user: str, long: bool, indent: str) -> int:
    names = list_profiles(database, user)
    if not has_account(user) or not (list_commands(database, user) if long else names):
        sys.stderr.write(f"profiles: {user}: {'No profiles' if has_account(user) else 'No such user'}\n")
        return 1
    if long:
        sys.stdout.write(format_commands(database, user))
    else:
        sys.stdout.write("".join(f"{indent}{name}{format_privileges(database, name)}\n" for name in names))
    return 0


def format_privileges(database: Database, profile: str) -> str:
    privs = database.profiles.get(profile, {}).get("privs")
    return f" privs={privs}" if privs else ""


def format_commands(database: Database, user: str) -> str:
    text = ""
    current = ""
    for command in list_commands(database, user):
        if command.profile != current:
            current = command.profile
            text += f"      {current}{format_privileges(database, current)}\n"
        head = f"          {command.path} "
        pairs = [f"{key}={value}\n" for key, value in command.attributes.items()]
        if pairs and len(head) >= ATTRIBUTE_COLUMN:
            head += "\n"
        text += (
            head.ljust(ATTRIBUTE_COLUMN)
            if pairs and not head.endswith("\n")
            else head + " " * ATTRIBUTE_COLUMN * bool(pairs)
        )
        text += (" " * ATTRIBUTE_COLUMN).join(pairs) if pairs else "\n"
    return text

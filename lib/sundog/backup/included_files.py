"""Determines which of a host's files belong in a backup. A restore writes to no other paths."""

import os
import re
from collections.abc import Iterator

import yaml

from sundog.backup.contents import CONSOLE, CONSOLE_RECORDS, CREDENTIAL, KEY, SCRIPT
from sundog.config.fields import Command
from sundog.config.install import DIRECTORY
from sundog.config.model import Cluster
from sundog.resource.parts import exec_program_checks
from sundog.secret.credential_files import credential_files, walk_settings

CONSOLE_SETTINGS = f"{DIRECTORY}/console.yaml"
#: The console's self-signed certificate and its key, which are valid for only one host name.
CONSOLE_CERTIFICATE = (f"{DIRECTORY}/console/certificate.pem", f"{DIRECTORY}/console/key.pem")
#: A backup cannot know which of these tokens are revoked later. Those of 0.7.0 and earlier have the file.
CONSOLE_TOKENS = "/var/sundog-console/tokens.json"
#: The tokens and clusters that users have added in the console. Its own account can write to their directory.
CONSOLE_STATE = (CONSOLE_TOKENS, "/var/sundog-console/clusters.json")

#: Paths that belong to the operating system or to Sundog itself, or that do not survive a reboot.
_SYSTEM = tuple(
    f"{place}/"
    for place in (
        "/bin",
        "/sbin",
        "/lib",
        "/usr/bin",
        "/usr/sbin",
        "/usr/lib",
        "/usr/gnu",
        "/usr/xpg4",
        "/usr/xpg6",
        "/usr/sfw",
        "/usr/perl5",
        "/boot",
        "/kernel",
        "/platform",
        "/dev",
        "/devices",
        "/proc",
        "/system",
        "/run",
        "/var/run",
        "/var/sundog",
        "/etc/svc",
        "/etc/security",
        "/etc/pam.d",
        "/etc/pam.conf",
        "/etc/passwd",
        "/etc/shadow",
        "/etc/group",
        "/etc/user_attr",
        "/etc/system",
        "/etc/vfstab",
        "/etc/sundog/cluster.yaml",
        *("/lib64", "/usr/lib64", "/sys", "/etc/systemd", "/etc/gshadow", "/etc/fstab"),  # on Linux
    )
)
_PATH = re.compile(r"""(?<![^\s;&|("'`=])/[^\s;&|()<>"'`$*?\\]+|(?<=")/[^"$`]+(?=")|(?<=')/[^']+(?=')""")
_AFTER_INTERPRETER = re.compile(r"(?:^|[\s/])(?:\w*sh|ksh93|python[\d.]*|perl|ruby|source|\.)(?:\s+-\w+)*\s+['\"]?$")


def is_system(path: str) -> bool:
    return f"/{path.lstrip('/')}/".startswith(_SYSTEM)


def command_paths(cluster: Cluster) -> dict[str, bool]:
    """Return the absolute paths in the configuration's commands, each with whether the command certainly runs that
    file.
    """
    result: dict[str, bool] = {}
    for key, text, zone in walk_settings(cluster):
        if zone or not (isinstance(text, Command) or key in ("script", "run")):
            continue
        for path, is_run in _paths_of_command(text):
            result[path] = is_run or result.get(path, False)
    return result


def _paths_of_command(command: str) -> Iterator[tuple[str, bool]]:
    for program in exec_program_checks.find_programs([command]):
        yield os.path.normpath(program), True
    for match in _PATH.finditer(command):
        before = command[: match.start()]
        is_run = before.rstrip().endswith((";", "&", "|")) or _AFTER_INTERPRETER.search(before) is not None
        yield os.path.normpath(match[0]), is_run


def console_files(text: str) -> list[str]:
    """Return the files that a console.yaml references."""
    try:
        pending = [yaml.compose(text, yaml.SafeLoader)]
    except (yaml.YAMLError, RecursionError):
        return []
    files = []
    seen = set()
    while pending:
        node = pending.pop()
        if not isinstance(node, yaml.MappingNode) or id(node) in seen:
            continue
        seen.add(id(node))
        for key, value in node.value:
            if isinstance(value, yaml.ScalarNode) and str(key.value).endswith("file") and value.value.startswith("/"):
                files.append(os.path.normpath(value.value))
            pending.append(value)
    return files


def referenced_files(cluster: Cluster, console_settings: str) -> dict[str, str]:
    """Return the kind of every file that the configuration or the console's settings reference, by path."""
    return {
        **dict.fromkeys(command_paths(cluster), SCRIPT),
        **dict.fromkeys((CONSOLE_SETTINGS, *console_files(console_settings), *CONSOLE_CERTIFICATE), CONSOLE),
        **dict.fromkeys(CONSOLE_STATE, CONSOLE_RECORDS),
        **dict.fromkeys(map(os.path.normpath, credential_files(cluster)), CREDENTIAL),
        os.path.normpath(cluster.key_file): KEY,
    }

"""The context of a method: credentials, working directory and environment (smf_method(7), Method Context;
librestart.c).

Privileges have no effect in the lab, where a method has those of its user. Their syntax is checked, but not their
names.
"""

import grp
import os
import pwd
import re
from typing import NamedTuple

from sunlab.smf.configd.properties import Groups, first_value, values

PROPERTIES = (
    "use_profile",
    "environment",
    "user",
    "group",
    "supp_groups",
    "privileges",
    "limit_privileges",
    "working_directory",
    "project",
    "resource_pool",
    "corefile_pattern",
    "security_flags",
)
CREDENTIALS = ("user", "group", "supp_groups", "privileges", "limit_privileges")
DEFAULT = (":default", "")
PROJECTS = ("system", "user.root", "noproject", "default", "group.staff")  # those in a newly installed /etc/project


class ContextInvalid(Exception):
    """A method context cannot be set up, so the method fails."""


class MethodContext(NamedTuple):
    directory: str = "/"
    environment: dict[str, str] = {}
    uid: int = 0
    gid: int = 0
    groups: list[int] | None = None  # None: keep the credentials of svc.startd
    unmodelled: str = ""  # properties that have no effect in the lab, for the log


def read_context(view: Groups, method: str) -> MethodContext:
    """Return the context of `method`. Each property comes from the method's own group, or else from the group
    method_context.

    A method without any context runs as root in /. With a context, the default working directory is the user's home.
    Without the property use_profile, the credentials are ignored. Raise `ContextInvalid` if a property is invalid.
    """
    own = view.get(method)
    if "method_context" not in view and not any(own is not None and n in own.props for n in PROPERTIES):
        return MethodContext()

    def setting(name: str) -> str:
        if name in CREDENTIALS and not setting("use_profile"):
            return ""
        group_name = method if own is not None and name in own.props else "method_context"
        return first_value(view, group_name, name)

    environment = dict(v.partition("=")[::2] for v in _method_environment(view, method) if not v.startswith("SMF_"))
    if setting("use_profile") == "true":
        raise ContextInvalid("method profiles are not modelled in this lab")
    for name in ("privileges", "limit_privileges"):
        if not _is_privilege_list(setting(name)):
            raise ContextInvalid(f"Could not interpret {name} property.")
    if setting("project") not in DEFAULT + PROJECTS and not setting("project").isdigit():
        raise ContextInvalid("Missing passwd or project entry.")
    if setting("resource_pool") not in DEFAULT:
        raise ContextInvalid(f'pool_set_binding: the pool "{setting("resource_pool")}" could not be found')
    unmodelled = ", ".join(
        n for n in ("privileges", "limit_privileges", "security_flags", "corefile_pattern") if setting(n) not in DEFAULT
    )
    entry = _lookup_user("root" if setting("user") in DEFAULT else setting("user"))
    gid = entry.pw_gid if setting("group") in DEFAULT else _lookup_group(setting("group"), "group")
    groups = (
        os.getgrouplist(entry.pw_name, gid)
        if setting("supp_groups") in DEFAULT
        else [_lookup_group(g, "supplemental groups") for g in setting("supp_groups").replace(",", " ").split()]
    )
    directory = setting("working_directory")
    return MethodContext(
        entry.pw_dir if directory in (*DEFAULT, ":home") else directory,
        environment,
        entry.pw_uid,
        gid,
        groups,
        unmodelled,
    )


def read_host_environment(path: str) -> dict[str, str]:
    """Return the variables of /etc/default/init, which every method gets (startd/env.c, init_env)."""
    try:
        with open(path, encoding="utf-8") as file:
            lines = [line for line in file if not line.lstrip().startswith("#")]
    except FileNotFoundError:
        return {}
    words = (re.sub("[\"']", "", word).partition("=") for line in lines for word in re.split(r"[;\s]+", line))
    return {
        name: value
        for name, equals, value in words
        if name and equals and name != "CMASK" and not name.startswith("SMF_")
    }


def _method_environment(view: Groups, method: str) -> tuple[str, ...]:
    """Return the method's variables. If it has its own, they replace all of the instance's."""
    own = view.get(method)
    return values(view, method if own is not None and "environment" in own.props else "method_context", "environment")


def _is_privilege_list(text: str) -> bool:
    """Return whether the text has the syntax of priv_str_to_set(3C): comma-separated names, where !NAME or -NAME
    removes one.
    """
    if text in DEFAULT:
        return True
    names = [n.strip().lstrip("!-") for n in text.split(",")]
    return all(n.replace("_", "").isalnum() for n in names)


def _lookup_user(name: str) -> "pwd.struct_passwd":
    try:
        return pwd.getpwuid(int(name)) if name.isdigit() else pwd.getpwnam(name)
    except KeyError as error:
        raise ContextInvalid("Could not interpret user property.") from error


def _lookup_group(name: str, property_name: str) -> int:
    try:
        return int(name) if name.isdigit() else grp.getgrnam(name).gr_gid
    except KeyError as error:
        raise ContextInvalid(f"Could not interpret {property_name} property.") from error

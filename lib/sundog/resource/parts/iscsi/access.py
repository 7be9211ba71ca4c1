"""Sets up who may log in to a target: its target group, the host groups and CHAP."""

import os
import re
import zlib
from collections.abc import Mapping

from sundog.errors import ConfigProblem
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts.iscsi.settings import ChapSecretFile, Params
from sundog.resource.parts.iscsi.views import configured_host_groups
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar
from sundog.solaris.storage.comstar import ITADM, STMFADM, run_change

ALREADY_EXISTS = "already exists"
ALREADY_CONFIGURED = "already configured"
_MAX_READ_BYTES = 4096


def _wanted_members(params: Params) -> dict[str, str]:
    """Map each configured initiator to its host group."""
    return {name: params.host_groups[0] if params.host_groups else name for name in params.initiators or ()}


def group_membership_problems(host: Host, params: Params) -> list[Problem]:
    """Check that the target and initiators are not in other COMSTAR groups, and that the site's host groups exist.

    A name can be in only one group. Adding it to a second one also fails with "already exists", and its views would
    then expose nothing.
    """
    problems: list[Problem] = []
    group = comstar.list_group_members(host.run, "tg").get(params.target, params.target)
    if group != params.target:
        what = msg(
            "{name} is in the COMSTAR group {group} on this host, but needs a group of its own",
            name=params.target,
            group=group,
        )
        problems.append(
            rate(
                CodedProblem("settings-invalid", what, f"stmfadm remove-tg-member -g {group} {params.target}"),
                NextStart.FAILS_HERE,
            )
        )
    if not params.initiators and not params.host_groups:
        return problems
    groups = comstar.list_groups(host.run, "hg")
    wanted = _wanted_members(params)
    for group, members in groups.items():
        command = f"stmfadm remove-hg-member -g {group}"
        for name in members:
            if wanted.get(name, group) != group:
                what = msg(
                    "{name} is in the host group {group} here, so it cannot join the host group {wanted}",
                    name=name,
                    group=group,
                    wanted=wanted[name],
                )
                remedy = msg("name {group} in host_groups, or: {command}", group=group, command=f"{command} {name}")
                problems.append(rate(CodedProblem("settings-invalid", what, remedy), NextStart.FAILS_HERE))
            elif name not in wanted and wanted and group in (params.host_groups or ()):
                what = msg("{name} is in the host group {group} here, but not in initiators", name=name, group=group)
                remedy = msg("add it to initiators, or: {command}", command=f"{command} {name}")
                problems.append(rate(CodedProblem("settings-invalid", what, remedy), NextStart.FAILS_HERE))
    for group in () if wanted else params.host_groups or ():
        if not groups.get(group):
            what = msg("the host group {group} is missing or empty on this host", group=group)
            remedy = f"stmfadm create-hg {group}; stmfadm add-hg-member -g {group} INITIATOR"
            problems.append(rate(CodedProblem("settings-invalid", what, remedy), NextStart.FAILS_HERE))
    return problems


def describe_host_groups(host: Host, params: Params) -> dict[str, str]:
    """Return a checksum of the members of each of the site's host groups, as hints. Raises CommandFailed."""
    if params.initiators or not params.host_groups:
        return {}
    return {
        _members_key(group): format(zlib.crc32(" ".join(sorted(members)).encode()), "08x")
        for group, members in comstar.list_groups(host.run, "hg").items()
        if group in params.host_groups
    }


def _members_key(group: str) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a start does not need it

    return hint_key(f"host group {group}")


def compare_host_groups(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """Warn of other members than on the owner. A start here would still serve the rest. Raises CommandFailed."""
    differing = {key for key, value in describe_host_groups(host, params).items() if known.get(key, value) != value}
    return [
        CodedProblem(
            "settings-invalid",
            msg("the host group {group} has other members here than where the target last ran", group=group),
            msg("compare 'stmfadm list-hg -v {group}' on the nodes", group=group),
            is_latent=True,
        )
        for group in params.host_groups or ()
        if _members_key(group) in differing
    ]


def secret_problems(params: Params) -> list[Problem]:
    """Check that itadm would accept the secret."""
    path = params.chap_secret_file
    if path is None:
        return []
    from sundog.net.key_files import read_password

    try:
        read_password(path)
    except ConfigProblem as error:
        return [rate(CodedProblem("file-missing", error.what, error.remedy), NextStart.FAILS_HERE)]
    with open(path, "rb") as file:
        what = ChapSecretFile(path).content_problem(file.read(_MAX_READ_BYTES))
    return (
        [rate(CodedProblem("settings-invalid", what, msg("replace it with 'sundog secret set'")), NextStart.FAILS_HERE)]
        if what
        else []
    )


def create_groups(host: Host, params: Params) -> None:
    """Create the target group, and the host groups of the initiators. Raises CommandFailed."""
    run_change(host.run, STMFADM, "create-tg", params.target, fine=ALREADY_EXISTS)
    for name, group in _wanted_members(params).items():
        run_change(host.run, STMFADM, "create-hg", group, fine=ALREADY_EXISTS)
        run_change(host.run, STMFADM, "add-hg-member", "-g", group, name, fine=ALREADY_EXISTS)


def create_target(host: Host, params: Params) -> None:
    """Create the target, which is online at once. Raises CommandFailed."""
    method = ("-a", "chap") if params.chap_secret_file else ()
    run_change(host.run, ITADM, "create-target", *method, "-n", params.target, fine=ALREADY_CONFIGURED)


def update_secrets(host: Host, params: Params, stamp: str) -> str:
    """Give the initiators their CHAP secret, unless nothing has changed since the call that returned `stamp`.

    Sessions that are logged in continue. Raises ConfigProblem, CommandFailed.
    """
    path = params.chap_secret_file
    if path is None:
        return ""
    for problem in secret_problems(params):
        raise ConfigProblem(*problem)
    groups = comstar.list_groups(host.run, "hg")
    members = (name for group in configured_host_groups(params) for name in groups.get(group, ()))
    initiators = sorted(name for name in members if not name.startswith("wwn."))
    status = os.stat(path)
    new_stamp = " ".join([str(status.st_ino), str(status.st_mtime_ns), *initiators])
    for name in initiators if new_stamp != stamp else ():
        settings = ("-u", params.chap_user or name, "-S", path, name)
        if not run_change(host.run, ITADM, "create-initiator", *settings, fine=ALREADY_EXISTS).ok:
            run_change(host.run, ITADM, "modify-initiator", *settings)
    return new_stamp


def _read_settings(host: Host, params: Params) -> dict[str, str]:
    listing = run_change(host.run, ITADM, "list-target", "-v", params.target).out
    return {name: value.strip() for name, value in re.findall(r"(?m)^\s+([a-z-]+):\s+(.*)$", listing)}


def lacks_chap(host: Host, params: Params) -> bool:
    """Return whether an existing target admits initiators without the configured CHAP. Raises CommandFailed."""
    return bool(params.chap_secret_file) and not _read_settings(host, params).get("auth", "").startswith("chap")


def enforce_authentication(host: Host, params: Params) -> list[str]:
    """Make an existing target require CHAP if that is configured. Return the settings that a new target would lack.

    Raises CommandFailed.
    """
    settings = _read_settings(host, params)
    method = settings.get("auth", "")
    if params.chap_secret_file and method != "chap":
        run_change(host.run, ITADM, "modify-target", "-a", "chap", params.target)
    defaults = {"targetchapsecret": "unset", "tpg-tags": "default"}
    if not params.chap_secret_file and not method.endswith("(defaults)"):
        defaults["auth"] = "none"
    return [f"{name}: {settings[name]}" for name, value in defaults.items() if settings.get(name, value) != value]

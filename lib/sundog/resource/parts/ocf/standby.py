"""Checks that a node could run an ocf resource: its agent, its parameters and its secrets, and then validate-all.

A standby lacks the group's storage, and most agents then fail validate-all. The owner therefore records whether the
agent and the paths in its parameters are on the host's own storage.
"""

import os
import zlib
from collections.abc import Iterator, Mapping

from sundog.config.host_review import ReviewFinding
from sundog.config.validation_errors import ERROR, WARNING
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts.exec_program_checks import ON_HOST, ON_SHARED_STORAGE, SYSTEM_DIRECTORIES, identity_key
from sundog.resource.parts.local_storage import local_paths
from sundog.resource.parts.ocf.agent import OcfAgent
from sundog.resource.parts.ocf.exit_codes import OcfCode
from sundog.resource.parts.ocf.meta_data import DEFAULT_TIMEOUT_S, AgentMissing, read_meta_data
from sundog.resource.parts.ocf.parameter_checks import check_parameters
from sundog.solaris.host import Host

#: From this level on, validate-all also checks that the host is suitable.
HOST_CHECK_LEVEL = 10


def review_parameters(agent: OcfAgent) -> list[ReviewFinding]:
    """Return the findings for `sundog check`, which may run on a machine without the agent."""
    if agent.zone:
        return []
    try:
        return list(check_parameters(agent.params, read_meta_data(agent)))
    except AgentMissing as error:
        remedy = error.suggestion + msg("each node checks them at 'sundog apply'")
        return [
            ReviewFinding(
                "",
                msg(
                    "the parameters of agent {agent} are not checked here, because this machine has no "
                    "executable {path}",
                    agent=agent.name,
                    path=agent.path,
                ),
                remedy,
                WARNING,
            )
        ]
    except SundogError as error:
        return [
            ReviewFinding(
                "",
                msg("the parameters of agent {agent} are not checked here: {what}", agent=agent.name, what=error.what),
                error.remedy,
                WARNING,
            )
        ]


def list_errors(agent: OcfAgent) -> list[Problem]:
    """Return the parameters that the agent's meta-data does not allow. Raises SundogError."""
    findings = check_parameters(agent.params, read_meta_data(agent))
    return [
        CodedProblem("settings-invalid", finding.what, finding.remedy)
        for finding in findings
        if finding.severity == ERROR
    ]


def locate_files(host: Host, agent: OcfAgent) -> dict[str, str]:
    """On the owner, return where the agent is stored, and where the files of its parameters are."""
    if agent.zone:
        return {}
    paths = {_paths_key(agent): _list_paths(agent), identity_key(agent.path): [agent.path]}
    real = {key: [os.path.realpath(path) for path in listed] for key, listed in paths.items()}
    local = set(local_paths(host, [path for listed in real.values() for path in listed]))
    return {key: ON_HOST if local.issuperset(listed) else ON_SHARED_STORAGE for key, listed in real.items() if listed}


def check_standby(agent: OcfAgent, known: Mapping[str, str]) -> list[Problem]:
    """An agent in a zone or on the group's storage moves with the group, so only its start can check it."""
    problems = list(_check_secrets(agent))
    is_local = agent.path.startswith(SYSTEM_DIRECTORIES) or known.get(identity_key(agent.path)) == ON_HOST
    if agent.zone or not (is_local or os.path.exists(agent.path)):
        return problems
    try:
        problems += list_errors(agent)
    except ConfigProblem as error:
        problems.append(CodedProblem("software-missing", error.what, error.remedy))
    if problems or agent.params.validate != "all" or not _has_files_here(agent, known):
        return problems
    if "validate-all" not in read_meta_data(agent).actions:
        return []
    result = agent.call("validate-all", DEFAULT_TIMEOUT_S, depth=HOST_CHECK_LEVEL)
    if result.is_success or result.code == OcfCode.ERR_UNIMPLEMENTED:
        return []
    return [
        CodedProblem(
            "settings-invalid",
            str(result),
            msg("correct that; if the resource can start here all the same, set validate: meta-data"),
        )
    ]


def _check_secrets(agent: OcfAgent) -> Iterator[Problem]:
    from sundog.net.key_files import read_password

    for secret in agent.params.secrets or ():
        try:
            read_password(secret.value)
        except ConfigProblem as error:
            yield CodedProblem("key-unusable", error.what, error.remedy)


def _list_paths(agent: OcfAgent) -> list[str]:
    words = (word.rpartition("=")[2] for parameter in agent.params.params or () for word in parameter.value.split())
    return [word for word in words if word.startswith("/")]


def _paths_key(agent: OcfAgent) -> str:
    return identity_key(f"ocf-{zlib.crc32(' '.join(_list_paths(agent)).encode()):08x}")


def _has_files_here(agent: OcfAgent, known: Mapping[str, str]) -> bool:
    """Return whether the paths in the parameters are expected on this host now."""
    if _paths_key(agent) in known:
        return known[_paths_key(agent)] == ON_HOST
    # Before the first start, a path below a missing or empty directory may be on storage that is not mounted.
    parents = [os.path.dirname(path.rstrip("/")) for path in _list_paths(agent)]
    return all(parent not in ("", "/") and os.path.isdir(parent) and os.listdir(parent) for parent in parents)

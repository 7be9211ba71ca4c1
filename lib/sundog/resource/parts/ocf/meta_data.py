"""Reads what an OCF resource agent says about its parameters and actions."""

import contextlib
import os
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.resource.parts.ocf.agent import SHELL_MISSING_STATUS, OcfAgent
from sundog.resource.parts.ocf.exit_codes import OcfCode
from sundog.system._untrusted_files import read_start

if TYPE_CHECKING:
    from xml.etree.ElementTree import Element

#: Pacemaker's default. An agent's own timeouts are only the least that it advises, so none is shorter.
DEFAULT_TIMEOUT_S = 20.0
#: SMF's timeouts are set before any agent is asked, so a longer timeout must be in the configuration.
LONGEST_TIMEOUT_S = 600.0
_DURATION = re.compile(r"\s*(\d{1,9})\s*(ms|msec|s|sec|m|min|h|hr|)\s*")
_UNITS_S = {"ms": 0.001, "msec": 0.001, "m": 60.0, "min": 60.0, "h": 3600.0, "hr": 3600.0}
_YES = ("1", "true")


class AgentMissing(ConfigProblem):
    """The agent is not installed. `suggestion` is a question that names a similar one, or ""."""

    def __init__(self, agent: OcfAgent) -> None:
        self.suggestion = _suggest_agent(agent)
        super().__init__(
            msg(
                "agent {agent} is not installed {where}: there is no executable {path}",
                agent=agent.name,
                where=agent.where,
                path=agent.path,
            ),
            self.suggestion + msg("install it on every node of the group, or correct its name"),
        )


class DeclaredParameter(NamedTuple):
    is_required: bool
    type: str
    default: str
    options: tuple[str, ...]  # the values of the type "select"
    is_deprecated: bool
    replacements: tuple[str, ...]
    description: str


class AgentMetaData(NamedTuple):
    """`actions` has the advised timeout of each action in seconds, or 0."""

    parameters: Mapping[str, DeclaredParameter]
    actions: Mapping[str, float]

    def timeout_s(self, action: str) -> float:
        return min(max(self.actions.get(action, 0.0), DEFAULT_TIMEOUT_S), LONGEST_TIMEOUT_S)


#: By path and shell: the state of these files, and the meta-data. A standby needs it twice a minute.
_cache: dict[tuple[str, str], tuple[tuple[int, int, int, bool], AgentMetaData]] = {}


def read_meta_data(agent: OcfAgent) -> AgentMetaData:
    """Raises AgentMissing, ConfigProblem if the agent has no shell or prints no meta-data, or SundogError."""
    key = (agent.path, agent.shell)
    version = None
    with contextlib.suppress(OSError):
        status = os.stat(agent.path)
        has_shell = os.access(agent.shell, os.X_OK)
        version = None if agent.zone else (status.st_ino, status.st_size, status.st_ctime_ns, has_shell)
    if key in _cache and _cache[key][0] == version:
        return _cache[key][1]
    result = agent.call("meta-data", DEFAULT_TIMEOUT_S)
    if result.code == OcfCode.ERR_INSTALLED:
        raise AgentMissing(agent)
    if result.code == SHELL_MISSING_STATUS and agent.shell:
        raise ConfigProblem(
            msg(
                "agent {agent} needs the interpreter {shell!r}, which does not exist {where}",
                agent=agent.name,
                shell=agent.shell,
                where=agent.where,
            ),
            msg("install it, or set shell to another shell that can run the agent"),
        )
    remedy = msg("run it by hand: OCF_ROOT={root} {path} meta-data", root=agent.root, path=agent.path)
    if result.code is None:
        raise SundogError(str(result), remedy)
    try:
        meta_data = parse_meta_data(result.output)
    except ValueError as error:
        _require_interpreter(agent)
        reason = msg(" ({output})", output=result.reason) if result.reason else ""
        raise ConfigProblem(
            msg("agent {agent} prints no valid meta-data: {error}", agent=agent.name, error=error) + reason,
            remedy,
        ) from None
    if version is not None:
        _cache[key] = (version, meta_data)
    return meta_data


def _require_interpreter(agent: OcfAgent) -> None:
    """If a script's interpreter is missing, the shell reports that the script itself is."""
    line = b""
    with contextlib.suppress(OSError):
        if not agent.zone:
            line, _ = read_start(agent.path, 256)
    match = re.match(rb"#![ \t]*([^ \t\n]+)", line)
    if match and not os.path.exists(match[1]):
        is_crlf = match[1].endswith(b"\r")
        raise ConfigProblem(
            msg(
                "agent {agent} needs the interpreter {shell!r}, which does not exist {where}",
                agent=agent.name,
                shell=os.fsdecode(match[1]),
                where=agent.where,
            ),
            msg("save the agent with Unix line endings")
            if is_crlf
            else msg("install it, or correct the agent's first line"),
        )


def _suggest_agent(agent: OcfAgent) -> str:
    from sundog.config.schema_shapes import closest_match

    directory, wanted = os.path.split(agent.path)
    names: dict[str, str] = {}
    with contextlib.suppress(OSError):
        names = {} if agent.zone else {name.lower(): name for name in os.listdir(directory) if name != wanted}
    near = closest_match(wanted, names)
    return msg("did you mean '{name}'? ", name=names[near]) if near else ""


def parse_meta_data(text: str) -> AgentMetaData:
    """Parse the root element alone, which leaves out stray output and all entity declarations. Raises ValueError."""
    from xml.etree import ElementTree

    begin, end = text.find("<resource-agent"), text.rfind("</resource-agent>")
    if not 0 <= begin < end:
        raise ValueError(msg("it has no complete element resource-agent"))
    try:
        root = ElementTree.fromstring(f"{text[begin:end]}</resource-agent>")
    except ElementTree.ParseError as error:
        raise ValueError(str(error)) from None
    elements = root.findall("parameters/parameter")
    successors = {element.get("obsoletes", ""): element.get("name", "") for element in elements}
    parameters = {element.get("name", ""): _parse_parameter(element, successors) for element in elements}
    actions: dict[str, float] = {}
    for element in root.findall("actions/action"):
        duration = _DURATION.fullmatch(element.get("timeout", ""))
        seconds = int(duration[1]) * _UNITS_S.get(duration[2], 1.0) if duration else 0.0
        name = element.get("name", "")
        actions[name] = max(seconds, actions.get(name, 0.0))
    return AgentMetaData(parameters, actions)


def _parse_parameter(element: "Element", successors: Mapping[str, str]) -> DeclaredParameter:
    """OCF 1.1 marks a deprecated parameter with an element. Older agents use an attribute, or only their text."""
    content = next((child.attrib for child in element.findall("content")), {})
    replacements = [child.get("name", "") for child in element.findall("deprecated/replaced-with")]
    replacements.append(successors.get(element.get("name", ""), ""))
    return DeclaredParameter(
        element.get("required") in _YES,
        content.get("type", "string"),
        content.get("default", ""),
        tuple(option.get("value", "") for option in element.findall("content/option")),
        element.find("deprecated") is not None
        or element.get("deprecated") in _YES
        or element.findtext("shortdesc", "").strip().lower().startswith("deprecated"),
        tuple(filter(None, replacements)),
        element.findtext("longdesc", ""),
    )

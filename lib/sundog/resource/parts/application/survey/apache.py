"""Reads the facts about Apache from its files. Conditions are not evaluated, so what they enclose is optional."""

import posixpath
import re
from collections.abc import Mapping

from sundog.resource.parts.application._configuration import (
    MAX_LINE_LENGTH,
    MAX_NESTING,
    FactList,
    expand_variables,
    iterate_lines,
    require_at_most,
)
from sundog.resource.parts.application.facts import (
    PathRole,
    ServerFacts,
    ServerListener,
    ServerPath,
    parse_listener,
)
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import ServerAccount
from sundog.resource.parts.application.survey.files import IncludeReader, is_pattern

_WORD = re.compile(r""""([^"]*)"|'([^']*)'|(\S+)""")
#: The last argument of each of these directives is a path.
_INPUTS = {
    "include": PathRole.START,
    "includeoptional": PathRole.OPTIONAL,
    "loadmodule": PathRole.START,
    "sslcertificatefile": PathRole.START,
    "sslcertificatekeyfile": PathRole.START,
    "sslcertificatechainfile": PathRole.START,
    "sslcacertificatefile": PathRole.START,
    "typesconfig": PathRole.CONTENT,
    "documentroot": PathRole.CONTENT,
    "authuserfile": PathRole.CONTENT,
    "authgroupfile": PathRole.CONTENT,
    "alias": PathRole.OPTIONAL,
    "scriptalias": PathRole.OPTIONAL,
}
_LOGS = ("errorlog", "customlog", "transferlog")


class ApacheDirectives:
    """Collects the paths and addresses in the order in which the server reads them."""

    def __init__(self, server: Application, variables: Mapping[str, str], user: ServerAccount | None = None) -> None:
        self._reader = IncludeReader(server.shell, user)
        self._definitions: FactList[tuple[str, str]] = FactList(server.subject)  # limits the size of the variables
        self._variables = dict(variables)
        # Without ServerRoot, the built-in one applies. Packages that rely on it keep the configuration there.
        self._root = posixpath.dirname(server.subject)
        self._is_root_known = False
        self.paths = FactList(server.subject, [ServerPath(server.subject, PathRole.START)])
        self.listeners: list[ServerListener] = FactList(server.subject)

    def read(self, pattern: str, is_conditional: bool = False, is_top_level: bool = True) -> None:
        """The flags describe the place of the directive that includes these files."""
        for file, text in (self._reader.read(pattern) or self._reader.read(f"{pattern}/*")).items():
            self.paths.append(ServerPath(file, PathRole.OPTIONAL))
            sections: list[str] = []
            for line in iterate_lines(text):
                expanded = expand_variables(line, self._variables, MAX_LINE_LENGTH)
                words = ["".join(forms) for forms in _WORD.findall(expanded)]
                name = "".join(words[:1]).lower()
                if name.startswith("<"):
                    sections = sections[:-1] if name.startswith("</") else [*sections, name]
                    require_at_most(MAX_NESTING, len(sections), file)
                elif words[1:]:
                    is_optional = is_conditional or any(section.startswith(("<if", "<macro")) for section in sections)
                    # A variable may have another value on another host.
                    named_in = file if expanded == line else ""
                    self._add(name, words[1:], named_in, is_optional, is_top_level and not sections)

    def _add(self, name: str, arguments: list[str], file: str, is_optional: bool, is_top_level: bool) -> None:
        if name == "define" and arguments[1:] and not is_optional:
            self._definitions.append((arguments[1], arguments[0]))
            self._variables[arguments[0]] = arguments[1]
        elif name == "serverroot":
            self._root = arguments[0]
            self._is_root_known = not is_optional
        elif name == "listen":
            is_known = "$" not in arguments[0]
            self.listeners.append(parse_listener(arguments[0] if is_known else "*", is_known and not is_optional))
        elif name in _LOGS and not arguments[0].startswith(("|", "syslog")):
            self._add_path(posixpath.dirname(arguments[0]), PathRole.OPTIONAL if is_optional else PathRole.START, file)
        elif name in _INPUTS:
            role = PathRole.START if name == "documentroot" and is_top_level else _INPUTS[name]
            self._add_path(arguments[-1], PathRole.OPTIONAL if is_optional else role, file)
            if name.startswith("include"):
                self.read(posixpath.join(self._root, arguments[-1]), is_optional, is_top_level)

    def _add_path(self, argument: str, role: PathRole, file: str) -> None:
        path = posixpath.join(self._root, argument)
        if is_pattern(path):
            path = posixpath.dirname(re.split(r"[*?[]", path, maxsplit=1)[0])
        if "$" not in path and ":" not in path:
            is_known = self._is_root_known or argument.startswith("/")
            self.paths.append(ServerPath(path, role if is_known else PathRole.OPTIONAL, file))


def read_facts(server: Application, variables: Mapping[str, str], user: ServerAccount | None = None) -> ServerFacts:
    directives = ApacheDirectives(server, variables, user)
    directives.read(server.subject)
    return ServerFacts(directives.paths, directives.listeners)

"""Reads the facts about nginx from its files. `nginx -T` would create logs, and fails if a file is missing."""

import posixpath
import re
from collections.abc import Iterator

from sundog.resource.parts.application._configuration import MAX_LINE_LENGTH, MAX_NESTING, FactList, require_at_most
from sundog.resource.parts.application._inputs import NGINX_TOKEN
from sundog.resource.parts.application.facts import (
    LOCAL_ONLY,
    PathRole,
    ServerFacts,
    ServerListener,
    ServerPath,
    parse_listener,
)
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import ServerAccount
from sundog.resource.parts.application.survey.files import IncludeReader, is_pattern

_INPUT = re.compile(r"include|ssl_(certificate(_key)?|dhparam|password_file)")
#: Whether nginx opens these at its start depends on other directives.
_CONDITIONAL_INPUT = re.compile(r"(\w+_)?ssl_(\w*certificate(_key)?|crl)|auth_basic_user_file")
#: nginx creates these, but not their parents.
_OUTPUT = re.compile(r"error_log|access_log|pid|\w+_(temp|cache)_path")
#: The lines in these blocks are data, not directives.
_TABLES = {"map", "geo", "types", "split_clients"}
_MAX_WORDS = 32


def read_facts(server: Application, user: ServerAccount | None = None) -> ServerFacts:
    directory = posixpath.dirname(server.subject)
    paths = FactList(server.subject, [ServerPath(server.subject, PathRole.START)])
    listeners: list[ServerListener] = FactList(server.subject)
    for file, blocks, words in _read_directives(IncludeReader(server.shell, user), directory, server.subject, []):
        name, argument = words[:2]
        paths.append(ServerPath(file, PathRole.OPTIONAL))
        if name == "listen":
            may_connect = "http" in blocks and not {"proxy_protocol", "quic"}.intersection(words)
            listeners.append(LOCAL_ONLY if argument.startswith("unix:") else parse_listener(argument, may_connect))
        elif name in ("root", "alias"):
            is_fixed = "$" not in argument
            fixed = argument if is_fixed else posixpath.dirname(argument.partition("$")[0])
            paths.append(ServerPath(fixed, PathRole.CONTENT if is_fixed else PathRole.OPTIONAL, file))
        elif name == "include" and is_pattern(argument):
            paths.append(ServerPath(posixpath.dirname(posixpath.join(directory, argument)), PathRole.OPTIONAL, file))
        elif "$" in argument or ":" in argument or is_pattern(argument):
            continue
        elif _INPUT.fullmatch(name):
            paths.append(ServerPath(posixpath.join(directory, argument), _input_role(name, blocks), file))
        elif _CONDITIONAL_INPUT.fullmatch(name):
            paths.append(ServerPath(posixpath.join(directory, argument), PathRole.OPTIONAL, file))
        elif _OUTPUT.fullmatch(name):
            paths.append(ServerPath(posixpath.dirname(argument.rstrip("/")), PathRole.START, file))
        elif name == "load_module":
            paths.append(ServerPath(argument, PathRole.START, file))
    return ServerFacts(paths, listeners)


def _input_role(name: str, blocks: list[str]) -> PathRole:
    """A certificate outside a server block is a default, which every server may override."""
    is_opened = name == "include" or "server" in blocks and name != "ssl_dhparam"
    return PathRole.START if is_opened else PathRole.CONTENT


def _read_directives(
    reader: IncludeReader, directory: str, pattern: str, outer: list[str]
) -> Iterator[tuple[str, list[str], list[str]]]:
    """Yield the file, the enclosing blocks and the words of each directive that has an argument."""
    for file, text in reader.read(pattern).items():
        blocks = outer
        words: list[str] = []
        for token in (match[0][:MAX_LINE_LENGTH] for match in NGINX_TOKEN.finditer(text)):
            if token not in (";", "{", "}"):
                words += [] if token.startswith("#") or len(words) >= _MAX_WORDS else [token.strip("\"'")]
                continue
            if token != ";":
                blocks = [*blocks, "".join(words[:1])] if token == "{" else blocks[:-1]
                require_at_most(MAX_NESTING, len(blocks), file)
            elif words[1:] and words[0] == "include":
                yield file, blocks, words
                yield from _read_directives(reader, directory, posixpath.join(directory, words[1]), blocks)
            elif words[1:] and _TABLES.isdisjoint(blocks):
                yield file, blocks, words
            words = []

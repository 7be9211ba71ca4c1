"""Lists the paths that decide what a server does with its user's rights. No program is run to find them."""

import posixpath
import re
from collections.abc import Iterable, Iterator, Sequence

from sundog.resource.parts.application._path_access import (
    BATCH_SIZE,
    MAX_PATH_LENGTH,
    PathInspector,
    Writer,
    WriterKind,
)
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import SH
from sundog.system._untrusted import READ_MATCHING_LINES, Files, InputTooLarge
from sundog.system.run import CommandFailed

#: Prints the programs that match the patterns, each only once although links may lead to it.
_FIND_BY_PATTERN = (
    'seen=; for f in $*; do [ -f "$f" ] && [ -x "$f" ] || continue; '
    'for g in $seen; do [ "$f" -ef "$g" ] && continue 2; done; seen="$seen $f"; echo "$f"; done; :'
)
_FIND_FIRST = 'for f; do [ -f "$f" ] && [ -x "$f" ] && echo "$f" && break; done; :'
#: What Sundog runs or loads beside the server's program, relative to its directory.
_COMPANIONS = {
    "postgresql": ("psql", "pg_isready"),
    "mysql": ("mariadb", "mysql", "../bin/mariadb", "../bin/mysql"),
    "oracle": ("oracle", "lsnrctl", "tnslsnr", "../lib", "../sqlplus/admin/glogin.sql"),
}
#: The files that a server reads without being told, relative to the directory of `owned_path`, or to `data`.
_DEFAULT_FILES = {
    "apache": ("envvars",),
    "postgresql": ("postgresql.conf",),
    "mysql": ("my.cnf",),
    "oracle": ("../dbs", "../network/admin/listener.ora"),
}
#: The directives of Apache and nginx, and the commands of envvars. Their names do not clash.
_INCLUDES = ("include", "includeoptional", ".", "source")
_MODULES = ("loadmodule", "loadfile", "load_module")
_OUTPUT = re.compile(
    r"(error|custom|transfer|global|script|forensic)log|pidfile|scoreboardfile|(error|access)_log|pid|"
    r"\w+_(temp|cache)_path"
)
#: An argument with which Apache runs a program. A third argument of RewriteMap names another user for it.
_COMMAND = re.compile(r"(?:\|[|$]?|prg:|exec:) *(.+)")
_COMMAND_DIRECTIVES = ("rewritemap", "sslpassphrasedialog", "sslrandomseed")
_COMMAND_WORD = re.compile(r"""[^\s"'<>|;&=\\]+""")
#: A line that is continued before its path, within a word, or within quotes.
_CONTINUED_PATH = re.compile(
    r"(?im)^[ \t]*(?=\w)(?!logformat)"
    r'(\w+[ \t]+|(loadmodule|rewritemap|sslrandomseed|define)[ \t]+\S+[ \t]+|.*[^\s"]|[^"\n]*"[^"\n]*)\\\r?$'
)
_ASSIGNMENT = re.compile(r"(?:export +)?(\w+)=(\S*)")
_VARIABLE = re.compile(r"\$\{(\w+)\}|\$(\w+)")
_WORD = re.compile(r""""([^"]*)"|'([^']*)'|(\S+)""")
_WILDCARD = re.compile(r"[*?[]")
#: The lines that may have one of these directives, an assignment, or a path that continues a directive. The rows of
#: a table of redirects or networks do not match, because such a table may have megabytes.
_NEEDED_LINES = (
    "(^[^/]*|[;{}].*)(include|load|log|pid|_path|scoreboard|serverroot|define|unix:|source|rewritemap|dialog|seed)"
    "|^[^#/]*[a-z0-9_]=|^[ \t]*[.\"'][^a-z#]*/|^[ \t]*/[^ \t]*[^/]*([;#].*)?$"
)
_READ_BYTES = Files.MAX_BYTES // 2
#: A configuration beyond these limits counts as one that anyone can change. A path costs its length for each name.
MAX_DEPTH = 16
MAX_COST = 2_000_000
#: A word of a configuration of nginx. Each repetition of a group costs memory, so their number is limited.
NGINX_TOKEN = re.compile(
    r"""#.*|"[^"\\]*(?:\\.[^"\\]*){0,1000}"|'[^'\\]*(?:\\.[^'\\]*){0,1000}'|[;{}]|"""
    r"(?:\$\{\w+\}|[^\s;{}]){1,4096}"
)


def search_programs(server: Application) -> list[str]:
    """Return the installed server programs."""
    directory = server.program_directory
    if directory is not None:
        return server.shell.require(_FIND_FIRST, *(f"{directory}/{name}" for name in server.PROGRAMS)).splitlines()
    patterns = [f"{pattern}/{name}" for pattern in server.DIRECTORIES for name in server.PROGRAMS]
    return server.shell.require(_FIND_BY_PATTERN, *patterns).splitlines()


def list_programs(server: Application, programs: Iterable[str]) -> list[str]:
    """Return the server's programs, and what belongs to them."""
    companions = _COMPANIONS.get(server.TYPE, ())
    return [
        path
        for program in programs
        for path in (program, *(f"{posixpath.dirname(program)}/{name}" for name in companions))
    ]


def list_named_files(server: Application) -> list[str]:
    """Return the paths in the resource's keys, and the files that the server finds beside them."""
    params = server.params
    directory = server.subject if hasattr(params, "data") else posixpath.dirname(server.owned_path)
    named = [getattr(params, key, None) for key in ("config", "tns_admin")]
    if getattr(params, "tns_admin", None):
        named.append(f"{params.tns_admin}/listener.ora")
    is_replaced = hasattr(params, "data") and params.config is not None
    defaults = () if is_replaced else _DEFAULT_FILES.get(server.TYPE, ())
    return [server.owned_path, *map(str, filter(None, named)), *(f"{directory}/{name}" for name in defaults)]


def find_writers(inspector: PathInspector, paths: Iterable[str]) -> list[Writer]:
    return [
        writer for access in inspector.inspect_all(paths).values() for writer in (*access.redirectors, *access.writers)
    ]


class WebConfiguration:
    """Follows the includes of Apache or nginx. Conditions are not evaluated, so all that they enclose counts."""

    def __init__(self, server: Application, inspector: PathInspector, is_root: bool) -> None:
        self._server = server
        self._inspector = inspector
        self._is_root = is_root
        self._root = posixpath.dirname(server.subject)
        self._variables: dict[str, str] = {}
        self._seen: set[str] = set()
        self._cost = 0
        self._includes: list[str] = []
        self._programs: list[str] = []
        self._outputs: list[str] = []

    def find_writers(self) -> Iterator[Writer]:
        """Yield who can change the included files and the modules, or redirect what root writes.

        A file is read only after its writers have been yielded, so a caller that stops reads no file of a stranger.
        """
        # envvars comes first, because it sets the variables of the others.
        files = list_named_files(self._server)[::-1]
        for _ in range(MAX_DEPTH):
            files = [file for file in dict.fromkeys(files) if file not in self._seen]
            self._seen.update(files)
            if not files:
                break
            yield from find_writers(self._inspector, files)
            self._read(files)
            if self._cost >= MAX_COST:
                break
            try:
                files, directories = self._expand_includes()
            except InputTooLarge:
                break
            yield from find_writers(self._inspector, directories)
        if files:
            yield Writer(WriterKind.UNKNOWN, 0, files[-1])
            return
        yield from find_writers(self._inspector, self._programs)
        # The master opens these as root, and follows links. The files themselves may belong to the workers.
        for access in self._inspector.inspect_all(self._outputs if self._is_root else ()).values():
            yield from access.redirectors

    def _read(self, paths: Sequence[str]) -> None:
        accesses = self._inspector.inspect_all(paths)
        self._includes = [f"{path}/*" for path, access in accesses.items() if access.kind == "d"]
        files = [self._inspector.locate(access.target) for access in accesses.values() if access.kind == "-"]
        for first in range(0, len(files), BATCH_SIZE):
            batch = files[first : first + BATCH_SIZE]
            text = self._search(_NEEDED_LINES, batch)
            is_apache = self._server.TYPE == "apache"
            if is_apache and _CONTINUED_PATH.search(text):  # the search has dropped the lines that follow
                text = re.sub(r"\\\r?\n", "", self._search("^", batch))
            for words in self._split_apache(text) if is_apache else _split_nginx(text):
                if words[1:] and self._cost < MAX_COST:
                    self._add_directive(words[0].lower(), words[1:])

    def _search(self, pattern: str, files: Sequence[str]) -> str:
        command = Files([SH, "-c", READ_MATCHING_LINES, "sh", str(_READ_BYTES), pattern, *files])
        result = self._inspector.shell.run(command)
        if not result.ok:
            raise CommandFailed(result)
        if len(result.out.encode()) >= _READ_BYTES:
            self._cost += MAX_COST
        return result.out

    def _split_apache(self, text: str) -> Iterator[list[str]]:
        for line in re.finditer(".+", text):
            expanded = _VARIABLE.sub(self._find_value, line[0][:MAX_PATH_LENGTH])[:MAX_PATH_LENGTH].strip()
            assignment = _ASSIGNMENT.match(expanded)
            if assignment:
                yield ["define", assignment[1], re.sub("[\"';]", "", assignment[2])]
            else:
                yield ["".join(forms) for forms in _WORD.findall(expanded)]

    def _find_value(self, variable: re.Match[str]) -> str:
        return self._variables.get(variable[1] or variable[2], variable[0])

    def _add_directive(self, name: str, arguments: Sequence[str]) -> None:
        first = arguments[0]
        if name == "define" and arguments[1:]:
            self._variables[first] = arguments[1]
            self._cost += len(first) + len(arguments[1])
        elif name == "serverroot" and first.startswith("/"):
            self._root = first
        elif name in _INCLUDES:
            self._includes.append(self._join(first))
        elif name in _MODULES:
            self._programs += self._resolve(arguments[-1])
        elif name == "listen" and first.startswith("unix:"):
            self._outputs += self._resolve(first.removeprefix("unix:"))
        elif _OUTPUT.fullmatch(name) and first.startswith("|"):
            self._add_command(first, has_inputs=self._is_root)
        elif name in _COMMAND_DIRECTIVES and not (name == "rewritemap" and arguments[2:]):
            for argument in arguments[:2]:
                self._add_command(argument, has_inputs=True)
        elif _OUTPUT.fullmatch(name) and not first.startswith(("/dev/", "syslog")):
            self._outputs += self._resolve(first)

    def _add_command(self, argument: str, has_inputs: bool) -> None:
        """With `has_inputs`, each path in the command counts: it may be a script, or a log that root writes."""
        command = _COMMAND.match(argument)
        for number, word in enumerate(_COMMAND_WORD.findall(command[1]) if command else ()):
            if not number or has_inputs and "/" in word and ":" not in posixpath.dirname(word):
                self._programs += self._resolve(word)

    def _join(self, path: str) -> str:
        absolute = posixpath.join(self._root, path)
        self._cost += len(absolute) * absolute.count("/")
        return absolute

    def _resolve(self, path: str) -> list[str]:
        """For nginx, such a path is relative to a directory that is built into the program."""
        is_known = path.startswith("/") or self._server.TYPE != "nginx"
        return [self._join(path)] if is_known and path and "$" not in path else []

    def _expand_includes(self) -> tuple[list[str], list[str]]:
        """Return the included files, and the directories in which a new name would match."""
        includes = list(dict.fromkeys(self._includes))
        patterns = [path for path in includes if _WILDCARD.search(path)]
        parents = [posixpath.dirname(_WILDCARD.split(pattern)[0]) for pattern in patterns]
        # A directory that matches lets its writers add the names that follow it in the pattern.
        steps = [
            pattern[:end]
            for pattern in patterns
            for end, character in enumerate(pattern)
            if character == "/" and _WILDCARD.search(pattern[:end])
        ]
        directories = parents + self._inspector.expand(steps)
        return [path for path in includes if path not in patterns] + self._inspector.expand(patterns), directories


def _split_nginx(text: str) -> Iterator[list[str]]:
    """Yield each word with the next one. The text lacks lines, so it does not show where a directive begins."""
    previous = ""
    for token in NGINX_TOKEN.finditer(text):
        word = token[0].strip("\"'")
        if not token[0].startswith("#"):
            if word not in (";", "{", "}") and previous not in (".", "source"):
                yield [previous, word]
            previous = word

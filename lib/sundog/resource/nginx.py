"""Resource type nginx: an nginx web server, given by its configuration file."""

import posixpath
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from sundog.messages import msg
from sundog.resource.parts.application._configuration import MAX_FACTS, read_for_start
from sundog.resource.parts.application._inputs import NGINX_TOKEN
from sundog.resource.parts.application.facts import ServerFacts
from sundog.resource.parts.application.hooks import ApplicationHooks
from sundog.resource.parts.application.server import ReplyKind, ServerReply, ServerSetup, StopStage
from sundog.resource.parts.application.server_log import explain_from_output
from sundog.resource.parts.application.web_server import WebServer, WebServerParams, parse_address

TITLE = "nginx server"
DRILL_ROLE = "web-server"
EXAMPLE = "{type: nginx, config: /shop/web/nginx.conf}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = USES_SURROUNDINGS = True

Params = WebServerParams

#: The build of OmniOS keeps its temporary files here, and leaves it to its start method to create the directory.
OMNIOS_PREFIX = "/opt/ooce/"
OMNIOS_TEMPORARY = "/tmp/.nginx"
_FILE_HEADER = re.compile(r"(?m)^# configuration file (.*):$")
_SERVER_BLOCK = re.compile(r"\bserver\s{0,200}\{")
_MAX_INCLUDE_DEPTH = 16
#: The steps of a parse are tokens, and comparisons of a file with an include. Includes can multiply them without end.
_MAX_STEPS = 600_000
_MAX_PATTERNS = 200
_MAX_PATTERN_LENGTH = 1024
_MAX_WORDS = 16
_NEEDED_DIRECTIVE = re.compile(r"listen|pid|error_log|\w+_pass")

#: The outermost block that contains a directive, or "" at the top level; and the directive's words.
Directive = tuple[str, list[str]]


def parse_dump(dump: str) -> list[Directive]:
    """Return the distinct directives in the output of `nginx -T`, with each included file in its place.

    Their number is limited. Half of the room is reserved for those that a start needs.
    """
    directives: dict[tuple[str, ...], None] = {}
    for context, words in _DumpParser(dump).parse():
        if len(directives) < (MAX_FACTS if _NEEDED_DIRECTIVE.fullmatch(words[0]) else MAX_FACTS // 2):
            directives.setdefault((context, *words))
    return [(context, words) for context, *words in directives]


class _DumpParser:
    def __init__(self, dump: str) -> None:
        parts = _FILE_HEADER.split(dump)[1:]
        self._files = dict(zip(parts[::2], parts[1::2]))
        self._main = "".join(parts[:1])
        self._matches: dict[str, list[str]] = {}
        self._steps = iter(range(_MAX_STEPS))

    def parse(self) -> Iterable[Directive]:
        return self._parse_file(self._main, "", 0) if self._files else ()

    def _parse_file(self, path: str, outer: str, depth: int) -> Iterator[Directive]:
        blocks = [outer] if outer else []
        words: list[str] = []
        for _, match in zip(self._steps, NGINX_TOKEN.finditer(self._files[path])):
            token = match[0]
            if token not in (";", "{", "}"):
                words += [] if token.startswith("#") or len(words) >= _MAX_WORDS else [token.strip("\"'")]
                continue
            context = "".join(blocks[:1])
            if token == "{":
                blocks.append("" if blocks else "".join(words[:1]))
            elif token == "}":
                del blocks[-1:]
            elif words[:1] == ["include"] and depth < _MAX_INCLUDE_DEPTH:
                for _, included in zip(self._steps, self._list_included(words[-1])):
                    yield from self._parse_file(included, context, depth + 1)
            elif words[1:]:
                yield context, words
            words = []

    def _list_included(self, argument: str) -> list[str]:
        from fnmatch import fnmatchcase

        pattern = posixpath.join(posixpath.dirname(self._main), argument)[:_MAX_PATTERN_LENGTH]
        if pattern in self._files:
            return [pattern]
        if pattern not in self._matches and len(self._matches) < _MAX_PATTERNS:
            self._matches[pattern] = [name for _, name in zip(self._steps, self._files) if fnmatchcase(name, pattern)]
        return self._matches.get(pattern, [])


def parse_listen(argument: str) -> tuple[str, int] | None:
    if argument.startswith("unix:"):
        return argument.removeprefix("unix:"), 0
    return parse_address(argument) or parse_address(f"{argument}:80")


class NginxServer(WebServer):
    """It also has the settings `options` and `sockets`."""

    TYPE = "nginx"
    PRODUCT = "nginx"
    PROGRAMS = ("nginx",)
    DIRECTORIES = (
        "/opt/ooce/nginx*/sbin",  # OmniOS
        "/usr/sbin",  # OpenIndiana, Debian and Red Hat
        "/opt/local/sbin",  # pkgsrc
        "/usr/pkg/sbin",
        "/usr/local/nginx/sbin",
    )
    VERSION_OPTION = "-v"
    SERVICES = ("*nginx*",)
    PACKAGED_UNITS = {"nginx.service": "/etc/nginx/nginx.conf"}
    SUBJECT_OPTION = "-c"
    STOP_STAGES = (StopStage("graceful shutdown", "QUIT", 0.25), StopStage("fast shutdown", "TERM", 1.0))
    ERROR_LINE = r"\[(emerg|crit)\]"

    def is_run_by_service(self, name: str, words: Collection[str]) -> bool:
        """The service of OpenIndiana names only the directory of nginx.conf."""
        directory, file = posixpath.split(self.subject)
        return super().is_run_by_service(name, words) or (file == "nginx.conf" and directory in words)

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        program = setup.installation.program
        self.create_volatile_parents(setup, read_for_start(self.shell, setup.user, self.subject))
        if program.startswith(OMNIOS_PREFIX):
            from sundog.resource.parts.application._identity import require_safe_paths

            self.shell.script('mkdir -p "$1"', OMNIOS_TEMPORARY, user=setup.user)
            require_safe_paths(self, setup.user, [OMNIOS_TEMPORARY])
        options = ["-c", self.subject, "-g", f"pid {self.own_pid_file};"]
        is_valid, dump = self.capture(setup, [program, "-T", *options])
        if not is_valid and '"pid" directive is duplicate' in dump:
            options = options[:2]
            is_valid, dump = self.capture(setup, [program, "-T", *options])
        if not is_valid:
            raise explain_from_output(self, msg("{title} refuses its configuration", title=self.title), dump)
        directives = parse_dump(dump)
        top_level = {words[0]: words[1] for context, words in directives if not context}
        listens = [(context, words[1]) for context, words in directives if words[0] == "listen" and "quic" not in words]
        # An address that expects the PROXY protocol logs an error for each check, so any other is preferred.
        proxied = {words[1] for _, words in directives if words[0] == "listen" and "proxy_protocol" in words}
        http_listens = sorted(
            (argument for context, argument in listens if context == "http"), key=lambda argument: argument in proxied
        )
        if not http_listens and any(context == "http" for context, _ in directives):
            http_listens = ["8000" if setup.user.uid else "80"]
        log = top_level.get("error_log", "stderr")
        return {
            "options": options,
            "pid_file": self._resolve(setup, top_level.get("pid", self.own_pid_file)),
            "log": "" if log == "stderr" or ":" in log else self._resolve(setup, log),
            "sockets": [argument.removeprefix("unix:") for _, argument in listens if argument.startswith("unix:")],
            "addresses": self.choose_addresses(map(parse_listen, http_listens)),
            # nginx refuses "OPTIONS *". It is asked for a page instead, unless that might reach an application.
            "may_request_page": not any(words[0].endswith("_pass") for _, words in directives),
            "has_one_site": len(_SERVER_BLOCK.findall(dump)) == 1,
        }

    def read_default_config(self, setup: ServerSetup) -> str:
        usage = self.shell.run([setup.installation.program, "-h"], setup.user).said
        default = re.search(r"-c filename.*\(default: (.+)\)", usage)
        return self._resolve(setup, default[1]) if default else ""

    def _resolve(self, setup: ServerSetup, path: str) -> str:
        """Return an absolute path. A relative one begins at the prefix with which nginx was built."""
        if path.startswith("/"):
            return path
        prefix = re.search(r"--prefix=(\S+)", self.shell.run([setup.installation.program, "-V"], setup.user).said)
        return posixpath.join(prefix[1].strip("'") if prefix else "/usr/local/nginx", path)

    def launch(self, setup: ServerSetup) -> int:
        """nginx overwrites a stale pid file, but cannot bind a Unix socket that a crash has left."""
        command = [setup.installation.program, *setup.settings["options"]]
        return self.run_in_background(setup, command, stale=setup.settings["sockets"])

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        from sundog.resource.parts.application.survey.nginx import read_facts

        return read_facts(self, setup.user)

    def explain_silence(self, setup: ServerSetup) -> ServerReply:
        """A full nginx closes new connections, so silence has no harmless cause."""
        return ServerReply(ReplyKind.SILENT, msg("no response"))


_hooks = ApplicationHooks(NginxServer)
start = _hooks.start
stop = _hooks.stop
stop_directly = _hooks.stop_directly
has_ended = _hooks.has_ended
probe = _hooks.probe
run_secondary_check = _hooks.run_secondary_check
find_stopped_server = _hooks.find_stopped_server
read_identities = _hooks.read_identities
has_other_identity = _hooks.has_other_identity
preflight = _hooks.preflight
check_start = _hooks.check_start
check_next_start = _hooks.check_next_start
list_standby_warnings = _hooks.list_standby_warnings
find_activity = _hooks.find_activity
is_active_in_zone = _hooks.is_active_in_zone
is_restarted_on_exit = _hooks.is_restarted_on_exit
get_start_limit_s = _hooks.get_start_limit_s
get_stop_limit_s = _hooks.get_stop_limit_s
get_smf_properties = _hooks.get_smf_properties

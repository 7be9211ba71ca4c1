"""What Apache and nginx have in common: a configuration file, a master process with workers, and the health check."""

import posixpath
import re
from abc import abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import Annotated, Any, NamedTuple

from sundog.config.application_fields import (
    ApplicationTimeout,
    ApplicationUser,
    ProgramDirectory,
    StartTimeoutKey,
    StopTimeoutKey,
    WebServerConfig,
    ZoneKey,
)
from sundog.config.fields import Field
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.resource.parts.application.processes import ServerProcess, select_in_directory
from sundog.resource.parts.application.server import (
    START_QUERY_S,
    Application,
    Installation,
    ReplyKind,
    ServerReply,
    ServerSetup,
)
from sundog.resource.parts.application.shell import SH
from sundog.system.run import CommandResult

#: Takes a pid file and a pid. The server's user must not be able to name another user's process, even through a link.
_HAS_SAME_OWNER = 'uid=$(/usr/bin/ps -o uid= -p "$2") && [ -n "$(find "$1" -prune -type f -links 1 -user $uid)" ]'
#: The server answers this itself, also on a TLS port, so a slow or failed application behind it causes no restart.
SERVER_REQUEST = "OPTIONS *"
PAGE_REQUEST = "HEAD /"
_SERVER_ERROR = re.compile(rb"HTTP/\S+ 50[0234]")
_GOOD_STATUS = re.compile(rb"HTTP/\S+ [23]\d\d")
MAX_ADDRESSES = 8
_MAX_VOLATILE_DIRECTORIES = 200
#: With one of these options, the program only reads its configuration or signals the server.
_CHECK_OPTIONS = frozenset({"-t", "-T", "-S", "-M", "-s"})
#: The soft limit may be as low as 256. The packages' start scripts raise it, because the servers do not.
_WITH_ALL_DESCRIPTORS = 'ulimit -S -n "$(ulimit -H -n)"; exec "$@"'
_ADDRESS = re.compile(r"(?:(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9*][A-Za-z0-9._-]*):)?([0-9]{1,5})")
_LOOPBACK = {"": "127.0.0.1", "*": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "::1"}
_VOLATILE_PATH = re.compile(r"(?m)^[^#\n]*?[\s\"':=]((?:/var/run|/run|/system/volatile)/[\w./-]+)")


def parse_address(text: str) -> tuple[str, int] | None:
    """Return the host and port at which a client reaches a server that listens at `text`, or None if it is invalid."""
    match = _ADDRESS.fullmatch(text)
    if match is None or not 0 < int(match[2]) < 65536:
        return None
    host = (match[1] or "").strip("[]")
    return _LOOPBACK.get(host, host), int(match[2])


class ListenAddress(Field):
    kind = msg("a port, or an address with a port")
    example = msg("8080, 10.0.0.100:80 or [fd00::100]:80")
    follows_site = True

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if parse_address(text) else msg("it does not end with a port from 1 to 65535")


class WebServerParams(NamedTuple):
    config: Annotated[WebServerConfig, "the server's main configuration file"]
    zone: ZoneKey = None
    user: Annotated[ApplicationUser | None, "the user of the master process", "the owner of `config`"] = None
    bin: Annotated[ProgramDirectory | None, "the directory of the server program", "the newest installed"] = None
    listen: Annotated[
        ListenAddress | None, "where the health check connects", "the first address in `config` that answers"
    ] = None
    timeout: StartTimeoutKey = ApplicationTimeout("1m")
    stop_timeout: StopTimeoutKey = ApplicationTimeout("1m")

    def review_as(self, type_name: str) -> list[Any]:
        from sundog.resource.parts.application._identity import review_resource

        return review_resource(type_name, self)


class WebServer(Application):
    """Its settings are `pid_file`, `log`, `addresses`, `may_request_page`, `has_one_site`, `default` (whether
    `config` is the program's default), and after the start `master` and `request`.
    """

    TEST_OPENS_PATHS = True

    @property
    def subject(self) -> str:
        return str(self.params.config.identity)

    @property
    def working_directory(self) -> str:
        """A directory of this server alone. The workers inherit it, and can thus be found without their master."""
        return self.run_directory

    @property
    def own_pid_file(self) -> str:
        """The pid file if the configuration names none. The default one would be shared with other instances."""
        return f"{self.user_directory}/pid"

    def select_processes(self, everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        """Include a server that was started by hand with this configuration, unless it is in another zone."""
        own = super().select_processes(everything)
        others = [process for process in everything if process.name in self.PROGRAMS and process not in own]
        by_hand = select_in_directory(self.shell, list(filter(self._has_config, others)), "root", "/")
        parents = {process.pid for process in (*own, *others)}
        unnamed = [process for process in others if process.parent not in parents and not self._names_config(process)]
        return own + by_hand + self._select_unnamed(unnamed, everything)

    def _select_unnamed(
        self, candidates: Sequence[ServerProcess], everything: Sequence[ServerProcess]
    ) -> list[ServerProcess]:
        """Select among processes whose arguments name no configuration, as after a plain `apachectl start`.

        A master must be in the pid file of the program's default configuration. Workers that have lost their master
        are still in its process group.
        """
        from sundog.resource.parts.application.discovery import load_setup

        setup = load_setup(self) if candidates else None
        if setup is None:
            return []
        master = setup.settings.get("master")
        pid_file = self.locate_pid_file(setup)
        named = self.named_in_pid_file(candidates, pid_file) if setup.settings.get("default") else []
        found = [process for process in named if self.shell.script(_HAS_SAME_OWNER, pid_file, str(process.pid)).ok]
        if not found and master and all(process.pid != master for process in everything):
            members = self.shell.run(["/usr/bin/pgrep", "-g", str(master)]).out.split()
            found = [process for process in candidates if str(process.pid) in members]
        return select_in_directory(self.shell, found, "root", "/")

    def _names_config(self, process: ServerProcess) -> bool:
        return any(word.startswith(self.SUBJECT_OPTION) for word in process.arguments.split())

    def _has_config(self, process: ServerProcess) -> bool:
        if _CHECK_OPTIONS.intersection(process.arguments.split()):
            return False
        paths = re.findall(rf" {self.SUBJECT_OPTION} ?(/\S+)", process.arguments)
        return self.subject in map(posixpath.normpath, paths)

    def parse_version(self, program: str, output: str) -> Installation | None:
        version = re.search(r"version: [\w-]+/(\d+\.\d+\.\d+)", output)
        return Installation(program, self.PRODUCT, version[1]) if version else None

    def can_replace(self, standby: Installation, owner: Installation) -> bool:
        """An earlier series may lack directives that the configuration uses."""
        return standby.numbers[:2] >= owner.numbers[:2]

    def find_main(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> list[ServerProcess]:
        """Prefer the master that the start has found, because a reload empties the pid file for a moment."""
        if setup is None:
            return []
        master = [process for process in running if process.pid == setup.settings.get("master")]
        return master or self.named_in_pid_file(running, setup.settings["pid_file"])

    def discover_settings(self, setup: ServerSetup, result: CommandResult) -> Mapping[str, Any]:
        """The server's own tools cannot restart it unless the configuration names the pid file."""
        settings = self.read_settings(setup)
        default = "" if settings["pid_file"] == self.own_pid_file else self.read_default_config(setup)
        return {**settings, "default": self.shell.script('[ "$1" -ef "$2" ]', default, self.subject).ok}

    def read_default_config(self, setup: ServerSetup) -> str:
        """Return the file that the program reads without an option, or "" if that is unknown."""
        return ""

    def run_configuration_test(self, setup: ServerSetup) -> None:
        self.read_settings(setup)

    def create_volatile_parents(self, setup: ServerSetup, configuration: str) -> None:
        """Create the directories of the pid files and sockets that the configuration puts below /var/run."""
        paths = (match[1] for match in _VOLATILE_PATH.finditer(configuration))
        for directory in list(dict.fromkeys(map(posixpath.dirname, paths)))[:_MAX_VOLATILE_DIRECTORIES]:
            self.shell.create_volatile_directory(directory, setup.user)

    def run_in_background(self, setup: ServerSetup, argv: Sequence[str], stale: Sequence[str] = ()) -> int:
        return super().run_in_background(setup, [SH, "-c", _WITH_ALL_DESCRIPTORS, "sh", *argv], stale)

    def choose_addresses(self, configured: Iterable[tuple[str, int] | None]) -> list[tuple[str, int]]:
        given = configured if self.params.listen is None else [parse_address(self.params.listen)]
        # The shell that connects inside a zone cannot open a Unix socket.
        usable = (address for address in given if address and not (self.shell.zone and address[0].startswith("/")))
        return list(dict.fromkeys(usable))[:MAX_ADDRESSES]

    def finish_start(self, setup: ServerSetup, running: Sequence[ServerProcess]) -> ServerSetup | None:
        """The master writes its pid file after it has opened its sockets. Those that are closed now are not in use."""
        master = self.named_in_pid_file(running, setup.settings["pid_file"])
        if not master:
            return None
        addresses = setup.settings["addresses"]
        is_open = (
            address for address in addresses if self._request(address, START_QUERY_S).kind is not ReplyKind.BROKEN
        )
        first = next(is_open, None)
        if first is None and self.params.listen is not None:
            raise ConfigProblem(
                msg(
                    "{title} has started, but does not listen at {listen}", title=self.title, listen=self.params.listen
                ),
                msg("correct listen"),
            )
        has_page = first and setup.settings.get("may_request_page") and self._has_start_page(setup, first)
        found = {
            "master": master[0].pid,
            "addresses": [first] if first else [],
            "request": PAGE_REQUEST if has_page else SERVER_REQUEST,
        }
        return setup._replace(settings={**setup.settings, **found})

    def _has_start_page(self, setup: ServerSetup, address: tuple[str, int]) -> bool:
        """Without a start page, each request for it would add a line to the error log.

        A server error counts as a broken start page, unless it may come from a site that turns away unknown names.
        """
        from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive

        try:
            _, status = self._exchange(address, START_QUERY_S, PAGE_REQUEST)
        except (CheckFailed, CheckInconclusive):
            return False
        is_broken = setup.settings.get("has_one_site") and _SERVER_ERROR.match(status)
        return bool(is_broken or _GOOD_STATUS.match(status))

    def ask(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        if not setup.settings["addresses"]:
            warning = msg(
                "only the processes of {title} are checked, because its address is unknown; set listen",
                title=self.title,
            )
            return ServerReply(ReplyKind.ANSWERS, msg("its master process is running"), warning)
        reply = self._request(setup.settings["addresses"][0], timeout_s, setup.settings.get("request", SERVER_REQUEST))
        if reply.kind is ReplyKind.SILENT and setup.settings.get("request") == PAGE_REQUEST:
            # A reload may have put a slow application behind the page.
            reply = self._request(setup.settings["addresses"][0], min(timeout_s, START_QUERY_S))
        if reply.kind is ReplyKind.BROKEN:
            from sundog.resource.parts.application._identity import find_doubt

            # The operator may have reloaded a configuration with other addresses. Only the server's program can tell.
            if find_doubt(self, setup) is not None:
                return reply._replace(kind=ReplyKind.NOT_READY)
            others = (self._request(address, timeout_s) for address in self.read_settings(setup)["addresses"])
            reply = next((other for other in others if other.kind is not ReplyKind.BROKEN), reply)
        return self.explain_silence(setup) if reply.kind is ReplyKind.SILENT else reply

    @abstractmethod
    def explain_silence(self, setup: ServerSetup) -> ServerReply:
        """Return the reply for a server that has accepted a connection, and has not answered."""

    def _request(self, address: tuple[str, int], timeout_s: float, request: str = SERVER_REQUEST) -> ServerReply:
        from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
        from sundog.monitor.parts.name_lookup import ResolverSilent

        try:
            where, status = self._exchange(address, timeout_s, request)
        except CheckFailed as error:
            return ServerReply(ReplyKind.BROKEN, error.what)
        except CheckInconclusive as error:
            kind = ReplyKind.SILENT if error.silent else ReplyKind.NOT_READY
            return ServerReply(kind, error.what, str(error) if isinstance(error, ResolverSilent) else "")
        if not status:
            # Only a working server closes a connection: a full nginx, or one that expects another protocol.
            closed = ServerReply(ReplyKind.ANSWERS, msg("{where} accepts and closes connections", where=where))
            is_full = request == PAGE_REQUEST and self._closes_every_connection(address, timeout_s)
            return closed._replace(unavailable="no-connection") if is_full else closed
        if request == SERVER_REQUEST and not _GOOD_STATUS.match(status):
            # nginx and every TLS port refuse this request by design, and log that only at the level info.
            return ServerReply(ReplyKind.ANSWERS, msg("{where} answers requests", where=where))
        text = msg("{where} answers {output}", where=where, output=quote_output(status))
        return ServerReply(ReplyKind.ANSWERS, text, unavailable="not-ready" if _SERVER_ERROR.match(status) else None)

    def _closes_every_connection(self, address: tuple[str, int], timeout_s: float) -> bool:
        """With `return 444`, nginx drops a request for a page, but still answers one that it finds malformed."""
        from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive

        try:
            return not self._exchange(address, min(timeout_s, START_QUERY_S), SERVER_REQUEST)[1]
        except (CheckFailed, CheckInconclusive):
            return True

    def _exchange(self, address: tuple[str, int], timeout_s: float, request: str) -> tuple[str, bytes]:
        """Return the address as text, and the status line, which is empty if the server closes the connection."""
        from sundog.monitor.parts.check_errors import CheckFailed
        from sundog.monitor.parts.connection import CheckContext

        with CheckContext(timeout_s, self.shell.zone).to(*address) as connection:
            try:
                connection.send(f"{request} HTTP/1.0\r\nUser-Agent: sundog\r\n\r\n".encode())
                return connection.where, connection.line()
            except CheckFailed:
                return connection.where, b""

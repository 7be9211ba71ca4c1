"""Resource type mysql: a MySQL or MariaDB server, given by its data directory.

Sundog starts the server without mysqld_safe, which would restart it behind the cluster's back.
"""

import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import Annotated, Any, NamedTuple

from sundog.config.application_fields import (
    ApplicationPath,
    ApplicationTimeout,
    ApplicationUser,
    DataDirectory,
    ProgramDirectory,
    StartTimeoutKey,
    StopTimeoutKey,
    ZoneKey,
)
from sundog.config.fields import AbsPath
from sundog.config.monitor_fields import Port
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.resource.parts.application._configuration import MAX_FACTS, read_for_start
from sundog.resource.parts.application._mysql_wrappers import end_wrappers, find_ancestors
from sundog.resource.parts.application.facts import ServerFacts, ServerPath
from sundog.resource.parts.application.hooks import ApplicationHooks
from sundog.resource.parts.application.processes import ServerProcess, list_processes
from sundog.resource.parts.application.server import (
    START_QUERY_S,
    Application,
    Installation,
    ReplyKind,
    ServerReply,
    ServerSetup,
    StopStage,
)
from sundog.resource.parts.application.server_log import explain_from_output, quote_line
from sundog.system._untrusted import Listing

TITLE = "MySQL or MariaDB server"
DRILL_ROLE = "database"
RECOVERS_AT_START = True
EXAMPLE = "{type: mysql, data: /shop/mysql}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = USES_SURROUNDINGS = True

QUERY = (
    "select @@read_only, @@max_connections from information_schema.schemata limit 1; "
    "show status like 'Threads_connected'"
)
CANNOT_CONNECT = 2002
#: The files in which a server records the version of its data. MySQL 8.0 has none.
VERSION_FILES = ("mysql_upgrade_info", "mariadb_upgrade_info", "mysql_upgrade_history")
_IGNORED_FILE = re.compile(r"World-writable config file '(.*)' is ignored")
_REFUSED_OPTION = re.compile(r"\[ERROR\].*?(unknown (?:variable|option) '(?:--)?([^=']+)|Error while setting value .*)")
#: An invalid value only disables a plugin (sql_plugin.cc, test_plugin_options). The server cannot do without these.
_DISABLED_ENGINE = re.compile(r"Parsing options for plugin '(InnoDB|Aria|MyISAM)' failed")
_OPTION_PREFIX = re.compile("^(?:skip_|disable_|enable_)?(?:plugin_)?")
_LIST_NAMES = "show global variables; show plugins"
_INCLUDE = re.compile(r"(?m)^[ \t]*!include(?:dir)?[ \t]+(/.*\S)")
_WRAPPER = re.compile(r"(\S*sh )?\S*(mysqld_safe|mariadbd-safe)\b")
_SHUTDOWN = re.compile("Normal shutdown|Received SHUTDOWN")
_SEARCHED_LOG_BYTES = 32 * 1024
#: Prints those of the files, and of the option files in the directories, that exist and cannot be read.
_FIND_UNREADABLE = 'for p; do for f in "$p" "$p"/*.cnf; do [ ! -e "$f" ] || [ -r "$f" ] || echo "$f"; done; done'


class Params(NamedTuple):
    data: Annotated[DataDirectory, "the data directory"]
    zone: ZoneKey = None
    user: Annotated[ApplicationUser | None, "the user who runs the server", "the owner of `data`"] = None
    bin: Annotated[
        ProgramDirectory | None,
        "the directory of `mysqld` or `mariadbd`",
        "the installed version that matches `data`",
    ] = None
    config: Annotated[
        ApplicationPath | None, "the only option file", "my.cnf in `data`, or else the host's option files"
    ] = None
    socket: Annotated[
        AbsPath | None, "the server's Unix socket", "the one in `config`, or else its own in /var/run"
    ] = None
    port: Annotated[Port | None, "the server's port", "the port in `config`"] = None
    timeout: StartTimeoutKey = ApplicationTimeout("5m")
    stop_timeout: StopTimeoutKey = ApplicationTimeout("5m")

    def review_as(self, type_name: str) -> list[Any]:
        from sundog.resource.parts.application._identity import review_resource

        return review_resource(type_name, self)


def release_series(installation: Installation) -> tuple[str, tuple[int, ...]]:
    return installation.product, installation.numbers[:2]


class MySQLServer(Application):
    """Its settings are `options`, `socket` and `log`."""

    TYPE = "mysql"
    PRODUCT = msg("MySQL or MariaDB")
    PROGRAMS = ("mariadbd", "mysqld")
    DIRECTORIES = (
        "/opt/ooce/mariadb-*/bin",  # OmniOS
        "/usr/mysql/*/bin",  # Solaris
        "/usr/mariadb/*/bin",  # OpenIndiana
        "/usr/percona-server/*/bin",
        "/opt/local/sbin",  # pkgsrc
        "/usr/pkg/sbin",
        "/usr/sbin",  # Debian
        "/usr/libexec",  # Red Hat
        "/opt/mysql/mysql/bin",
        "/usr/local/mysql/bin",
    )
    SERVICES = ("*mysql*", "*mariadb*", "*percona*")
    PACKAGED_UNITS = dict.fromkeys(("mariadb.service", "mysql.service", "mysqld.service"), "/var/lib/mysql")
    SUBJECT_OPTION = "--datadir"
    STOP_STAGES = (StopStage("normal shutdown", "TERM", 1.0),)
    ERROR_LINE = r"\[ERROR\]|(?i:^error|fatal error)"
    REMEDIES = {
        r"Unable to lock|Can't lock aria control file": msg("another server has the data open: stop that server"),
        r"unknown (variable|option)": msg(
            "remove that option from the option file, or set bin to a version that has it"
        ),
        r"(?i)upgrade after a crash|unsupported redo log": (
            msg("start and stop the data once with the version that last ran it, by setting bin")
        ),
    }

    @property
    def subject(self) -> str:
        return str(self.params.data.identity)

    @property
    def title(self) -> str:
        return msg("the database server ({subject})", subject=self.subject)

    def parse_version(self, program: str, output: str) -> Installation | None:
        version = re.search(r"Ver (\d+\.\d+\.\d+)(-MariaDB)?", output)
        return Installation(program, "MariaDB" if version[2] else "MySQL", version[1]) if version else None

    def read_data_version(self) -> Installation:
        """Return the product and version that have written the data. Either is empty if the files do not show it."""
        text = self.shell.read(*(f"{self.subject}/{name}" for name in VERSION_FILES))
        versions = re.findall(r"(\d{1,2}\.\d+\.\d+)(-MariaDB)?", text)
        if versions:
            recorded = (Installation("", "MariaDB" if suffix else "MySQL", number) for number, suffix in versions)
            return max(recorded, key=lambda installation: installation.numbers)
        if self.shell.exists(f"{self.subject}/mysql.ibd"):
            return Installation("", "MySQL", "8.0")
        return Installation("", "MariaDB" if self.shell.exists(f"{self.subject}/aria_log_control") else "", "")

    def require_data(self) -> None:
        if not self.shell.exists(f"{self.subject}/mysql"):
            raise ConfigProblem(
                msg(
                    "{subject} is not a MySQL or MariaDB data directory: it has no directory mysql",
                    subject=self.subject,
                ),
                msg(
                    "check that its storage is mounted, or create the database with mariadb-install-db or "
                    "'mysqld --initialize'"
                ),
            )

    def choose_installation(self, installed: Sequence[Installation]) -> Installation:
        """Choose the data's own release series. A later one converts the data for good, so only `bin` selects it."""
        self.require_data()
        data = self.read_data_version()
        names = ", ".join(map(str, installed))
        if self.params.bin is not None:
            if data.product in ("", installed[0].product) and installed[0].numbers[:2] >= data.numbers[:2]:
                return installed[0]
            raise ConfigProblem(
                msg(
                    "{subject} was written by {data}, and bin has {names}", subject=self.subject, data=data, names=names
                ),
                msg("correct bin"),
            )
        fitting = [
            installation
            for installation in installed
            if data.product in ("", installation.product) and data.numbers[:2] in ((), installation.numbers[:2])
        ]
        if not fitting:
            raise ConfigProblem(
                msg(
                    "{subject} was written by {data}, but {where} there is only {names}",
                    subject=self.subject,
                    data=data,
                    where=self.shell.where,
                    names=names,
                ),
                msg("install {data}; to upgrade the data, set bin to the directory of the later version", data=data),
            )
        if len(set(map(release_series, fitting))) > 1:
            raise ConfigProblem(
                msg(
                    "{subject} does not show which version has written it, and there are {names}",
                    subject=self.subject,
                    names=names,
                ),
                msg("set bin to the directory of the right one"),
            )
        return fitting[0]

    def can_replace(self, standby: Installation, owner: Installation) -> bool:
        """Before 8.0.34, MySQL refuses data that a later patch release has opened."""
        refuses_downgrade = standby.product == "MySQL" and (8, 0) <= standby.numbers < (8, 0, 34)
        is_too_old = refuses_downgrade and standby.numbers < owner.numbers
        return release_series(standby) == release_series(owner) and not is_too_old

    def find_client(self, installation: Installation) -> str:
        names = ("mariadb", "mysql") if installation.product == "MariaDB" else ("mysql",)
        places = (installation.sibling(f"{directory}/{name}") for directory in ("../bin", ".") for name in names)
        return self.require_program(*map(posixpath.normpath, places))

    def select_processes(self, everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        """Include the mysqld_safe of a server that was started by hand, because it would undo a kill."""
        own = super().select_processes(everything)
        parents = {process.parent for process in own}
        return own + [process for process in everything if process.pid in parents and _is_wrapper(process)]

    def may_be_restarting(self, everything: Sequence[ServerProcess]) -> bool:
        return bool(self._list_idle_wrappers(everything))

    def _list_idle_wrappers(self, everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        """Return each mysqld_safe without a server. One that has hardly run may not be in its data directory yet."""
        wrappers = {process.pid: process for process in everything if _is_wrapper(process)}
        servers = [process for process in everything if process.name in self.PROGRAMS and process.cpu_s]
        busy = find_ancestors(servers, everything)
        return [top for top in wrappers.values() if top.parent not in wrappers and top.pid not in busy]

    def end_idle_supervisors(self, setup: ServerSetup | None) -> None:
        everything = list_processes(self.shell)
        wrappers = self._list_idle_wrappers(everything)
        if wrappers:
            end_wrappers(self, setup, wrappers, self.read_options)

    def find_main(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> list[ServerProcess]:
        """Use no pid file, because the server writes it only after its crash recovery."""
        return [process for process in running if process.name in self.PROGRAMS and not _is_wrapper(process)][:1]

    def locate_pid_file(self, setup: ServerSetup) -> str:
        return f"{self.user_directory}/mysqld.pid"

    def _choose_option_file(self) -> str | None:
        """Return the only option file of a start, or None if the server is to read those of the host."""
        own = f"{self.subject}/my.cnf"
        return self.params.config or (own if self.shell.exists(own) else None)

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        config = self._choose_option_file()
        options = [] if config is None else [f"--defaults-file={config}"]
        if config is not None:
            self._require_readable_includes(setup, config)
        configured = self.read_options(setup, options)
        socket = self.params.socket or configured.get("socket") or f"{self.user_directory}/mysql.sock"
        socket = posixpath.join(self.subject, socket)
        options += [f"--datadir={self.subject}", f"--socket={socket}", f"--pid-file={self.locate_pid_file(setup)}"]
        if self.params.port is not None:
            options.append(f"--port={self.params.port}")
        log = configured.get("log-error", "")
        if "log-error" in configured and not log:
            # The default name would follow that of the pid file.
            log = self.log_file
            options.append(f"--log-error={log}")
        if log and not posixpath.splitext(log)[1]:
            log += ".err"
        return {"options": options, "socket": socket, "log": log and posixpath.join(self.subject, log)}

    def read_options(self, setup: ServerSetup, options: Sequence[str]) -> dict[str, str]:
        is_valid, output = self.capture(setup, [setup.installation.program, *options, "--print-defaults"])
        self.shell.script(': >"$1"', self.scratch_file, user=setup.user)  # an option may be a password
        if not is_valid:
            raise explain_from_output(self, msg("{title} cannot read its option file", title=self.title), output)
        ignored = _IGNORED_FILE.search(output)
        if ignored:
            raise ConfigProblem(
                msg(
                    "{title} would ignore its option file {path}, because every user may write to it",
                    title=self.title,
                    path=ignored[1],
                ),
                self.shell.for_operator(f"chmod o-w {ignored[1]}"),
            )
        pairs = (
            option.partition("\n")[0].strip().partition("=")
            for option in re.split(r"\s--", output, maxsplit=MAX_FACTS)[1:]
        )
        return {name.replace("_", "-").removeprefix("loose-"): value for name, _, value in pairs}

    def run_configuration_test(self, setup: ServerSetup) -> None:
        """Let the program parse its options. It is not given the data, so it lacks the plugins installed there."""
        options = [*self.read_settings(setup)["options"], f"--datadir={self.user_directory}", "--skip-log-bin"]
        if setup.installation.product == "MariaDB":
            options += [f"--loose-aria-log-dir-path={self.user_directory}", "--help", "--verbose"]
        elif setup.installation.numbers >= (8, 0, 16):
            options.append("--validate-config")
        else:
            return
        result = self.shell.script('"$@" 2>&1 >/dev/null', setup.installation.program, *options, user=setup.user)
        failure = msg("{title} refuses its configuration", title=self.title)
        errors = _REFUSED_OPTION.findall(result.out)
        for text, name in errors:
            if name and self._lacks_option(setup, name):
                raise explain_from_output(self, failure, f"[ERROR] {text}'")
        invalid_values = [text for text, name in errors if not name]
        if invalid_values:
            # MariaDB also reports the value of a loose option, and goes on.
            has_aborted = not result.ok and len(invalid_values) == len(errors)
            error = explain_from_output(self, failure, invalid_values[-1])
            raise error if has_aborted or _DISABLED_ENGINE.search(result.out) else rate(error, NextStart.MAY_FAIL)

    def _lacks_option(self, setup: ServerSetup, option: str) -> bool:
        """Return whether the running server has no such variable or plugin. A failed login proves nothing."""
        name = _OPTION_PREFIX.sub("", option.replace("-", "_"))
        result = self.shell.run(Listing(self._build_query(setup, _LIST_NAMES)), setup.user)
        return result.ok and not re.search(rf"(?im)^{re.escape(name)}\s", result.out)

    def _build_query(self, setup: ServerSetup, query: str) -> list[str]:
        socket = setup.settings["socket"]
        login = ["--no-defaults", "--protocol=socket", f"--socket={socket}", f"--user={setup.user.name}"]
        return [setup.settings["client"], *login, "-NBe", query]

    def _require_readable_includes(self, setup: ServerSetup, config: str) -> None:
        """The server skips such a file without a word. Under mysqld_safe it has read its options as root."""
        included = _INCLUDE.findall(read_for_start(self.shell, setup.user, config))
        unreadable = self.shell.script(_FIND_UNREADABLE, *included, user=setup.user).out if included else ""
        if unreadable:
            raise ConfigProblem(
                msg(
                    "user {user} cannot read {path}, which {config} includes",
                    user=setup.user.name,
                    path=unreadable.splitlines()[0],
                    config=config,
                ),
                msg("correct the owner or mode of that file"),
            )

    def launch(self, setup: ServerSetup) -> int:
        if not setup.user.uid:
            raise ConfigProblem(
                msg("{title} would run as root", title=self.title),
                msg("chown -R mysql {subject}, and do not set user to root", subject=self.subject),
            )
        self.end_idle_supervisors(setup)
        socket = setup.settings["socket"]
        # The server would replace the socket of another instance without a word.
        if self.shell.exists(socket) and self.ask(setup, START_QUERY_S).kind is not ReplyKind.REFUSED:
            raise ConfigProblem(
                msg("another server listens at {socket}, the socket of {title}", socket=socket, title=self.title),
                msg("stop that server, or give this one its own socket and port"),
            )
        self.shell.create_volatile_directory(posixpath.dirname(socket), setup.user)
        stale = [socket, f"{socket}.lock", self.locate_pid_file(setup)]
        return self.run_in_background(setup, [setup.installation.program, *setup.settings["options"]], stale)

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        from sundog.resource.parts.application.survey.mysql import read_facts

        return read_facts(self, setup, lambda arguments: self.read_options(setup, arguments))

    def list_paths(self, setup: ServerSetup) -> Sequence[ServerPath]:
        """The next start may have another option file than the running server."""
        from sundog.resource.parts.application.survey.mysql import list_paths

        config = self._choose_option_file()
        arguments = [] if config is None else [f"--defaults-file={config}"]
        setup = setup._replace(settings={**setup.settings, "options": arguments})
        return list_paths(self, setup, self.read_options(setup, arguments))

    def ask(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        socket = setup.settings["socket"]
        result = self.shell.attempt(self._build_query(setup, QUERY), setup.user, timeout_s)
        if result.timed_out:
            return ServerReply(ReplyKind.SILENT, msg("no response"))
        if result.ok:
            return _parse_answer(result.out)
        message = quote_line(result.last_line)
        # A client that has asked for TLS reports the server's error inside one of its own.
        numbers = re.findall(r"ERROR (\d+)|: (\d{4}) - ", result.err)
        if not numbers:
            return ServerReply(
                ReplyKind.NOT_READY, msg("{client} fails: {output}", client=setup.settings["client"], output=message)
            )
        number = int("".join(numbers[-1]))
        if number != CANNOT_CONNECT:
            return _classify_error(number, message)
        if self.shell.exists(socket) or self._is_restarting(setup):
            return ServerReply(ReplyKind.REFUSED, msg("the server accepts no connection: {output}", output=message))
        return ServerReply(ReplyKind.BROKEN, msg("its socket {socket} does not exist", socket=socket))

    def _is_restarting(self, setup: ServerSetup) -> bool:
        """The server has no socket from the beginning of a shutdown until its successor is ready."""
        log = self.shell.read_end(setup.settings["log"] or self.log_file, _SEARCHED_LOG_BYTES)
        return _SHUTDOWN.search(log.rpartition("ready for connections")[2]) is not None


def _is_wrapper(process: ServerProcess) -> bool:
    return _WRAPPER.match(process.arguments) is not None


def _parse_answer(output: str) -> ServerReply:
    """Read the output of QUERY. An administrator gets one connection beyond the limit, and so sees no error."""
    reply = ServerReply(ReplyKind.ANSWERS, msg("read succeeded"))
    values = re.search(r"(\w+)\s+(\d+)\s+Threads_connected\s+(\d+)", output)
    if values is None:
        return reply
    read_only, limit, connected = values.groups()
    if int(connected) > int(limit):
        warning = msg("the database has no free connection for ordinary users")
        reply = reply._replace(warning=warning, unavailable="no-connection")
    return reply._replace(access=read_only)


def _classify_error(number: int, message: str) -> ServerReply:
    from sundog.monitor.mysql import CAUSES
    from sundog.monitor.parts.sql.client_errors import classify_client_error
    from sundog.monitor.parts.sql.database_check import SqlErrorKind

    unavailable = classify_client_error(f"({number})")
    if number in CAUSES[SqlErrorKind.FAILURE]:
        return ServerReply(ReplyKind.BROKEN, msg("database failure: {output}", output=message))
    if number in CAUSES[SqlErrorKind.PASSING]:
        return ServerReply(
            ReplyKind.NOT_READY, msg("the server reports {output}", output=message), unavailable=unavailable
        )
    return ServerReply(
        ReplyKind.ANSWERS,
        msg("the server responds"),
        msg("the health check cannot log in: {output}", output=message),
        unavailable,
    )


_hooks = ApplicationHooks(MySQLServer)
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

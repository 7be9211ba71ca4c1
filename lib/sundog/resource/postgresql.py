"""Resource type postgresql: a PostgreSQL server, given by its data directory."""

import posixpath
import re
from collections.abc import Collection, Mapping, Sequence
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
from sundog.config.monitor_fields import Port
from sundog.errors import ConfigProblem
from sundog.messages import join, msg
from sundog.platforms._ratings import FailsBecauseOf, rate
from sundog.resource.parts.application.facts import ServerFacts, ServerPath
from sundog.resource.parts.application.hooks import ApplicationHooks
from sundog.resource.parts.application.processes import ServerProcess, list_processes
from sundog.resource.parts.application.server import (
    Application,
    Installation,
    ReplyKind,
    ServerReply,
    ServerSetup,
    StopStage,
)
from sundog.resource.parts.application.server_log import explain_from_output, quote_line
from sundog.resource.parts.application.shell import SH
from sundog.system._untrusted import READ_STARTS, START_BYTES
from sundog.system.run import CommandResult

TITLE = "PostgreSQL server"
DRILL_ROLE = "database"
RECOVERS_AT_START = True
EXAMPLE = "{type: postgresql, data: /shop/pg}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = USES_SURROUNDINGS = True

QUERY = "select 1 from pg_class limit 1"
#: The exit statuses of pg_isready, which do not depend on the server's language.
ACCEPTING = 0
REJECTING = 1
#: Since version 10, this line of postmaster.pid has the server's state.
STATE_LINE = 7
READY_STATES = ("ready", "standby")
#: A start reads the state this many times, 20 ms apart, between two listings of the processes.
STATE_READS = 25
#: Takes the pid file and a number of reads. Prints the file after these, or as soon as the server is ready.
_WAIT_FOR_STATE = (
    f'read_start() {{ {READ_STARTS}; }}; left=$2; while [ $left -gt 0 ] && [ -f "$1" ]; do '
    f'text=$(read_start {START_BYTES} "$1"); for word in {" ".join(READY_STATES)}; do '
    "case $text in *[[:cntrl:]]$word*) left=1;; esac; done; "
    'left=$((left - 1)); [ $left = 0 ] || sleep 0.02; done; printf "%s\\n" "$text"'
)
#: The fourth field of pg_control (ControlFileData), and its values "shut down" and "shut down in recovery". The bytes
#: are read as they are, because illumos has od(1) only in a package for developers.
_READ_CONTROL_STATE = f"{{ {READ_STARTS}; }} | dd bs=4 skip=4 count=1 2>/dev/null"
_SHUT_DOWN_STATES = ("\x01", "\x02")
_MAX_LIBRARIES = 32
_LIST_ITEM = re.compile(r'(?:"[^"]*"|[^,])+')
_END_OF_VALUE = "sundog-end-of-value"
_START_PARAMETERS = ("data_directory", "unix_socket_directories", "port")
#: Takes the data's major version, the names of parameters as one argument, and the server's command line. Prints the
#: program's version and, if that fits, the parameters. The server prints only one parameter in a run, so the runs
#: overlap, and each line begins with its parameter's name.
_PRINT_PARAMETERS = (
    'major=$1; names=$2; program=$3; shift 3; version=$("$program" --version) || exit; printf "%s\\n" "$version"; '
    'case $version in *"(PostgreSQL) $major"*) ;; *) exit 0;; esac; for name in $names; do '
    f'{{ "$program" -C $name "$@" && echo {_END_OF_VALUE}; }} | '
    'while IFS= read -r line; do printf "%s\\n" "$name: $line"; done & done; wait'
)


class Params(NamedTuple):
    data: Annotated[DataDirectory, "the data directory"]
    zone: ZoneKey = None
    user: Annotated[ApplicationUser | None, "the user who runs the server", "the owner of `data`"] = None
    bin: Annotated[
        ProgramDirectory | None, "the directory of `postgres`", "the installed version that matches `data`"
    ] = None
    config: Annotated[ApplicationPath | None, "the configuration file", "postgresql.conf in `data`"] = None
    port: Annotated[Port | None, "the server's port", "the port in `config`"] = None
    timeout: StartTimeoutKey = ApplicationTimeout("5m")
    stop_timeout: StopTimeoutKey = ApplicationTimeout("5m")

    def review_as(self, type_name: str) -> list[Any]:
        from sundog.resource.parts.application._identity import review_resource

        return review_resource(type_name, self)


def major_version(installation: Installation) -> str:
    """Return the version as the file PG_VERSION has it: "15", or "9.6" before version 10."""
    return ".".join(map(str, installation.numbers[: 1 if installation.numbers[0] >= 10 else 2]))


def _split_list(value: str) -> list[str]:
    """Commas in double quotes separate nothing (varlena.c, SplitDirectoriesString)."""
    return [item.strip().strip('"') for item in _LIST_ITEM.findall(value) if item.strip()]


def _parse_state(pid_file_text: str) -> str:
    return "".join(pid_file_text.splitlines()[STATE_LINE:][:1]).strip()


def _select_postmaster(running: Sequence[ServerProcess], pid_file_text: str) -> list[ServerProcess]:
    """After a crash, a stale file may name a process that is now a child of the new postmaster."""
    pids = {process.pid for process in running}
    first_word = pid_file_text.split()[:1]
    return [process for process in running if [str(process.pid)] == first_word and process.parent not in pids]


class PostgreSQLServer(Application):
    """Its settings are `port`, `sockets` (the directories) and `host` (where the health check connects)."""

    TYPE = "postgresql"
    PRODUCT = "PostgreSQL"
    PROGRAMS = ("postgres", "postmaster")
    DIRECTORIES = (
        "/opt/ooce/pgsql-*/bin",  # OmniOS
        "/usr/postgres/*/bin",  # OpenIndiana
        "/opt/local/bin",  # pkgsrc
        "/usr/pkg/bin",
        "/usr/lib/postgresql/*/bin",  # Debian
        "/usr/pgsql-*/bin",
        "/usr/local/pgsql/bin",
        "/usr/bin",  # Red Hat
    )
    SERVICES = ("*postgres*", "*pgsql*")
    STOP_STAGES = (StopStage("fast shutdown", "INT", 0.8), StopStage("immediate shutdown", "QUIT", 1.0))
    # Clients that connect early cause FATAL messages too.
    ERROR_LINE = (
        r"(FATAL|PANIC):(?! +the database system is)|LOG: +(could not bind|unrecognized conf|invalid value|syntax)"
    )
    #: Any other error of the health check counts as a refused login.
    FAILURE_LINE = r"could not (open|read) (file|block|relation)|PANIC"
    REMEDIES = {
        r"lock file .* already exists": msg("another server uses its port: stop that server, or set port"),
        r"has (invalid permissions|group or world access)": msg("run 'chmod 700' on the data directory"),
        r"has wrong ownership": msg("remove the key user, or make that user the owner of the data directory"),
        r"could not locate (required|a valid) checkpoint record": (
            msg(
                "check that pg_wal is mounted; if the server crashed during a backup, and was not restored "
                "from one, remove backup_label"
            )
        ),
        r"pre-existing shared memory block": msg(
            "end the remaining processes of the old server; 'ipcs -mp' shows them"
        ),
    }

    @property
    def subject(self) -> str:
        return str(self.params.data.identity)

    @property
    def _pid_file(self) -> str:
        return f"{self.subject}/postmaster.pid"

    def is_run_by_unit(self, name: str, words: Collection[str]) -> bool:
        """Debian's unit names only the version and the cluster, as in postgresql@15-main.service."""
        cluster = re.fullmatch(r"postgresql@([\d.]+)-(.+)\.service", name)
        is_debians = cluster is not None and self.subject == f"/var/lib/postgresql/{cluster[1]}/{cluster[2]}"
        return is_debians or super().is_run_by_unit(name, words)

    def parse_version(self, program: str, output: str) -> Installation | None:
        version = re.search(r"\(PostgreSQL\) (\d+(?:\.\d+)*)", output)
        return Installation(program, self.PRODUCT, version[1]) if version else None

    def read_data_version(self) -> str:
        major = self.shell.read(f"{self.subject}/PG_VERSION").strip()
        if not re.fullmatch(r"[0-9]{1,2}(\.[0-9])?", major):
            raise ConfigProblem(
                msg("{subject} is not a PostgreSQL data directory: it has no valid PG_VERSION", subject=self.subject),
                msg("check that its storage is mounted, or create the database with initdb"),
            )
        return major

    def require_data(self) -> None:
        self.read_data_version()

    def choose_installation(self, installed: Sequence[Installation]) -> Installation:
        major = self.read_data_version()
        for installation in installed:
            if major_version(installation) == major:
                return installation
        raise ConfigProblem(
            msg(
                "{subject} needs PostgreSQL {major}, but {where} there is only {installed}",
                subject=self.subject,
                major=major,
                where=self.shell.where,
                installed=", ".join(map(str, installed)),
            ),
            msg("install PostgreSQL {major}, or set bin to its directory", major=major),
        )

    def can_replace(self, standby: Installation, owner: Installation) -> bool:
        return major_version(standby) == major_version(owner)

    def find_client(self, installation: Installation) -> str:
        return self.require_program(installation.sibling("psql"))

    def may_be_restarting(self, everything: Sequence[ServerProcess]) -> bool:
        return any(process.name == "pg_ctl" for process in everything)

    def find_main(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> list[ServerProcess]:
        return _select_postmaster(running, self.shell.read(self._pid_file))

    def locate_pid_file(self, setup: ServerSetup) -> str:
        return self._pid_file

    def _options(self) -> list[str]:
        options = ["-D", self.subject]
        if self.params.config is not None:
            options += ["-c", f"config_file={self.params.config}", "-c", f"data_directory={self.subject}"]
        return options if self.params.port is None else [*options, "-p", self.params.port]

    def _parameters_command(self, program: str, *names: str) -> list[str]:
        arguments = [self.read_data_version(), " ".join(names), program, *self._options()]
        return [SH, "-c", _PRINT_PARAMETERS, "sh", *arguments]

    def _parse_parameters(self, result: CommandResult, *names: str) -> list[str]:
        """Return the value of each parameter, as the server reads it from its configuration."""
        outputs = [re.findall(rf"(?m)^{name}: (.*)$", result.out) for name in names]
        if not result.ok or any(lines[-1:] != [_END_OF_VALUE] for lines in outputs):
            problem = msg("{title} cannot read its configuration", title=self.title)
            raise explain_from_output(self, problem, result.err or result.out)
        return ["".join(lines[-2:-1]) for lines in outputs]

    def _read_listen_addresses(self, setup: ServerSetup) -> list[str]:
        result = self.shell.run(self._parameters_command(setup.installation.program, "listen_addresses"), setup.user)
        return _split_list(self._parse_parameters(result, "listen_addresses")[0])

    def discovery_command(self, program: str) -> list[str]:
        return self._parameters_command(program, *_START_PARAMETERS)

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        result = self.shell.run(self.discovery_command(setup.installation.program), setup.user)
        return self.discover_settings(setup, result)

    def discover_settings(self, setup: ServerSetup, result: CommandResult) -> Mapping[str, Any]:
        if not setup.user.uid:
            raise ConfigProblem(
                msg("{title} would run as root, which PostgreSQL refuses", title=self.title),
                msg("chown -R postgres {subject}, and do not set user to root", subject=self.subject),
            )
        data, directories, port = self._parse_parameters(result, *_START_PARAMETERS)
        self._require_own_data(data)
        sockets = [
            posixpath.normpath(posixpath.join(self.subject, directory))
            for directory in _split_list(directories)
            if not directory.startswith("@")
        ]
        host = (sockets or self._read_listen_addresses(setup) or ["*"])[0]
        return {
            "port": port,
            "sockets": sockets,
            "host": "localhost" if host in ("*", "0.0.0.0", "::") else host,
        }

    def run_configuration_test(self, setup: ServerSetup) -> None:
        """Only the running server can test pg_hba.conf, and only if the check may log in."""
        self.read_settings(setup)
        query = (
            "select 'line=' || min(line_number) || ' ' || current_setting('hba_file') "
            "from pg_hba_file_rules where type is null"
        )
        target = ["-h", setup.settings["host"], "-p", setup.settings["port"], "-d", "postgres"]
        output = self.shell.run([setup.settings["client"], "-XwAtc", query, *target], setup.user).out
        if invalid := re.search(r"(?m)^line=([0-9]{1,9}) (.*)$", output):
            error = ConfigProblem(
                msg("{title} refuses line {line} of pg_hba.conf", title=self.title, line=invalid[1]),
                msg("correct the server's configuration"),
            )
            raise rate(error, FailsBecauseOf(invalid[2]))
        self._require_preloaded_libraries(setup, target)

    def _require_preloaded_libraries(self, setup: ServerSetup, target: Sequence[str]) -> None:
        """A reload accepts any name. Only the libraries in the server's own directory are looked for."""
        names = ("shared_preload_libraries", "dynamic_library_path")
        result = self.shell.run(self._parameters_command(setup.installation.program, *names), setup.user)
        libraries, search_path = self._parse_parameters(result, *names)
        if any(not name or "," in name for name in _split_list(libraries)):
            raise ConfigProblem(
                msg("{title} would take a quoted list in shared_preload_libraries for one name", title=self.title),
                msg("give ALTER SYSTEM each library as a value of its own, or RESET the parameter"),
            )
        if not libraries or search_path != "$libdir":
            return
        query = "select 'directory=' || setting from pg_config where name = 'PKGLIBDIR'"
        output = self.shell.run([setup.settings["client"], "-XwAtc", query, *target], setup.user).out
        directory = re.search(r"(?m)^directory=(/.*)$", output)
        if directory is None:
            return
        for name in _split_list(libraries)[:_MAX_LIBRARIES]:
            file = name.removeprefix("$libdir/")
            path = f"{directory[1]}/{file}"
            if re.fullmatch(r"[\w.-]{1,100}", file) and not (
                self.shell.exists(f"{path}.so") or self.shell.exists(path)
            ):
                error = ConfigProblem(
                    msg("{title} preloads the library {name}, which is not installed", title=self.title, name=file),
                    msg("install it on every node, or correct shared_preload_libraries"),
                )
                raise rate(error, FailsBecauseOf(path))

    def require_data_mode(self, setup: ServerSetup) -> None:
        """Since version 11, the group may read the directory."""
        bits = ["001", "002", "004", "020", *(["010", "040"] if setup.installation.numbers[0] < 11 else [])]
        tests = " -o ".join(f"-perm -{bit}" for bit in bits)
        if self.shell.script(f'find -H "$1" -prune "(" {tests} ")"', self.subject).out:
            raise ConfigProblem(
                msg("{title} refuses a data directory that is open to other users", title=self.title),
                self.shell.for_operator(f"chmod 700 {self.subject}"),
            )

    def _require_own_data(self, directory: str) -> None:
        """A copied postgresql.conf may lead to another database, whose processes this resource would never find."""
        if not self.shell.script('[ "$1" -ef "$2" ]', directory, self.subject).ok:
            raise ConfigProblem(
                msg(
                    "the configuration in {subject} sets data_directory to {directory}",
                    subject=self.subject,
                    directory=directory,
                ),
                msg("remove data_directory from postgresql.conf, or set data to that directory and config to the file"),
            )

    def launch(self, setup: ServerSetup) -> int:
        """PostgreSQL respects a lock file whose pid belongs to any process of its user, as is likely after a boot."""
        stale = [self._pid_file]
        for directory in setup.settings["sockets"]:
            self.shell.create_volatile_directory(directory, setup.user)
            lock = f"{directory}/.s.PGSQL.{setup.settings['port']}.lock"
            if self._is_stale_lock(lock):
                stale.append(lock)
        return self.run_in_background(setup, [setup.installation.program, *self._options()], stale)

    def _is_stale_lock(self, path: str) -> bool:
        """Return whether a socket's lock file exists, and does not belong to another server that is running."""
        lines = self.shell.read(path).splitlines()
        if not lines[1:] or lines[1] == self.subject:
            return self.shell.exists(path)
        return not any(
            str(process.pid) == lines[0] and process.name.startswith("post") for process in list_processes(self.shell)
        )

    def finish_start(self, setup: ServerSetup, running: Sequence[ServerProcess]) -> ServerSetup | None:
        """Read the state instead of connecting. Each refused connection is logged, and would look like progress.

        The processes need no new listing after the wait: a postmaster that has just changed its state is running.
        """
        if setup.installation.numbers[0] < 10:
            return super().finish_start(setup, running)
        if not running:
            return None
        text = self.shell.script(_WAIT_FOR_STATE, self._pid_file, str(STATE_READS)).out
        return setup if _parse_state(text) in READY_STATES and _select_postmaster(running, text) else None

    def is_data_closed(self) -> bool:
        state = self.shell.script(_READ_CONTROL_STATE, str(START_BYTES), f"{self.subject}/global/pg_control").out
        return state.strip("\0") in _SHUT_DOWN_STATES  # in either byte order

    def list_logs(self, setup: ServerSetup) -> list[str]:
        current = re.findall(r"(?m)^stderr (.+)$", self.shell.read(f"{self.subject}/current_logfiles"))
        return [posixpath.join(self.subject, path) for path in current[:1] if path.isprintable()]

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        from sundog.resource.parts.application.survey.postgresql import read_facts

        return read_facts(self, setup)

    def list_paths(self, setup: ServerSetup) -> Sequence[ServerPath]:
        from sundog.resource.parts.application.survey.postgresql import PostgreSQLSettings, list_paths

        return list_paths(self, setup, PostgreSQLSettings(self, setup.user))

    def ask(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        from sundog.monitor.parts.sql.client_errors import POSTGRESQL_IS_FULL, classify_client_error
        from sundog.resource.parts.application.survey.postgresql import ACCESS_COLUMNS

        host = setup.settings["host"]
        unresolved = None
        if not host.startswith("/") and host != "localhost":
            from sundog.monitor.parts.name_lookup import (
                LOOKUP_FRACTION,
                NOT_RESOLVED,
                SHELL_LOOKUP,
                ResolverSilent,
                is_name,
            )

            if is_name(host):  # psql would not tell a hung resolver from a hung server
                # The first line of output shows that it is not the zone that hangs.
                script = f'{SHELL_LOOKUP}; echo started; lookup "$1"'
                lookup = self.shell.attempt(["/bin/sh", "-c", script, "sh", host], None, LOOKUP_FRACTION * timeout_s)
                if lookup.out and (lookup.timed_out or lookup.rc == NOT_RESOLVED):
                    error = ResolverSilent(host)
                    unresolved = ServerReply(ReplyKind.NOT_READY, error.what, str(error))
                    if lookup.timed_out:
                        return unresolved
                timeout_s = max(timeout_s - lookup.took_s, 1)
        target = ["-h", host, "-p", setup.settings["port"], "-d", "postgres"]
        statement = f"select {ACCESS_COLUMNS}, {POSTGRESQL_IS_FULL} from ({QUERY}) catalogue"
        query = self.shell.attempt([setup.settings["client"], "-XwAtc", statement, *target], setup.user, timeout_s)
        if query.ok:
            access, _, is_full = "".join(query.out.split()[-1:]).rpartition("|")
            reply = ServerReply(ReplyKind.ANSWERS, msg("read succeeded"), access=access)
            if is_full == "t":
                warning = msg("the database has no free connection for ordinary users")
                return reply._replace(warning=warning, unavailable="no-connection")
            return reply
        if unresolved is not None:
            return unresolved
        ping_command = [setup.installation.sibling("pg_isready"), "-t", "0", *target]
        ping = (
            query if query.timed_out else self.shell.attempt(ping_command, setup.user, max(timeout_s - query.took_s, 1))
        )
        if ping.timed_out:
            return ServerReply(ReplyKind.SILENT, msg("no response"))
        first_line = "".join(query.err.strip().splitlines()[:1])
        message = quote_line(first_line.partition(" failed: ")[2] or first_line)
        if ping.rc == ACCEPTING and re.search(self.FAILURE_LINE, query.err):
            return ServerReply(ReplyKind.BROKEN, msg("database failure: {output}", output=message))
        if ping.rc == ACCEPTING:
            warning = msg("the health check cannot log in: {output}", output=message)
            if host.startswith("/") and re.search("pg_hba|password|authentication", first_line):
                remedy = msg(
                    "put the line 'local postgres {user} peer' first in pg_hba.conf, and reload the server",
                    user=setup.user.name,
                )
                warning = join("; ", [warning, remedy])
            # Clients have databases of their own.
            unavailable = None if 'database "postgres"' in first_line else classify_client_error(first_line)
            return ServerReply(ReplyKind.ANSWERS, msg("the server responds"), warning, unavailable)
        if ping.rc == REJECTING:
            return self._explain_rejection(message)
        socket = f"{host}/.s.PGSQL.{setup.settings['port']}"
        if host.startswith("/") and not self.shell.exists(socket):
            return ServerReply(ReplyKind.BROKEN, msg("its socket {socket} has been removed", socket=socket))
        return ServerReply(ReplyKind.REFUSED, msg("the server accepts no connection: {output}", output=message))

    def _explain_rejection(self, message: str) -> ServerReply:
        state = _parse_state(self.shell.read(self._pid_file))
        if state == "standby":
            # The survey tells an intended standby from a restore.
            text = msg("the server replays its log, and serves no clients (hot_standby is off)")
            return ServerReply(ReplyKind.ANSWERS, text, access=state)
        # A shutdown that someone else has requested may wait for ever for its clients, and serves no new one.
        return ServerReply(
            ReplyKind.REFUSED if state == "stopping" else ReplyKind.NOT_READY,
            msg("the server reports {output}", output=message),
            unavailable=None if state == "stopping" else "not-ready",
        )


_hooks = ApplicationHooks(PostgreSQLServer)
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

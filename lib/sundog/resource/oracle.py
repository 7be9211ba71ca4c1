"""Resource type oracle: an Oracle Database instance, a listener, or both.

All statements go through `sqlplus / as sysdba`. That needs no password, and is admitted even while Resource Manager
holds other sessions back. Results are recognised by markers and ORA numbers, which do not depend on the language.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Annotated, Any, NamedTuple

from sundog.config.application_fields import (
    ApplicationPath,
    ApplicationTimeout,
    ApplicationUser,
    ApplicationValue,
    StartTimeoutKey,
    StopTimeoutKey,
    ZoneKey,
)
from sundog.config.fields import LETTERS, Boolean, strangers
from sundog.errors import ConfigProblem
from sundog.kinds import Problem
from sundog.messages import join, msg
from sundog.resource.parts.application.facts import ServerFacts
from sundog.resource.parts.application.hooks import ApplicationHooks
from sundog.resource.parts.application.processes import ServerProcess, list_processes, select_in_directory, send_signal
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
from sundog.system.run import CommandResult

TITLE = "Oracle instance and listener"
DRILL_ROLE = "database"
RECOVERS_AT_START = True
EXAMPLE = "{type: oracle, home: /u01/app/oracle/product/19c, sid: SHOP, listener: LISTENER}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = USES_SURROUNDINGS = True

STATE_QUERY = "select 'STATE=' || status || ',' || database_role from v$instance, v$database;"
#: SYSDBA does not get ORA-00257. Commits wait once the archiver has failed and a log switch needs it.
ARCHIVER_QUERY = "select 'ARCHIVER=' || archiver || ',' || log_switch_wait from v$instance;"
BACKUP_QUERY = "select 'BACKUP=' || count(*) from v$backup where status = 'ACTIVE';"
#: ps(1) of illumos shows only this much of a command line.
SHOWN_ARGUMENTS = 79
LISTENER_STOP_S = 20.0
#: Passes each argument after the program to it as one line of input.
_FEED_SQLPLUS = """program=$1; shift; printf '%s\\n' "$@" | "$program" -S -L '/ as sysdba'"""
#: ORA-32004 only warns of an obsolete parameter.
_ORA_ERROR = re.compile(r"ORA-(?!32004)(\d{5}).*")
#: A start leaves every standby mounted. These kinds do their work only when they are open.
_ROLES_WITH_CLIENTS = ("LOGICAL STANDBY", "SNAPSHOT STANDBY")
NOTHING_TO_RUN = Problem(msg("the oracle resource has neither sid nor listener"), msg("set one of them, or both"))


class OracleHome(ApplicationPath):
    example = "/u01/app/oracle/product/19c"
    is_incomplete = True


class NetworkDirectory(ApplicationPath):
    example = "/shop/network/admin"


class OracleName(ApplicationValue):
    kind = msg("the name of an instance or listener")
    example = "SHOP"

    @classmethod
    def objection(cls, text: str) -> str:
        if text[:1] not in LETTERS:
            return msg("it does not begin with a letter")
        return strangers(text, "_") or (msg("it is longer than 30 characters") if len(text) > 30 else "")


class InstanceName(OracleName):
    unique_in_zone = msg("instance name")


class ListenerName(OracleName):
    example = "LISTENER"
    unique_in_zone = msg("listener name")

    @property
    def identity(self) -> str:
        return self.upper()


class Params(NamedTuple):
    home: Annotated[OracleHome, "ORACLE_HOME"]
    sid: Annotated[InstanceName | None, "ORACLE_SID of the instance", "no instance"] = None
    listener: Annotated[ListenerName | None, "the name of the listener in listener.ora", "no listener"] = None
    zone: ZoneKey = None
    user: Annotated[ApplicationUser | None, "the user who runs them", "the owner of bin/oracle in `home`"] = None
    tns_admin: Annotated[
        NetworkDirectory | None, "TNS_ADMIN, the directory of listener.ora and sqlnet.ora", "Oracle's default"
    ] = None
    end_backup: Annotated[Boolean | None, "end a hot backup that a crash has interrupted", "`false`"] = None
    timeout: StartTimeoutKey = ApplicationTimeout("10m")
    stop_timeout: StopTimeoutKey = ApplicationTimeout("10m")

    def review_as(self, type_name: str) -> list[Any]:
        from sundog.resource.parts.application._identity import review_resource

        return review_resource(type_name, self)

    def defaults(self) -> Mapping[str, str]:
        return {"end_backup": "false"}


class OracleServer(Application):
    TYPE = "oracle"
    PRODUCT = "Oracle"
    PROGRAMS = ("sqlplus",)
    STOP_STAGES = (
        StopStage("shutdown immediate", "immediate", 0.7),
        StopStage("shutdown abort", "abort", 1.0),
    )
    ERROR_LINE = r"ORA-(?!32004)\d{5}|(TNS|SP2|LRM)-\d+"
    REMEDIES = {
        r"ORA-10873|ORA-01113": (
            msg(
                "if the database crashed during a hot backup, set end_backup: true; if files were restored, "
                "recover them"
            )
        ),
        r"ORA-01078|LRM-00109": msg("correct sid, or put its parameter file into dbs below home on every node"),
        r"ORA-01031|ORA-01017": msg(
            "add the user to the dba group, and allow operating system authentication in sqlnet.ora"
        ),
        r"ORA-27102|ORA-27125": msg("raise project.max-shm-memory of the user's project, or reduce the SGA"),
        r"ORA-09925": msg("create the directory audit_file_dest on every node"),
        r"ORA-00205|ORA-01157": msg("add the storage that has this file to the group"),
        r"ORA-01102": msg("another instance has mounted the database: stop that instance"),
        r"TNS-12542|TNS-01106": msg(
            "another listener uses its address: give each its own port or address in listener.ora"
        ),
        r"TNS-12545": msg("correct the host in listener.ora, or add its floating-ip resource to this resource's needs"),
        r"TNS-01151": msg("correct listener or tns_admin, or define that name in listener.ora on every node"),
    }

    @property
    def subject(self) -> str:
        return " and ".join(self._parts)

    @property
    def shown_subject(self) -> str:
        parts = []
        if self.params.sid is not None:
            parts.append(msg("instance {sid}", sid=self.params.sid))
        if self.params.listener is not None:
            parts.append(msg("listener {listener}", listener=self.params.listener))
        return join(msg(" and "), parts)

    @property
    def _parts(self) -> list[str]:
        names = {"instance": self.params.sid, "listener": self.params.listener}
        return [f"{part} {name}" for part, name in names.items() if name is not None]

    @property
    def _home(self) -> str:
        return str(self.params.home.identity)

    @property
    def owned_path(self) -> str:
        return f"{self._home}/bin/oracle"

    @property
    def working_directory(self) -> str:
        return "/"

    @property
    def program_directory(self) -> str:
        return f"{self._home}/bin"

    # ---- programs

    def _with_environment(self, *argv: str) -> list[str]:
        """Return a command with Oracle's variables. Those of a login profile could lead to another database."""
        variables = [
            f"ORACLE_HOME={self._home}",
            f"LD_LIBRARY_PATH={self._home}/lib",
            f"ORACLE_SID={self.params.sid or ''}",
        ]
        if self.params.tns_admin is not None:
            variables.append(f"TNS_ADMIN={self.params.tns_admin}")
        return [SH, "-c", 'unset TWO_TASK ORACLE_PATH SQLPATH; exec env "$@"', "sh", *variables, *argv]

    def _sqlplus(self, *statements: str) -> list[str]:
        lines = ("set heading off feedback off pagesize 0", *statements, "exit")
        return self._with_environment(SH, "-c", _FEED_SQLPLUS, "sh", f"{self._home}/bin/sqlplus", *lines)

    def _lsnrctl(self, setup: ServerSetup, command: str, timeout_s: float) -> CommandResult:
        argv = self._with_environment(f"{self._home}/bin/lsnrctl", command, self.params.listener)
        return self.shell.attempt(argv, setup.user, timeout_s)

    def version_command(self, program: str) -> list[str]:
        return self._with_environment(program, "-V")

    def parse_version(self, program: str, output: str) -> Installation | None:
        """Since 18c, a second line has the release update."""
        versions = re.findall(r"\d+(?:\.\d+){4}", output)
        return Installation(program, self.PRODUCT, versions[-1]) if versions else None

    def can_replace(self, standby: Installation, owner: Installation) -> bool:
        """A release update changes the data dictionary too, so the versions must be equal."""
        return standby.numbers[:4] == owner.numbers[:4]

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        if not self._parts:
            raise ConfigProblem(*NOTHING_TO_RUN)
        return {}

    # ---- processes

    def _is_of_instance(self, process: ServerProcess, role: str = r"\w{4}") -> bool:
        """Recognise a background process with this role, or with any role a process that serves a client too."""
        name = "".join(process.arguments.split()[:1])
        sid = self.params.sid
        # Oracle Database Free has the prefix db, and the Express Edition has xe.
        is_background = sid is not None and re.fullmatch(f"(ora|db|xe)_{role}_{sid}", name) is not None
        return is_background or (sid is not None and role != "pmon" and name == f"oracle{sid}")

    def _is_listener(self, process: ServerProcess) -> bool:
        expected = f"{self._home}/bin/tnslsnr {self.params.listener} ".lower()[:SHOWN_ARGUMENTS]
        return self.params.listener is not None and f"{process.arguments} ".lower().startswith(expected)

    def select_processes(self, everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        """The root directory excludes an instance of the same name in another zone."""
        named = [process for process in everything if self._is_of_instance(process) or self._is_listener(process)]
        return select_in_directory(self.shell, named, "root", "/")

    def find_main(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> list[ServerProcess]:
        pmon = [process for process in running if self._is_of_instance(process, "pmon")]
        main = pmon[:1] + list(filter(self._is_listener, running))[:1]
        return main if len(main) == len(self._parts) else []

    def is_orphaned(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> bool:
        """An instance that has only lost its listener needs its full time to shut down."""
        return not any(self._is_of_instance(process, "pmon") or self._is_listener(process) for process in running)

    # ---- start

    def launch(self, setup: ServerSetup) -> int:
        """Start the listener first, so that the instance registers with it at once."""
        timeout_s = self.params.timeout.seconds * self.shell.host.stretch
        if self.params.listener is not None:
            result = self._lsnrctl(setup, "start", timeout_s)
            if not result.ok:
                raise explain_from_output(self, msg("{title} cannot start the listener", title=self.title), result.said)
        if self.params.sid is None:
            return 0
        # FORCE removes the shared memory of a crashed instance, which would cause ORA-01081.
        result = self.shell.attempt(
            self._sqlplus("startup force mount", STATE_QUERY, BACKUP_QUERY), setup.user, timeout_s
        )
        state = re.search(r"STATE=MOUNTED,(.*)", result.out)
        if state is None:
            problem = (
                msg(
                    "{title} has not mounted the database within {timeout_s:g} s", title=self.title, timeout_s=timeout_s
                )
                if result.timed_out
                else msg("{title} cannot mount the database", title=self.title)
            )
            raise explain_from_output(self, problem, result.said, msg("its alert log"))
        if state[1].strip() != "PRIMARY":
            return 0  # opening a Data Guard standby needs a licence of its own
        ends_backup = self.params.end_backup == "true" and re.search(r"BACKUP=[1-9]", result.out)
        statements = ["alter database end backup;"] if ends_backup else []
        # Crash recovery happens during the open, and may take hours.
        return self.run_in_background(setup, self._sqlplus(*statements, "alter database open;"))

    def has_start_ended(self, running: Sequence[ServerProcess], launched: int) -> bool:
        return all(process.pid != launched for process in running) if launched else not self.find_main(running, None)

    # ---- health check

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        from sundog.resource.parts.application.survey.oracle import STATEMENTS, parse_facts

        instance = self.shell.run(self._sqlplus(*STATEMENTS), setup.user).out if self.params.sid else ""
        listener = self._lsnrctl(setup, "status", self.shell.timeout_s).out if self.params.listener else ""
        return parse_facts(self, instance, listener)

    def ask(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        reply = ServerReply(ReplyKind.ANSWERS, msg("the listener responds"))
        if self.params.listener is not None:
            result = self._lsnrctl(setup, "status", timeout_s)
            if result.timed_out:
                return ServerReply(ReplyKind.SILENT, msg("no response"))
            if not result.ok:
                error = re.search(r"TNS-\d+.*", result.said)
                return ServerReply(
                    ReplyKind.REFUSED,
                    msg("lsnrctl reports {output}", output=quote_line(error[0] if error else result.last_line)),
                )
            timeout_s = max(timeout_s - result.took_s, 1.0)
        return reply if self.params.sid is None else self._ask_instance(setup, timeout_s)

    def _ask_instance(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        from sundog.monitor.oracle import CAUSES
        from sundog.monitor.parts.sql.client_errors import classify_client_error
        from sundog.monitor.parts.sql.database_check import SqlErrorKind

        result = self.shell.attempt(self._sqlplus(STATE_QUERY, ARCHIVER_QUERY), setup.user, timeout_s)
        if result.timed_out:
            return ServerReply(ReplyKind.SILENT, msg("no response"))
        state = re.search(r"(?m)^STATE=([A-Z ]+),([A-Z ]*[A-Z])", result.out)
        if state is not None:
            is_ready = state[1] == "OPEN" or state[2] != "PRIMARY"
            text = msg("the database is {state}, in the role {role}", state=state[1].lower(), role=state[2].lower())
            if not is_ready:
                return ServerReply(ReplyKind.NOT_READY, text, unavailable="not-ready")
            if state[1] != "OPEN" and state[2] in _ROLES_WITH_CLIENTS:
                return ServerReply(ReplyKind.ANSWERS, text, unavailable="not-ready")
            if re.search(r"(?m)^ARCHIVER=FAILED,ARCHIVE LOG", result.out):
                warning = msg(
                    "{title} completes no commit, because its archiver is stuck; free space for the archived logs",
                    title=self.title,
                )
                return ServerReply(ReplyKind.ANSWERS, text, warning, "no-commit")
            return ServerReply(ReplyKind.ANSWERS, text)
        error = _ORA_ERROR.search(result.said)
        number = int(error[1]) if error else 0
        reported = error[0] if error else result.last_line
        message = quote_line(reported)
        if number in CAUSES[SqlErrorKind.FAILURE]:
            return ServerReply(ReplyKind.BROKEN, msg("database failure: {output}", output=message))
        if number in CAUSES[SqlErrorKind.FULL]:
            return ServerReply(
                ReplyKind.ANSWERS,
                msg("the instance responds"),
                msg("the health check cannot log in: {output}", output=message),
                classify_client_error(reported),
            )
        return ServerReply(
            ReplyKind.NOT_READY,
            msg("sqlplus reports {output}", output=message),
            unavailable=classify_client_error(reported),
        )

    # ---- stop

    def request_stop(
        self, stage: StopStage, running: Sequence[ServerProcess], setup: ServerSetup | None, timeout_s: float
    ) -> bool:
        """Stop the listener first, so that no new client delays the shutdown."""
        from sundog.resource.parts.application._identity import require_safe_programs

        if setup is None:
            from sundog.resource.parts.application.discovery import discover_setup

            setup = discover_setup(self)
        require_safe_programs(self, setup.user, [setup.installation.program])
        if any(map(self._is_listener, running)):
            result = self._lsnrctl(setup, "stop", min(LISTENER_STOP_S, timeout_s / 2))
            timeout_s -= result.took_s
            if not result.ok:
                send_signal(
                    self.shell,
                    "KILL",
                    list(filter(self._is_listener, self.select_processes(list_processes(self.shell)))),
                )
        if not any(map(self._is_of_instance, running)):
            return True
        result = self.shell.attempt(self._sqlplus(f"shutdown {stage.request}"), setup.user, max(timeout_s, 1.0))
        # A database that was not open or not mounted reports that, and shuts down all the same.
        return result.ok and set(_ORA_ERROR.findall(result.said)) <= {"01109", "01507"}


def check_static_prerequisites(params: Params, files: Mapping[str, str]) -> list[Problem]:
    return [NOTHING_TO_RUN] if params.sid is None and params.listener is None else []


_hooks = ApplicationHooks(OracleServer)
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

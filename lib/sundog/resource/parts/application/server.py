"""The base class in which an application type states the facts about its server."""

import posixpath
import re
import zlib
from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from enum import Enum, auto
from typing import Any, ClassVar, NamedTuple

from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.resource.parts.application import processes
from sundog.resource.parts.application._configuration import read_for_start
from sundog.resource.parts.application.facts import ServerFacts, ServerPath
from sundog.resource.parts.application.processes import ServerProcess
from sundog.resource.parts.application.shell import SH, ServerAccount, ServerShell
from sundog.system._untrusted import REMOVE_FILE
from sundog.system.run import CommandResult
from sundog.unavailability import UnavailableCode

RUN_DIRECTORY = "/var/run"
LOG_DIRECTORY = "/var/log"
#: The timeout of each question to a server that is starting.
START_QUERY_S = 5.0
#: The files are gone when this script returns, so a start never reads the pid file of a crashed server.
_RUN_IN_BACKGROUND = (
    'cd "$1" || exit; log=$2; shift 2; until [ "$1" = -- ]; do rm -f "$1" || exit; shift; done; shift; '
    '"$@" >>"$log" 2>&1 </dev/null & echo $! '
)


class Installation(NamedTuple):
    """An installed server program."""

    program: str
    product: str
    version: str

    @property
    def numbers(self) -> tuple[int, ...]:
        return tuple(int(number) for number in re.findall(r"\d+", self.version))

    def sibling(self, name: str) -> str:
        return posixpath.join(posixpath.dirname(self.program), name)

    def __str__(self) -> str:
        return f"{self.product} {self.version}".strip()


class ServerSetup(NamedTuple):
    """What a start has found out about a server. It is saved, so that health checks need not repeat the search."""

    user: ServerAccount
    installation: Installation
    settings: Mapping[str, Any] = {}  # the type's own values, which JSON can store


class ReplyKind(Enum):
    ANSWERS = auto()  # also with a refusal, such as "too many connections"
    NOT_READY = auto()  # it is starting, recovering or overloaded, and a restart would not help
    SILENT = auto()  # no reply in time
    REFUSED = auto()  # the socket accepts no connection, as when its queue is full
    BROKEN = auto()


class ServerReply(NamedTuple):
    kind: ReplyKind
    text: str
    warning: str = ""
    unavailable: UnavailableCode | None = None  # set if clients cannot work; `warning` or `text` says why
    access: str = ""  # the settings that may restrict clients; a change makes the survey due


class StopStage(NamedTuple):
    """One way to stop a server. It is given up when the fraction `until` of `stop_timeout` has passed."""

    name: str
    request: str  # a signal's name, unless the type overrides `request_stop`
    until: float


class Application(ABC):
    """One server, as the parameters of a resource describe it. Methods may raise SundogError."""

    TYPE: ClassVar[str]
    PRODUCT: ClassVar[str]
    #: The names of the server program, and shell patterns for the directories in which packages install it.
    PROGRAMS: ClassVar[tuple[str, ...]]
    DIRECTORIES: ClassVar[tuple[str, ...]] = ()
    VERSION_OPTION: ClassVar[str] = "--version"
    #: Patterns for the names of the host's own services that may run the same server.
    SERVICES: ClassVar[tuple[str, ...]] = ()
    #: The `subject` that each systemd unit of a Linux package runs without naming it, unless it has `SUBJECT_OPTION`.
    PACKAGED_UNITS: ClassVar[Mapping[str, str]] = {}
    SUBJECT_OPTION: ClassVar[str] = ""
    STOP_STAGES: ClassVar[tuple[StopStage, ...]]
    #: A regular expression for the server's error messages, and the remedies for some of them.
    ERROR_LINE: ClassVar[str]
    REMEDIES: ClassVar[Mapping[str, str]] = {}
    #: Whether `run_configuration_test` fails without any path that a start needs.
    TEST_OPENS_PATHS: ClassVar[bool] = False

    def __init__(self, shell: ServerShell, params: Any) -> None:
        self.shell = shell
        self.params = params
        words = re.sub(r"[^A-Za-z0-9]+", "-", self.subject)[-24:].strip("-")
        self.name = f"{self.TYPE}-{words}-{zlib.crc32(self.subject.encode()):08x}"
        self.run_directory = f"{RUN_DIRECTORY}/sundog-{self.name}"
        #: The server's user may write to this directory and these files, but not to `run_directory`.
        self.user_directory = f"{self.run_directory}/server"
        self.scratch_file = f"{self.run_directory}/output"
        self.log_file = f"{LOG_DIRECTORY}/sundog-{self.name}.log"

    # ---- identity

    @property
    @abstractmethod
    def subject(self) -> str:
        """The path or name that distinguishes this server from others of its type."""

    @property
    def shown_subject(self) -> str:
        """The subject in messages. `subject` itself names files and ledger keys, so it is never reworded."""
        return self.subject

    @property
    def title(self) -> str:
        return msg("{product} ({subject})", product=self.PRODUCT, subject=self.shown_subject)

    @property
    def owned_path(self) -> str:
        """The file or directory whose owner runs the server."""
        return self.subject

    @property
    def working_directory(self) -> str:
        return self.subject

    @property
    def program_directory(self) -> str | None:
        """The directory of the programs, if the configuration names it."""
        return None if self.params.bin is None else str(self.params.bin.identity)

    def is_run_by_service(self, name: str, words: Collection[str]) -> bool:
        """Return whether a service of the host runs this server, given the words of all its properties."""
        return self.subject in words

    def is_run_by_unit(self, name: str, words: Collection[str]) -> bool:
        """Return whether a systemd unit runs this server, given the words of its start command and environment."""
        is_default = self.PACKAGED_UNITS.get(name) == self.subject
        return self.subject in words or is_default and self.SUBJECT_OPTION not in words

    # ---- programs

    def version_command(self, program: str) -> list[str]:
        return [program, self.VERSION_OPTION]

    def discovery_command(self, program: str) -> list[str]:
        """Return the `version_command` of a start. To save a login, it may also print the server's settings."""
        return self.version_command(program)

    @abstractmethod
    def parse_version(self, program: str, output: str) -> Installation | None:
        """Return the installation that printed `output`, or None if the output has no version."""

    def require_data(self) -> None:  # noqa: B027
        """Raise ConfigProblem if the server has a data directory, and that holds no database."""

    def choose_installation(self, installed: Sequence[Installation]) -> Installation:
        """Choose among the installations, which are sorted with the newest first. Raises ConfigProblem."""
        return installed[0]

    @abstractmethod
    def can_replace(self, standby: Installation, owner: Installation) -> bool:
        """Return whether a standby's version can take over from the owner's."""

    def find_client(self, installation: Installation) -> str:
        """Return the program that the health check runs, or "" if it needs none. Raises ConfigProblem."""
        return ""

    def require_program(self, *candidates: str) -> str:
        found = next((path for path in candidates if self.shell.exists(path)), None)
        if found is None:
            raise ConfigProblem(
                msg(
                    "there is no {program} {where}, which the health check needs",
                    program=candidates[0],
                    where=self.shell.where,
                ),
                msg("install the client package of {product}", product=self.PRODUCT),
            )
        return found

    # ---- processes

    def select_processes(self, everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        names = {name[: processes.NAME_LENGTH] for name in self.PROGRAMS}
        candidates = [process for process in everything if process.name in names]
        return processes.select_in_directory(self.shell, candidates, "cwd", self.working_directory)

    def may_be_restarting(self, everything: Sequence[ServerProcess]) -> bool:
        """Return whether a program runs that may be about to start the server again."""
        return False

    def end_idle_supervisors(self, setup: ServerSetup | None) -> None:  # noqa: B027
        """End the programs that have no server now, and would start one on the same data later."""

    @abstractmethod
    def find_main(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> list[ServerProcess]:
        """Return the processes without which the server does not work, or nothing if one of them is missing."""

    def is_orphaned(self, running: Sequence[ServerProcess], setup: ServerSetup | None) -> bool:
        """Return whether only workers are left, which cannot shut the server down cleanly."""
        return not self.find_main(running, setup)

    def locate_pid_file(self, setup: ServerSetup) -> str:
        """Return the file that names the main process until it exits cleanly, or "" if there is none."""
        return str(setup.settings.get("pid_file", ""))

    def named_in_pid_file(self, running: Sequence[ServerProcess], path: str) -> list[ServerProcess]:
        first_word = self.shell.read(path).split()[:1]
        return [process for process in running if [str(process.pid)] == first_word]

    # ---- start, health check and stop

    @abstractmethod
    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        """Read from the server's configuration what the other methods need, such as its socket."""

    def discover_settings(self, setup: ServerSetup, result: CommandResult) -> Mapping[str, Any]:
        """Like `read_settings`, given the result of the chosen program's `discovery_command`."""
        return self.read_settings(setup)

    @abstractmethod
    def launch(self, setup: ServerSetup) -> int:
        """Remove the files of a crashed server, and return `run_in_background`. No process of the server exists."""

    def run_in_background(self, setup: ServerSetup, argv: Sequence[str], stale: Sequence[str] = ()) -> int:
        """Remove the files `stale`, start a command with its output in the log file, and return its pid."""
        if stale and not setup.user.uid:
            # The directory may be a user's. The server itself reports a file that remains.
            for path in stale:
                self.shell.script(REMOVE_FILE, path)
            stale = ()
        arguments = [self.working_directory, self.log_file, *stale, "--", *argv]
        return int(self.shell.require(_RUN_IN_BACKGROUND, *arguments, user=setup.user).split()[-1])

    def capture(self, setup: ServerSetup, argv: Sequence[str]) -> tuple[bool, str]:
        """Run a command as the server's user. Return whether it succeeded, and its output, however long."""
        script = 'file=$1; shift; "$@" >"$file" 2>&1'
        result = self.shell.run([SH, "-c", script, "sh", self.scratch_file, *argv], setup.user)
        return result.ok, read_for_start(self.shell, None, self.scratch_file) + result.err

    def finish_start(self, setup: ServerSetup, running: Sequence[ServerProcess]) -> ServerSetup | None:
        """Return the final setup if the server serves clients, or None if it is still starting."""
        is_ready = self.find_main(running, setup) and self.ask(setup, START_QUERY_S).kind is ReplyKind.ANSWERS
        return setup if is_ready else None

    def has_start_ended(self, running: Sequence[ServerProcess], launched: int) -> bool:
        """Return whether waiting for a server that is not ready has become pointless."""
        return all(process.pid != launched for process in running) and not self.select_processes(running)

    def list_logs(self, setup: ServerSetup) -> list[str]:
        """Return the files besides `log_file` in which the server may report errors."""
        return [setup.settings["log"]] if setup.settings.get("log") else []

    @abstractmethod
    def ask(self, setup: ServerSetup, timeout_s: float) -> ServerReply:
        """Send the server a request that needs no password."""

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        """Return the paths, addresses and restrictions of a server that answers (survey/)."""
        return ServerFacts()

    def list_paths(self, setup: ServerSetup) -> Sequence[ServerPath]:
        """Return the paths of `read_facts`. A type overrides this if they cost less than the other facts."""
        return self.read_facts(setup).paths

    def require_data_mode(self, setup: ServerSetup) -> None:  # noqa: B027
        """Raise ConfigProblem if the server would refuse the mode of its data directory."""

    def run_configuration_test(self, setup: ServerSetup) -> None:  # noqa: B027
        """Raise the error with which a start would refuse the configuration. The server may be running."""

    def is_data_closed(self) -> bool:
        """Return whether a server that is stopping has shut its data down cleanly."""
        return False

    def request_stop(
        self, stage: StopStage, running: Sequence[ServerProcess], setup: ServerSetup | None, timeout_s: float
    ) -> bool:
        """Ask the server to stop. Return False if this stage cannot work, so that nobody waits for it."""
        main = self.find_main(running, setup)
        if not main and stage != self.STOP_STAGES[-1]:
            return False
        processes.send_signal(self.shell, stage.request, main or running)
        return True

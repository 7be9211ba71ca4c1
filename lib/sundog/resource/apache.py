"""Resource type apache: an Apache HTTP Server 2.4, given by its configuration file."""

import posixpath
import re
from collections.abc import Collection, Mapping
from typing import Any

from sundog.messages import msg
from sundog.resource.parts.application._configuration import MAX_FACTS, expand_variables, iterate_lines, read_for_start
from sundog.resource.parts.application.facts import ServerFacts
from sundog.resource.parts.application.hooks import ApplicationHooks
from sundog.resource.parts.application.log_rotation import read_rotated_end
from sundog.resource.parts.application.processes import list_processes
from sundog.resource.parts.application.server import ReplyKind, ServerReply, ServerSetup, StopStage
from sundog.resource.parts.application.server_log import explain_from_output
from sundog.resource.parts.application.shell import SH
from sundog.resource.parts.application.web_server import WebServer, WebServerParams, parse_address

TITLE = "Apache HTTP Server"
DRILL_ROLE = "web-server"
EXAMPLE = "{type: apache, config: /shop/web/httpd.conf}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = USES_SURROUNDINGS = True

Params = WebServerParams

#: The service of Solaris and OpenIndiana runs this file without naming it in a property.
PLATFORM_SERVICE = "svc:/network/http:apache24"
PLATFORM_CONFIG = "/etc/apache2/2.4/httpd.conf"
#: Runs a command with the variables in the file $1, as apachectl does.
_WITH_VARIABLES = 'file=$1; shift; [ -r "$file" ] && . "$file"; exec "$@"'
#: The messages of the prefork, worker and event modules: a start or reload, and all workers in use.
_STARTED = re.compile(r"AH00163|AH00292|AH00489")
_FULL = re.compile(r"AH00161|AH00286|AH00287|AH00484|AH00485|AH03490|AH10159")
#: Takes the pids of the master and its workers. Prints the workers that have sockets, but only those of the master.
_LIST_IDLE = (
    'master=$1; shift; for pid; do idle=; for f in /proc/$pid/fd/*; do [ -S "$f" ] || continue; idle=; '
    'for g in /proc/$master/fd/*; do [ "$f" -ef "$g" ] && idle=$pid && break; done; [ -n "$idle" ] || break; done; '
    "echo $idle; done"
)
#: These modules pass no request to an application.
_STATIC_MODULE = re.compile(
    r"core|so|http2?|watchdog|version|unixd|systemd|mpm_\w+|log_config|logio|access_compat|auth_(basic|digest)|"
    r"auth[nz]_(core|file|host|user|groupfile)|alias|autoindex|deflate|brotli|dir|env|expires|filter|headers|mime|"
    r"negotiation|remoteip|reqtimeout|rewrite|setenvif|socache_shmcb|ssl|status|unique_id"
)
_VIRTUAL_HOST = re.compile(r"(?im)^[ \t]*<VirtualHost")
_CONDITIONAL_SECTION = re.compile(r"(?i)[ \t]*<(/?)If")
_SEARCHED_LOG_BYTES = 256 * 1024
_MAX_EXPANSION = 128 * 1024


class ApacheServer(WebServer):
    TYPE = "apache"
    PRODUCT = "Apache"
    PROGRAMS = ("httpd", "apache2")
    DIRECTORIES = (
        "/opt/ooce/apache-*/bin",  # OmniOS
        "/usr/apache2/*/bin",  # Solaris and OpenIndiana
        "/opt/local/sbin",  # pkgsrc
        "/usr/pkg/sbin",
        "/usr/sbin",  # Debian and Red Hat
        "/usr/local/apache2/bin",
    )
    VERSION_OPTION = "-v"
    SERVICES = ("*apache*",)
    PACKAGED_UNITS = {"apache2.service": "/etc/apache2/apache2.conf", "httpd.service": "/etc/httpd/conf/httpd.conf"}
    SUBJECT_OPTION = "-f"
    STOP_STAGES = (StopStage("graceful stop", "WINCH", 0.25), StopStage("immediate stop", "TERM", 1.0))
    ERROR_LINE = r"Syntax error|:(emerg|alert|crit|error)\]|^\(\d+\)|^(\S+: )?AH(?!00558|00557|00112)\d+"
    REMEDIES = {r"No MPM loaded": msg("add a LoadModule line for mpm_event_module to the configuration")}

    def is_run_by_service(self, name: str, words: Collection[str]) -> bool:
        is_default = (name, self.subject) == (PLATFORM_SERVICE, PLATFORM_CONFIG) and "-f" not in words
        return is_default or super().is_run_by_service(name, words)

    def _with_variables(self, *argv: str) -> list[str]:
        return [SH, "-c", _WITH_VARIABLES, "sh", posixpath.join(posixpath.dirname(self.subject), "envvars"), *argv]

    def list_arguments(self, setup: ServerSetup, *options: str) -> list[str]:
        return self._with_variables(setup.installation.program, "-f", self.subject, *options)

    def _read_variables(self, setup: ServerSetup) -> dict[str, str]:
        environment = self.shell.run(self._with_variables("env"), setup.user).out
        return dict(re.findall(r"(?m)^(\w+)=(.*)$", environment))

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        """Let the server resolve its includes and paths. Only its addresses must be read from the files."""
        variables = self._read_variables(setup)
        text = _expand(read_for_start(self.shell, setup.user, self.subject), variables)
        self.create_volatile_parents(setup, text)
        for directory in _arguments(text, "DefaultRuntimeDir"):
            self.shell.create_volatile_directory(directory, setup.user)
        is_valid, dump = self.capture(
            setup, self.list_arguments(setup, "-t", "-D", "DUMP_RUN_CFG", "-D", "DUMP_INCLUDES", "-D", "DUMP_MODULES")
        )
        pid_file = re.search(r'(?m)^PidFile: "(.*)"', dump)
        if not is_valid:
            raise explain_from_output(self, msg("{title} refuses its configuration", title=self.title), dump)
        variables.update(re.findall(r"(?m)^Define: (\w+)=(.*)$", dump))
        files = re.findall(r"(?m)^ +\((?:\*|\d+)\) (/.*)$", dump) or [self.subject]
        text = _expand(read_for_start(self.shell, setup.user, *dict.fromkeys(files)), variables)
        # The dump names the built-in runtime directory. Solaris and OpenIndiana have it below /var/run, and their
        # httpd creates it only if it runs without -f.
        self.create_volatile_parents(setup, f"{dump}\n{text}")
        modules = re.findall(r"(?m)^ (\w+)_module \((?:static|shared)\)$", dump)
        log = re.search(r'(?m)^Main ErrorLog: "(/[^|"]*)"', dump)
        has_pid_file = (
            pid_file is not None and _arguments(text, "PidFile") and not self._is_of_other_server(pid_file[1])
        )
        return {
            "pid_file": pid_file[1] if pid_file and has_pid_file else self.own_pid_file,
            "log": log[1] if log else "",
            "addresses": self.choose_addresses(map(parse_address, _list_listens(text))),
            "may_request_page": bool(modules) and all(map(_STATIC_MODULE.fullmatch, modules)),
            "has_one_site": not _VIRTUAL_HOST.search(text),
        }

    def read_default_config(self, setup: ServerSetup) -> str:
        built_in = dict(
            re.findall(r'-D (\w+)="(.*)"', self.shell.run(self.list_arguments(setup, "-V"), setup.user).out)
        )
        return str(posixpath.join(built_in.get("HTTPD_ROOT", ""), built_in.get("SERVER_CONFIG_FILE", "")))

    def _is_of_other_server(self, pid_file: str) -> bool:
        """Return whether the file names a process of another Apache, which may depend on the file."""
        if not self.shell.exists(pid_file):
            return False
        servers = [process for process in list_processes(self.shell) if process.name in self.PROGRAMS]
        named = self.named_in_pid_file(servers, pid_file)
        return bool(named) and not self.select_processes(named)

    def launch(self, setup: ServerSetup) -> int:
        """Apache refuses to start if its pid file is empty or names any process. It would detach into /."""
        pid_file = setup.settings["pid_file"]
        self.shell.create_volatile_directory(posixpath.dirname(pid_file), setup.user)
        command = self.list_arguments(setup, "-c", f'PidFile "{pid_file}"', "-D", "FOREGROUND")
        return self.run_in_background(setup, command, stale=[pid_file])

    def read_facts(self, setup: ServerSetup) -> ServerFacts:
        from sundog.resource.parts.application.survey.apache import read_facts

        return read_facts(self, self._read_variables(setup), setup.user)

    def explain_silence(self, setup: ServerSetup) -> ServerReply:
        """A full Apache is as silent as a hung one. It logs that it is full, but only once after each start."""
        log = read_rotated_end(self.shell, setup.settings["log"] or self.log_file, _SEARCHED_LOG_BYTES)
        if not _FULL.search(_STARTED.split(log)[-1]) or self._has_idle_workers(setup):
            return ServerReply(ReplyKind.SILENT, msg("no response"))
        warning = msg(
            "{title} has run out of workers; find the slow requests, or raise MaxRequestWorkers", title=self.title
        )
        return ServerReply(
            ReplyKind.NOT_READY, msg("the server does not respond, because it is full"), warning, "no-connection"
        )

    def _has_idle_workers(self, setup: ServerSetup) -> bool:
        """Return whether most workers have no connection, so that the overload has ended."""
        running = self.select_processes(list_processes(self.shell))
        for master in self.find_main(running, setup):
            workers = [str(process.pid) for process in running if process.parent == master.pid]
            return 2 * len(self.shell.script(_LIST_IDLE, str(master.pid), *workers).out.split()) > len(workers)
        return False


def _arguments(configuration: str, directive: str) -> list[str]:
    """Return the first argument of each use of a directive."""
    return re.findall(rf'(?im)^[ \t]*{directive}[ \t]+"?([^\s"]+)', configuration)


def _list_listens(configuration: str) -> list[str]:
    """Return the addresses. Those in a section such as <IfDefine> come last, because another server may have them."""
    always: list[str] = []
    conditional: list[str] = []
    depth = 0
    for line in iterate_lines(configuration):
        section = _CONDITIONAL_SECTION.match(line)
        if section:
            depth += -1 if section[1] else 1
        (conditional if depth else always).extend(_arguments(line, "Listen"))
    return (always + conditional)[:MAX_FACTS]


def _expand(configuration: str, variables: Mapping[str, str]) -> str:
    return expand_variables(configuration, variables, _MAX_EXPANSION)


_hooks = ApplicationHooks(ApacheServer)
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

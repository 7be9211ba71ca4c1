"""Runs one action of an OCF resource agent with its environment, in the global zone or in a zone."""

import os
import posixpath
import re
import shlex
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from sundog import platforms
from sundog.config.ocf_fields import OCF_ROOT
from sundog.messages import msg, msg_in
from sundog.resource.parts.application._path_access import DEFINE_CREATE_LOG
from sundog.resource.parts.ocf.exit_codes import ActionResult, OcfCode
from sundog.system._known_secrets import quote_safely
from sundog.system._secret_scope import secrets_of
from sundog.system._untrusted import Reply, Report, find_limits
from sundog.system.run import CommandFailed, CommandResult, run, spawn
from sundog.text import format_bytes

#: Agents keep their state in these directories, and rely on a boot to empty them. Their built-in ones may be elsewhere.
VOLATILE_DIRECTORY = "/var/run"
STATE_SUBDIRECTORY = "resource-agents"
LOG_DIRECTORY = "/var/log"
#: Most agents are written for the GNU tools.
PATH = "/usr/gnu/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/ooce/bin:/opt/local/sbin:/opt/local/bin:/usr/local/bin"
EXIT_REASON_PREFIX = "ocf-exit-reason:"
MAX_REASON_LENGTH = 200
_LOG_HEADER = "sundog: action"
_ERROR_MESSAGE = re.compile(r"(?:ERROR|CRIT): *(\S.*)")
_STANDARD_PATH = re.compile(r"(.+)/resource\.d/([^/]+)/[^/]+")

SYSTEM_SHELL = "/bin/sh"
#: The exit status of the action meta-data if the agent's shell is missing. Other actions return ERR_INSTALLED.
SHELL_MISSING_STATUS = 127

# The operands of these scripts are the agent, the action, the log file, and the shell that replaces sh or "".
_REQUIRE_AGENT = (
    "agent=$1 action=$2 log=$3 shell=$4; "
    f'require() {{ [ -f "$1" ] && [ -x "$1" ] || {{ echo "{EXIT_REASON_PREFIX}there is no executable $1" >&2; '
    f'exit $2; }}; }}; require "$agent" {OcfCode.ERR_INSTALLED.value}; cd /; umask 22; '
)


class FloodedResult(ActionResult):
    """The action was killed for its output. Unlike a timeout, that does not show that the resource hangs."""

    def __str__(self) -> str:
        outcome = msg("{action} of agent {agent} was killed", action=self.action, agent=self.agent)
        return msg("{outcome}: {output}", outcome=outcome, output=self.reason)


def _choose_command(status_without_shell: int) -> str:
    """Return a script that leaves the agent's command line in "$@", with the options from the agent's first line.

    The script reads that line, because the agent may be in a zone, or on storage that hangs.
    """
    return _REQUIRE_AGENT + (
        'line=; [ -z "$shell" ] || read -r line <"$agent"; '
        'set -f; case $line in "#!"*) set -- ${line#??};; *) set -- none;; esac; case $1 in */env) shift;; esac; '
        f'case $1 in sh|/bin/sh|/usr/bin/sh) require "$shell" {status_without_shell}; '
        'shift; set -- "$shell" "$@" "$agent" "$action";; *) set -- "$agent" "$action";; esac; '
    )


_PREPARE = _choose_command(OcfCode.ERR_INSTALLED.value) + '[ -d "$HA_RSCTMP" ] || mkdir -p -m 1755 "$HA_RSCTMP"; '
_RUN = 'exec "$@"'
#: A server may inherit the agent's output, and a pipe would kill it later. A log that cannot be written is left out.
#: The log may be rotated during the action.
_RUN_LOGGED = (
    f'{DEFINE_CREATE_LOG}(umask 77; create_log "$log" && echo "{_LOG_HEADER} $action at `date`" >>"$log") '
    f"2>/dev/null || {_RUN}; "
    '"$@" >>"$log" 2>&1; s=$?; for f in "$log.0" "$log"; do { tail -c 16000 "$f" || tail -16000c "$f"; } | '
    '{ [ -z "$(find "$f" -size +16000c)" ] || read -r cut_line; cat; }; done 2>/dev/null | tail -40 >&2; '
    '[ $s -lt 256 ] || s="$((s % 128 + 128))"; exit $s'
)
_SCRIPTS = {
    "meta-data": _choose_command(SHELL_MISSING_STATUS) + '"$@" | sed 20000q',
    "start": _PREPARE + _RUN_LOGGED,
    "stop": _PREPARE + _RUN_LOGGED,
}


class OcfAgent:
    """The agent of one resource. Methods raise SundogError if the agent's shell or a secret is not available."""

    def __init__(self, params: Any) -> None:
        self.params = params
        self.name = str(params.agent)
        self.path: str = params.agent.identity
        location = _STANDARD_PATH.fullmatch(self.path)
        self.root, self.provider = location.groups() if location else (OCF_ROOT, "local")
        self.zone: str = params.zone or ""
        self.shell = str(params.shell or platforms.of_operating_system().linux_script_shell)
        self.instance: str = params.instance or posixpath.basename(self.path)
        self.log_file = f"{LOG_DIRECTORY}/sundog-ocf-{self.instance}.log"

    @property
    def where(self) -> str:
        return (
            msg_in("value of where", "in zone {zone}", zone=self.zone)
            if self.zone
            else msg_in("value of where", "on this host")
        )

    def call(self, action: str, timeout_s: float, interval_s: float = 0.0, depth: int = 0) -> ActionResult:
        """Run an action. A monitor action without an interval is a probe, which expects a stopped resource."""
        secrets = self._read_secrets() if action != "meta-data" else {}
        values = {parameter.name: parameter.value for parameter in self.params.params or ()}
        keys = {
            **(values if action != "meta-data" else {}),
            **secrets,
            "CRM_meta_name": action,
            "CRM_meta_timeout": str(round(timeout_s * 1000)),
            "CRM_meta_interval": str(round(interval_s * 1000)),
            "CRM_meta_on_node": os.uname().nodename.split(".")[0],
            "CRM_meta_globally_unique": "false",
        }
        environment = {
            **self._standard_variables(),
            "OCF_CHECK_LEVEL": str(depth),
            **{f"OCF_RESKEY_{name}": value for name, value in keys.items()},
        }
        script = _SCRIPTS.get(action, _PREPARE + _RUN)
        argv = [SYSTEM_SHELL, "-c", script, "sh", self.path, action, self.log_file, self.shell]
        limits = Reply if action == "meta-data" else Report
        if self.zone:
            result = self._run_in_zone(argv, environment, timeout_s, limits)
        else:
            start = partial(spawn, environment=environment)
            result = run(limits(argv), timeout_s=timeout_s, start=start)
        with secrets_of("ocf", self.params) as scope:
            scope.passwords.update(secrets.values())
            reason = quote_safely(find_exit_reason(result), MAX_REASON_LENGTH, secrets.values())
        kind = FloodedResult if result.flooded else ActionResult
        return kind(self.name, action, None if result.timed_out else result.rc, reason, result.out, timeout_s)

    def _standard_variables(self) -> dict[str, str]:
        return {
            "PATH": PATH,
            "LC_ALL": "C",
            "OCF_ROOT": self.root,
            "OCF_RA_VERSION_MAJOR": "1",
            "OCF_RA_VERSION_MINOR": "1",
            "OCF_RESOURCE_INSTANCE": self.instance,
            "OCF_RESOURCE_PROVIDER": self.provider,
            "OCF_RESOURCE_TYPE": posixpath.basename(self.path),
            "OCF_EXIT_REASON_PREFIX": EXIT_REASON_PREFIX,
            "HA_VARRUN": VOLATILE_DIRECTORY,
            "HA_RSCTMP": f"{VOLATILE_DIRECTORY}/{STATE_SUBDIRECTORY}",
            "HA_LOGFACILITY": "none",
            "HA_debug": "0",
        }

    def _read_secrets(self) -> dict[str, str]:
        if not self.params.secrets:
            return {}
        from sundog.net.key_files import read_password

        return {secret.name: read_password(secret.value) for secret in self.params.secrets}

    def _run_in_zone(
        self, argv: Sequence[str], environment: Mapping[str, str], timeout_s: float, limits: type[Reply]
    ) -> CommandResult:
        """The variables travel on the standard input, because ps(1) would show a secret in the arguments."""
        from sundog.monitor.parts import zone_shell

        zlogin, zone, line = zone_shell.build_command(self.zone, "", argv, timeout_s)
        # No shell can set a variable with a dash in its name.
        exports = [f"export {name}={shlex.quote(value)}\n" for name, value in environment.items() if "-" not in name]
        command = [zlogin, "-S", zone, f'eval "$(cat)" && {line}']
        result = run(limits(command), timeout_s=timeout_s, input="".join(exports))
        if result.rc == 1 and result.err.startswith("zlogin:"):
            raise CommandFailed(result._replace(argv=(zlogin, zone, self.path)), "zoneadm list -cv")
        return zone_shell.decode_result(result, timeout_s)


def find_exit_reason(result: CommandResult) -> str:
    """Return the last exit reason. Many agents give none, so an error message or the last line may replace it."""
    if result.flooded:
        return msg("it prints too much output: over {limit}", limit=format_bytes(find_limits(result.argv).MAX_BYTES))
    _, header, text = result.err.rpartition(_LOG_HEADER)
    lines = [line for line in text.splitlines()[1 if header else 0 :] if line.strip()]
    reasons = [line.partition(EXIT_REASON_PREFIX)[2] for line in lines if EXIT_REASON_PREFIX in line]
    errors = [match[1] for match in map(_ERROR_MESSAGE.search, lines) if match]
    return (reasons or errors or lines or [""])[-1]

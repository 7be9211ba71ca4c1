"""Has the operating system rotate the output logs of applications and OCF agents, on the host or in their zone.

A server keeps its log open for appending and cannot be asked to reopen it, so the log is copied to PATH.0 and emptied.
The rule is added after a good health check instead of by a package or a start. It thus reaches zones, and servers that
have run since before an upgrade, and it adds nothing to a failover.
"""

import time
from fnmatch import fnmatchcase

from sundog.errors import SundogError
from sundog.resource.parts.application.shell import ServerShell
from sundog.solaris.host import Host
from sundog.system._whole_lines import keep_end
from sundog.system.log import log

LOG_PATTERN = "/var/log/sundog-*.log"
LOGADM = "/usr/sbin/logadm"
LOGADM_CONF = "/etc/logadm.conf"
LOGROTATE_DIRECTORY = "/etc/logrotate.d"
#: A zone may have been reinstalled meanwhile, or logadm may have been busy.
REPEAT_INTERVAL_S = 3600.0
MAX_WAIT_S = 5.0

#: Both rules have the size and count that illumos uses for the logs of SMF.
_LOGADM_OPTIONS = "-N -c -s 1m -C 8"
_LOGROTATE_OPTIONS = (
    "missingok",
    "copytruncate",
    "size 1M",
    "rotate 8",
    "start 0",
    "nocompress",
    "nodateext",
    "noolddir",
    "su root root",  # Ubuntu's /var/log is writable by a group
)
#: An existing rule may be the operator's, and logrotate fails if two rules match one file.
_ADD_RULE = (
    "logadm=$1 conf=$2 rules=$3 logs=$4; shift 4; umask 22; "
    'if [ -x "$logadm" ]; then grep "^sundog_logs" "$conf" >/dev/null || '
    f'"$logadm" -f "$conf" -w sundog_logs {_LOGADM_OPTIONS} "$logs"; '
    'elif [ -d "$rules" ]; then grep -rqs "/sundog-[^/ ]*[.]log" "$rules" || '
    'for line in "$logs {" "$@" "}"; do echo "$line"; done >"$rules/sundog"; fi'
)

_due_at: dict[str, float] = {}  # by zone


def ensure_rotation(host: Host, zone: str, log_file: str, deadline: float) -> None:
    """Add the rule if it is missing, well before the `deadline` of a health check. A failure is only logged."""
    now = time.monotonic()
    timeout_s = min((deadline - now) / 2, MAX_WAIT_S)
    is_due = timeout_s > 0 and now >= _due_at.get(zone, now)
    if not is_due or not fnmatchcase(log_file, LOG_PATTERN):
        return
    _due_at[zone] = now + REPEAT_INTERVAL_S
    shell = ServerShell(host, zone, timeout_s)
    try:
        result = shell.script(_ADD_RULE, LOGADM, LOGADM_CONF, LOGROTATE_DIRECTORY, LOG_PATTERN, *_LOGROTATE_OPTIONS)
        if not result.ok:
            raise SundogError(result.last_line)
    except SundogError as error:
        log(f"sundog: cannot set up the rotation of {LOG_PATTERN} {shell.where}: {error}; this is tried again later")


def read_rotated_end(shell: ServerShell, path: str, count: int) -> str:
    """Return about the last `count` bytes of a log, which continues PATH.0 if it is shorter."""
    text = shell.read_end(path, count + 1)
    missing = count + 1 - len(text.encode())
    if missing > 0:
        text = shell.read_end(f"{path}.0", missing) + text
    return keep_end(text.encode(), count)

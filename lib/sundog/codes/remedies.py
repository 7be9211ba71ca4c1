"""Looks up the remedy of a journal code for this host. The catalogue's own remedies name the commands of Solaris."""

from sundog import platforms
from sundog.codes import CODES
from sundog.messages import Message, msg

_READ_LOG = msg("read the resource's log: 'journalctl -u \"sundog-resource-*:{group}.*\"'", group="GROUP")
_CHECK_SYSTEMD = msg("check that systemd responds: run 'systemctl --failed', and read 'journalctl -b _PID=1'")
_USE_SUNDOG = msg("start groups with 'sundog group online'; do not start their units with systemctl")
#: The remedies that differ, by platform and code. Codes that only a cluster of several nodes logs are left out.
PLATFORM_REMEDIES = {
    "linux": {
        "CLIENTS-FULL": msg("find the process that keeps connections open: 'ss -xp'"),
        "TAKEOVER": msg("find out why the host went down: 'journalctl -b -1 -e'"),
        "DISABLED-HERE": _USE_SUNDOG,
        "FAILFAST-OLD": msg("restart failfast while no group runs on this node: 'systemctl restart sundog-failfast'"),
        "FAILFAST-SILENT": msg("find out why failfast is not running: 'systemctl status sundog-failfast'"),
        "GROUP-FAILED": _READ_LOG,
        "LEAVING": msg("follow the advice in the message, then run 'systemctl restart sundog-coordinator'"),
        "METHOD-FAILED": _READ_LOG,
        "MONITOR-MISSED": msg("run 'systemctl start sundog-monitor'"),
        "PERMIT-REFUSED": _USE_SUNDOG,
        "RESOURCE-ILL": msg("unless RESOURCE-WELL follows, {read_log}", read_log=_READ_LOG),
        "RESOURCE-NOT-ADDED": msg("remove the cause and restart the group, or run 'sundog rollback'"),
        "RESTART-FAILED": _READ_LOG,
        "RETRYING": _READ_LOG,
        "STARTED-AGAIN": msg("find out why the resource stopped; {read_log}", read_log=_READ_LOG),
        "STOP-FAILED": msg("end the blocking processes; {read_log}", read_log=_READ_LOG),
        "STRETCH-FAILED": msg("check the error in the message, and the free space in /run"),
        "SVCADM-FAILED": _CHECK_SYSTEMD,
        "SVCS-FAILED": _CHECK_SYSTEMD,
        "DETACHED": msg("when the work is done, run 'systemctl enable --now sundog'"),
        "STILL-DETACHED": msg("run 'systemctl enable --now sundog'"),
    }
}


def find_remedy(code: str, group: str = "", monitor: str = "") -> str:
    """Return the remedy, with the names in its commands. It is empty if no action is needed or the code is unknown."""
    if code not in CODES:
        return ""
    remedy = PLATFORM_REMEDIES.get(platforms.current().name, {}).get(code, CODES[code].remedy)
    return _insert_names(remedy, {"group": group, "monitor": monitor})


def _insert_names(remedy: str, names: dict[str, str]) -> str:
    if not isinstance(remedy, Message):
        return remedy
    arguments = {key: names.get(key) or _insert_names(value, names) for key, value in remedy.arguments.items()}
    return msg(remedy.template, **arguments)

"""Looks up the remedy of a journal code for this host. The catalogue's own remedies name the commands of Solaris."""

from sundog import platforms
from sundog.codes import CODES

_READ_LOG = 'read the resource\'s log: `journalctl -u "sundog-resource-*:GROUP.*"`'
_CHECK_SYSTEMD = "check that systemd responds: run `systemctl --failed`, and read `journalctl -b _PID=1`"
_USE_SUNDOG = "start groups with `sundog group online`; do not start their units with systemctl"
#: The remedies that differ, by platform and code. Codes that only a cluster of several nodes logs are left out.
PLATFORM_REMEDIES = {
    "linux": {
        "CLIENTS-FULL": "find the process that keeps connections open: `ss -xp`",
        "TAKEOVER": "find out why the host went down: `journalctl -b -1 -e`",
        "DISABLED-HERE": _USE_SUNDOG,
        "FAILFAST-OLD": "restart failfast while no group runs on this node: `systemctl restart sundog-failfast`",
        "FAILFAST-SILENT": "find out why failfast is not running: `systemctl status sundog-failfast`",
        "GROUP-FAILED": _READ_LOG,
        "LEAVING": "follow the advice in the message, then run `systemctl restart sundog-coordinator`",
        "METHOD-FAILED": _READ_LOG,
        "MONITOR-MISSED": "run `systemctl start sundog-monitor`",
        "PERMIT-REFUSED": _USE_SUNDOG,
        "RESOURCE-ILL": f"unless RESOURCE-WELL follows, {_READ_LOG}",
        "RESOURCE-NOT-ADDED": "remove the cause and restart the group, or run `sundog rollback`",
        "RESTART-FAILED": _READ_LOG,
        "STARTED-AGAIN": f"find out why the resource stopped; {_READ_LOG}",
        "STOP-FAILED": f"end the blocking processes; {_READ_LOG}",
        "STRETCH-FAILED": "check the error in the message, and the free space in /run",
        "SVCADM-FAILED": _CHECK_SYSTEMD,
        "SVCS-FAILED": _CHECK_SYSTEMD,
        "DETACHED": "when the work is done, run `systemctl enable --now sundog`",
        "STILL-DETACHED": "run `systemctl enable --now sundog`",
    }
}


def find_remedy(code: str) -> str:
    """Return the remedy as plain text. It is empty if no action is needed, or if the code is unknown."""
    if code not in CODES:
        return ""
    remedy = PLATFORM_REMEDIES.get(platforms.current().name, {}).get(code, CODES[code].remedy)
    return remedy.replace("`", "'")

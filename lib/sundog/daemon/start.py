"""The entry point of `sundogd`. It imports and runs either the coordinator or, with --witness, the witness."""

import gc
import os
import sys

from sundog.system.realtime import enter_realtime_class

OK = 0
STARTED_BEFORE = "/var/run/sundog/incarnation"
HELP = """usage: sundogd [-h]
       sundogd --witness [--config FILE] [--check [--json]]

Run the coordinator of this node, as configured in /etc/sundog/cluster.yaml. SMF or systemd starts one on each host,
without arguments. With --witness, run a witness, which votes for clusters on a host that runs none of their groups.

options:
  -h, --help  show this help and exit; with --witness, show the witness's options

examples:
  svcadm enable -r sundog
  sundog check /etc/sundog/cluster.yaml --here && svcadm restart svc:/system/sundog/coordinator:default
  systemctl restart sundog-coordinator    # on Linux
  sundogd --witness --check

exit status:
  0   ended at the request of SMF or systemd
  1   cannot start now, or failed; SMF or systemd starts it again
  2   invalid arguments
  96  invalid configuration, another sundogd is running, or the cluster refuses this node (SMF: maintenance)
"""


def main(arguments: list[str] | None = None) -> int:
    args = sys.argv[1:] if arguments is None else arguments
    if "--witness" in args:
        from sundog.witness.main import main as witness

        return witness(args)
    if "-h" in args or "--help" in args:
        sys.stdout.write(HELP)
        return OK
    if os.path.exists(STARTED_BEFORE):
        enter_realtime_class()  # the lease runs during a restart, and imports take seconds on a busy host
    gc.disable()  # imports create many objects and no garbage
    from sundog.daemon.main import main as coordinator

    sys.path_importer_cache.clear()  # the listings of about a hundred directories
    gc.freeze()
    gc.enable()
    return coordinator(args)


if __name__ == "__main__":
    sys.exit(main())

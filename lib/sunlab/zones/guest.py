"""The stand-in for a guest of brand lx, bhyve or solaris-kz: one process that treats SIGTERM as its power button.

Neither a Linux userland nor a virtual machine is modelled, only the zone's life cycle under zoneadm(8). If the file
/etc/hangs exists in the zone, the guest acts as hung and ignores SIGTERM.
"""

import os
import signal
import sys


def main() -> None:
    """Run as process 1: reap orphans until SIGTERM arrives. Never returns."""
    signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGTERM, signal.SIGCHLD))
    while True:
        received = signal.sigwait((signal.SIGTERM, signal.SIGCHLD))
        if received == signal.SIGTERM and not os.path.exists("/etc/hangs"):
            sys.exit(0)
        try:
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
        except ChildProcessError:
            pass

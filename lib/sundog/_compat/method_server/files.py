"""The files of the method server that other processes use: its FIFO of requests, and a lock for each SMF instance."""

import os

#: Only root can enter its parent.
DIRECTORY = "/var/run/sundog/private/methods"
#: The number is the version of the protocol. A method of another version finds no server.
REQUESTS = "requests.1"
#: A method creates this file in DIRECTORY if its worker or its shell has failed. No method uses a server from then on.
FAILED = "failed"
#: An operator creates this file to turn the server off.
TURNED_OFF = "/etc/sundog/no-method-server"


def lock_instance(fmri: str, directory: str, flags: int) -> int:
    """Wait until no worker runs a method of the instance, and return the descriptor that holds its lock.

    Raises OSError.
    """
    descriptor = os.open(f"{directory}/lock.{fmri.rpartition('/')[2]}", os.O_RDWR | flags, 0o600)
    import fcntl  # imported late: most instances have no lock

    fcntl.lockf(descriptor, fcntl.LOCK_EX)
    return descriptor


def wait_for_worker(fmri: str, directory: str = DIRECTORY) -> None:
    """Wait until the worker of an earlier method of the instance has exited. It outlives a killed method briefly."""
    try:
        os.close(lock_instance(fmri, directory, 0))
    except OSError:
        pass  # no worker has served the instance since the boot, or the caller is not root

"""Creates Sundog's directories with modes that keep local users out.

The mode of a socket protects nothing on illumos, and any user who can open a file can lock it. Sockets and locks that
only root may use are therefore kept in a directory that only root can enter.

This module uses only the standard library, because failfast imports it.
"""

import os
import stat

RUN = "/var/run/sundog"
#: The subdirectory of RUN that only root can enter.
PRIVATE = "private"


def make_directory(path: str, mode: int) -> None:
    """Create the directory if it is missing, and set `mode` regardless of the umask or its old mode.

    Raises OSError.
    """
    if not os.path.isdir(path):
        # The Python of Solaris and of OmniOS would give `mode` to missing parents too.
        parent = os.path.dirname(os.path.abspath(path))
        if not os.path.exists(parent):
            make_directory(parent, 0o755)
        os.makedirs(path, mode, exist_ok=True)
    if stat.S_IMODE(os.stat(path).st_mode) != mode:
        os.chmod(path, mode)


def make_run_directory(run: str = RUN) -> str:
    """Create the runtime directory, and return the path of its private subdirectory. Raises OSError.

    Every user must be able to enter the runtime directory, because it contains the control socket.
    """
    private = os.path.join(run, PRIVATE)
    make_directory(run, 0o755)
    make_directory(private, 0o700)
    return private


def make_files_private(directory: str) -> None:
    """Make the regular files in a directory private; earlier releases left some readable. Raises OSError."""
    for entry in os.scandir(directory):
        try:
            if entry.is_file(follow_symlinks=False) and entry.stat().st_mode & 0o077:
                os.chmod(entry.path, 0o600)
        except FileNotFoundError:
            continue  # a temporary file of another process


def is_own_file(path: str) -> bool:
    """Return whether a path in a shared directory such as /var/tmp is a regular file that this user created there.

    On Solaris any user can create a hard link to a file that root owns, so checking the owner is not enough.
    """
    try:
        status = os.lstat(path)
    except FileNotFoundError:
        return False
    return stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and status.st_nlink == 1

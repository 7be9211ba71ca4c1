"""Makes Sundog's folders with the modes that keep local users out. Standard library only: failfast uses it.

The mode of a socket protects nothing on illumos, and any user who can open a file can lock it. So sockets and locks
that are for root alone are kept in a folder that only root can enter.
"""

import os
import stat

RUN = "/var/run/sundog"
#: The folder for root alone, below RUN.
PRIVATE = "private"


def make_folder(path: str, mode: int) -> None:
    """Create the folder if it is missing, and give it `mode` whatever the umask or its mode was. Raises OSError."""
    if not os.path.isdir(path):
        # The Python of Solaris and of OmniOS would give `mode` to missing parents too.
        parent = os.path.dirname(os.path.abspath(path))
        if not os.path.exists(parent):
            make_folder(parent, 0o755)
        os.makedirs(path, mode, exist_ok=True)
    if stat.S_IMODE(os.stat(path).st_mode) != mode:
        os.chmod(path, mode)


def make_run_folder(run: str = RUN) -> str:
    """Create the folder of this boot, and return the path of the private one in it. Raises OSError.

    Every user must be able to enter the outer folder: the control socket is in it.
    """
    private = os.path.join(run, PRIVATE)
    make_folder(run, 0o755)
    make_folder(private, 0o700)
    return private


def make_files_private(folder: str) -> None:
    """Close the regular files in a folder to other users; earlier releases left some readable. Raises OSError."""
    for entry in os.scandir(folder):
        try:
            if entry.is_file(follow_symlinks=False) and entry.stat().st_mode & 0o077:
                os.chmod(entry.path, 0o600)
        except FileNotFoundError:
            continue  # a temporary file of another process


def is_own_file(path: str) -> bool:
    """Whether a name in a shared folder such as /var/tmp is that of a regular file which this user has created there.

    On Solaris any user can make a hard link to a file of root's, so the owner alone does not tell.
    """
    try:
        found = os.lstat(path)
    except FileNotFoundError:
        return False
    return stat.S_ISREG(found.st_mode) and found.st_uid == os.geteuid() and found.st_nlink == 1

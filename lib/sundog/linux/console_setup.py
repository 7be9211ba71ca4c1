"""Creates the console's account and its PAM service, which the package delivers on Solaris but pip cannot."""

import os
import pwd
from collections.abc import Sequence

from sundog.atomic_files import write_atomically
from sundog.control.rights import CONSOLE_USER
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.system.run import CommandFailed, Run

USERADD = "/usr/sbin/useradd"
COMMAND_TIMEOUT_S = 15.0
PAM_SERVICE = "sundog"
#: Linux-PAM reads the first of these that has the service. Only the first belongs to the administrator.
PAM_DIRECTORIES = ("/etc/pam.d", "/usr/lib/pam.d", "/usr/etc/pam.d")
#: The files with the host's own rules for passwords and for accounts: on Red Hat, on Debian and SUSE, and elsewhere.
_PAM_STACKS = (("password-auth", "password-auth"), ("common-auth", "common-account"), ("system-auth", "system-auth"))
_PAM_TEXT = """#%PAM-1.0
# Logins to the web console of Sundog. Sundog writes this file only if it is missing.
auth     include  {0}
account  include  {1}
"""


def prepare_console(run: Run) -> None:
    """Create whichever of the two is missing. The caller must be root. Raises SundogError, OSError."""
    create_account(run)
    write_pam_service()


def create_account(run: Run) -> None:
    try:
        pwd.getpwnam(CONSOLE_USER)
    except KeyError:
        options = ["--system", "--user-group", "--no-create-home", "--home-dir", "/", "--shell", "/usr/sbin/nologin"]
        result = run([USERADD, *options, "--comment", "Sundog console", CONSOLE_USER], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(
                result, msg("create the system account {console_user} by hand", console_user=CONSOLE_USER)
            ) from None


def write_pam_service(directories: Sequence[str] = PAM_DIRECTORIES) -> None:
    """Give the console the host's rules. Without its own file it gets `other`, which on Red Hat refuses everybody."""

    def exists(name: str) -> bool:
        return any(os.path.exists(os.path.join(directory, name)) for directory in directories)

    if exists(PAM_SERVICE):
        return
    path = os.path.join(directories[0], PAM_SERVICE)
    stack = next((names for names in _PAM_STACKS if all(map(exists, names))), None)
    if stack is None:
        raise ConfigProblem(
            msg(
                "{directory} has no password-auth, common-auth or system-auth, so logins cannot be checked",
                directory=directories[0],
            ),
            msg("write the rules 'auth' and 'account' of the console to {path}", path=path),
        )
    write_atomically(path, _PAM_TEXT.format(*stack).encode(), 0o644)

"""A mail server on a host of the lab."""

import mailbox
import subprocess
import sys
from contextlib import contextmanager


@contextmanager
def mail_server(lab, host, address, folder):
    inbox = mailbox.Maildir(folder)
    command = [sys.executable, "-m", "aiosmtpd", "-n", "-l", f"{address}:25", "-c", "aiosmtpd.handlers.Mailbox"]
    with lab.popen(host, [*command, str(folder)], stdin=subprocess.DEVNULL) as server:
        try:
            yield inbox
        finally:
            server.kill()

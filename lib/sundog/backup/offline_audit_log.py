"""Journal entries of commands that work while no coordinator runs."""

import os
import syslog

from sundog.directories import make_directory
from sundog.journal.audit_journal import AuditedJournal
from sundog.secret.store import VAR
from sundog.system.log import log, sanitize


def record(code: str, text: str, var: str = VAR) -> None:
    """Write a notice to the journal and to syslog. A journal that cannot be written does not fail the command."""
    syslog.openlog("sundog", 0, syslog.LOG_DAEMON)
    syslog.syslog(syslog.LOG_NOTICE, sanitize(f"{code} {text}"))
    try:
        make_directory(var, 0o700)
        journal = AuditedJournal(os.path.join(var, "journal"), log)
    except OSError as error:
        log(f"sundog: the journal in {var} cannot be written: {error.strerror}")
        return
    journal.add(code, "notice", text)
    journal.close()

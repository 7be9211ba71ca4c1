"""Strict stand-ins for Oracle's sqlplus and lsnrctl, selected by the name under which this file is run.

They start real processes with Oracle's names, and keep the database's state in files in ORACLE_HOME/state. A command,
option or statement that they do not know is appended to the file `unknown`, which fails the test. Like the real
sqlplus, the stand-in exits with status 0 after an SQL error. A test injects faults with these files:

* `hangs`: `shutdown immediate` and `lsnrctl stop` never return.
* `backup`: the data files are in backup mode.
* `login`: its text is the error of every login.
* `access`: the open mode and the state of logins.
* `data`: the directory of the data files.
* `prefix`: the first part of the names of background processes, if it is not ora.
* `role`: the database's role, if it is not PRIMARY.
"""

import os
import signal
import sys
import time
from pathlib import Path

HOME = Path(os.environ["ORACLE_HOME"])
STATE = HOME / "state"
SID = os.environ["ORACLE_SID"]
STATE_QUERY = "select 'STATE=' || status || ',' || database_role from v$instance, v$database;"
ARCHIVER_QUERY = "select 'ARCHIVER=' || archiver || ',' || log_switch_wait from v$instance;"
BACKUP_QUERY = "select 'BACKUP=' || count(*) from v$backup where status = 'ACTIVE';"
ACCESS_QUERY = "select 'ACCESS=' || database_role || ',' || open_mode || ',' || logins from v$instance, v$database;"
DATA_QUERY = (
    "select distinct 'DATA=' || substr(name, 1, instr(name, '/', -1)) from (select name from v$datafile "
    "union select member from v$logfile union select name from v$controlfile);"
)
PATH_QUERY = (
    "select 'PATH=' || value from v$parameter "
    "where name in ('spfile', 'audit_file_dest', 'diagnostic_dest', 'db_recovery_file_dest') "
    "union select 'PATH=' || destination from v$archive_dest where status = 'VALID';"
)


def read(name, default=""):
    return (STATE / name).read_text() if (STATE / name).exists() else default


def append(name, line):
    with open(STATE / name, "a") as file:
        file.write(f"{line}\n")


def say(text):
    os.write(1, f"{text}\n".encode())


def refuse(what):
    append("unknown", what)
    sys.exit(1)


def is_running(name):
    pid = read(name)
    try:
        return bool(pid and Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


def spawn(name, title):
    quiet = [(os.POSIX_SPAWN_OPEN, number, os.devnull, os.O_RDWR, 0) for number in (0, 1, 2)]
    pid = os.posix_spawn("/usr/bin/sleep", [title, "1000"], {}, setpgroup=0, file_actions=quiet)
    (STATE / name).write_text(str(pid))
    while not is_running(name):  # posix_spawn returns before the kernel shows the arguments
        time.sleep(0.001)


def end(*names):
    for name in filter(is_running, names):
        os.kill(int(read(name)), signal.SIGKILL)
        (STATE / name).unlink()


def hang_if_told():
    if (STATE / "hangs").exists():
        time.sleep(1000)


def shut_down():
    end("pmon", "dbw0")
    (STATE / "status").unlink(missing_ok=True)


def start_up(is_forced):
    if read("status") and not is_forced:
        return "ORA-01081: cannot start already-running ORACLE - shut it down first"
    if not (HOME / f"dbs/spfile{SID}.ora").exists():
        return "ORA-01078: failure in processing system parameters"
    shut_down()
    for name in ("pmon", "dbw0"):
        spawn(name, f"{read('prefix', 'ora')}_{name}_{SID}")
    (STATE / "status").write_text("MOUNTED")
    return "ORA-32004: obsolete or deprecated parameter(s) specified for RDBMS instance\nDatabase mounted."


def execute(statement):
    is_in_backup = (STATE / "backup").exists()
    if statement in ("startup mount", "startup force mount"):
        return start_up("force" in statement)
    if statement == "shutdown abort":
        return shut_down()
    if not is_running("pmon"):
        return "ERROR at line 1:\nORA-01034: ORACLE not available"
    if statement == STATE_QUERY:
        return f"STATE={read('status')},{read('role', 'PRIMARY')}"
    if statement == ARCHIVER_QUERY:
        return f"ARCHIVER={read('archiver', 'STARTED,')}"
    if statement == ACCESS_QUERY:
        return f"ACCESS={read('role', 'PRIMARY')},{read('access', 'READ WRITE,ALLOWED')}"
    if statement == DATA_QUERY:
        return f"DATA={read('data', STATE)}/"
    if statement == PATH_QUERY:
        return f"PATH=\nPATH={HOME}/dbs/spfile{SID}.ora\nPATH=USE_DB_RECOVERY_FILE_DEST"
    if statement == BACKUP_QUERY:
        return f"BACKUP={int(is_in_backup)}"
    if statement == "alter database end backup;":
        return (STATE / "backup").unlink() if is_in_backup else "ORA-01142: cannot end online backup"
    if statement == "alter database open;":
        if is_in_backup:
            return "ORA-10873: file 1 needs to be either taken out of backup mode or media recovered"
        (STATE / "status").write_text("OPEN")
        return None
    if statement != "shutdown immediate":
        refuse(statement)
    if is_in_backup and read("status") == "OPEN":
        return "ORA-01149: cannot shutdown - file 1 has online backup set"
    hang_if_told()
    warning = "ORA-01109: database not open" if read("status") != "OPEN" else None
    shut_down()
    return warning


def sqlplus(arguments):
    if arguments == ["-V"]:
        say("\nSQL*Plus: Release 19.0.0.0.0 - Production\nVersion 19.21.0.0.0\n")
        return 0
    if arguments != ["-S", "-L", "/ as sysdba"] or not SID:
        refuse(arguments)
    if read("login"):
        say(f"ERROR:\n{read('login')}\nSP2-0751: Unable to connect to Oracle.  Exiting SQL*Plus")
        return 1
    first, *statements, last = sys.stdin.read().splitlines()
    if (first, last) != ("set heading off feedback off pagesize 0", "exit"):
        refuse((first, last))
    for statement in statements:
        if statement == "set linesize 600":
            continue
        if not statement.startswith("select"):
            append("history", statement)
        say(execute(statement) or "")
    return 0


def lsnrctl(arguments):
    if len(arguments) != 2 or arguments[0] not in ("start", "stop", "status"):
        refuse(arguments)
    command, name = arguments
    if command != "status":
        append("history", f"lsnrctl {command}")
    if f"{name} =" not in Path(os.environ.get("TNS_ADMIN", HOME / "network/admin"), "listener.ora").read_text():
        say(f"TNS-01151: Missing listener name, {name}, in LISTENER.ORA")
        return 1
    if is_running(name) == (command == "start"):
        say("TNS-01106: Listener has already been started" if command == "start" else "TNS-12541: TNS:no listener")
        return 1
    if command == "start":
        spawn(name, f"{HOME}/bin/tnslsnr {name} -inherit")
    elif command == "stop":
        hang_if_told()
        end(name)
    return 0


if __name__ == "__main__":
    if os.getuid() != (HOME / "bin/oracle").stat().st_uid or "TWO_TASK" in os.environ:
        refuse("wrong user or environment")
    sys.exit({"sqlplus": sqlplus, "lsnrctl": lsnrctl}[Path(sys.argv[0]).name](sys.argv[1:]))

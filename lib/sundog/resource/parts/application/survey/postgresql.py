"""Reads the facts about a PostgreSQL server. Only the check for write access needs a login."""

import posixpath
import re
from collections.abc import Iterator

from sundog.messages import msg
from sundog.resource.parts.application._configuration import MAX_FACTS, MAX_LINE_LENGTH, FactList, require_at_most
from sundog.resource.parts.application.facts import LOCAL_ONLY, PathRole, ServerFacts, ServerListener, ServerPath
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.shell import ServerAccount
from sundog.resource.parts.application.survey import write_access
from sundog.resource.parts.application.survey.files import IncludeReader

READ_ONLY = "default_transaction_read_only"
#: True if fewer synchronous standbys are connected than a commit waits for: the number that begins
#: synchronous_standby_names, or else 1. sync_state is null for a user who may not see it, and that standby counts.
_COMMITS_WAIT = (
    "current_setting('synchronous_standby_names') <> '' "
    "and current_setting('synchronous_commit') not in ('off', 'local') "
    "and (select count(*) from pg_stat_replication where sync_state is distinct from 'async') < coalesce("
    "substring(current_setting('synchronous_standby_names') from '(?i)^ *(?:first|any)? *([0-9]+) *[(]')::int, 1)"
)
ACCESS_COLUMNS = f"pg_is_in_recovery(), current_setting('{READ_ONLY}'), {_COMMITS_WAIT}"
#: A line of a configuration file. The groups are the name, a value in quotes, and a value without them.
_SETTING = re.compile(r"(?m)^[ \t]*([\w.]+)[ \t=]+(?:'([^'\n]*(?:''[^'\n]*){0,1000})'|([^\s#]+))")
#: The state in postmaster.pid of a server in recovery without hot_standby.
_ONLY_REPLAYS = re.compile(r"(?m)^standby *$")
_STANDBY_MODE = re.compile(r"(?mi)^[ \t]*standby_mode[ \t=]+'?(on|t|y|1)")
_INCLUDES = {"include": PathRole.START, "include_dir": PathRole.START, "include_if_exists": PathRole.OPTIONAL}
_TLS_FILES = {"ssl_cert_file": "server.crt", "ssl_key_file": "server.key", "ssl_ca_file": "", "ssl_crl_file": ""}
#: Takes the data directory, and prints a word and a relative path for each directory in it that holds data. The word is
#: "empty" for a tablespace without permanent tables, and otherwise "data". ServerShell needs the script on one line.
_LIST_DATA = """
cd "$1" || exit;
for entry in pg_wal pg_xlog pg_xact global base base/[0-9]*; do
    if [ -e "$entry" ] || [ -h "$entry" ]; then echo "data $entry"; fi;
done;
for tablespace in pg_tblspc/*; do
    [ -h "$tablespace" ] || continue;
    set -- "$tablespace"/PG_*/[0-9]*/[0-9]*;
    first_table=$1;
    if [ -e "$first_table" ]; then
        echo "data ${first_table%/*/*}";
    else
        set -- "$tablespace"/PG_*;
        echo "empty $1";
    fi;
done
""".replace("\n", " ")


class PostgreSQLSettings:
    """The settings in the files that have been read. The last value of each counts."""

    def __init__(self, server: Application, user: ServerAccount | None = None) -> None:
        self._reader = IncludeReader(server.shell, user)
        self.values: dict[str, str] = {}
        self.files: dict[str, str] = {}  # where each value is set
        self.includes: list[ServerPath] = FactList(server.subject)

    def read(self, pattern: str) -> None:
        for file, text in self._reader.read(pattern).items():
            self.includes.append(ServerPath(file, PathRole.OPTIONAL))
            for spelling, quoted, bare in (match.groups("") for match in _SETTING.finditer(text)):
                name = spelling.lower()
                value = (quoted.replace("''", "'") or bare)[:MAX_LINE_LENGTH]
                if name in _INCLUDES:
                    path = posixpath.join(posixpath.dirname(file), value)
                    self.includes.append(ServerPath(path, _INCLUDES[name], file))
                    self.read(f"{path}/*.conf" if name == "include_dir" else path)
                else:
                    self.values[name] = value
                    self.files[name] = file
                    require_at_most(MAX_FACTS, len(self.values), file)

    def is_on(self, name: str) -> bool:
        return self.values.get(name, "").lower().startswith(("on", "t", "y", "1"))

    def split(self, name: str, default: str = "") -> list[str]:
        return [item.strip().strip('"') for item in self.values.get(name, default).split(",") if item.strip()]


def _locate_config(server: Application) -> str:
    return str(server.params.config or f"{server.subject}/postgresql.conf")


def list_paths(server: Application, setup: ServerSetup, settings: PostgreSQLSettings) -> list[ServerPath]:
    """Read into `settings` the files that it has not read yet, and return the paths that the server uses."""
    config = _locate_config(server)
    settings.read(config)
    settings.read(f"{server.subject}/postgresql.auto.conf")
    return [
        ServerPath(server.subject, PathRole.DATA, server.subject),
        ServerPath(config, PathRole.START, server.subject),
        *FactList(server.subject, _list_data(server)),
        *settings.includes,
        *_list_configured(server, setup, settings, config),
    ]


def read_facts(server: Application, setup: ServerSetup) -> ServerFacts:
    config = _locate_config(server)
    settings = PostgreSQLSettings(server, setup.user)
    settings.read(config)
    is_declared_read_only = settings.is_on(READ_ONLY)
    paths = list_paths(server, setup, settings)
    port = int(setup.settings["port"])
    listeners = [ServerListener(host, port) for host in settings.split("listen_addresses", "localhost")]
    facts = _find_restriction(server, setup, settings, is_declared_read_only)
    restriction = facts.restriction or write_access.check_data_directory(server)
    return facts._replace(paths=paths, listeners=listeners or [LOCAL_ONLY], restriction=restriction)


def _list_data(server: Application) -> Iterator[ServerPath]:
    for line in server.shell.require(_LIST_DATA, server.subject).splitlines():
        word, _, path = line.partition(" ")
        role = PathRole.DATA if word == "data" else PathRole.CONTENT
        yield ServerPath(f"{server.subject}/{path}", role, server.subject)


def _list_configured(
    server: Application, setup: ServerSetup, settings: PostgreSQLSettings, config: str
) -> Iterator[ServerPath]:
    def locate(name: str, value: str, role: PathRole) -> ServerPath:
        return ServerPath(posixpath.join(server.subject, value), role, settings.files.get(name, config))

    values = settings.values
    yield locate("hba_file", values.get("hba_file", "pg_hba.conf"), PathRole.START)
    for name in ("ident_file", "krb_server_keyfile"):
        yield locate(name, values.get(name, "").removeprefix("FILE:"), PathRole.OPTIONAL)
    for name, default in _TLS_FILES.items() if settings.is_on("ssl") else ():
        yield locate(name, values.get(name, default), PathRole.START)
    for directory in settings.split("unix_socket_directories"):
        if not directory.startswith("@"):
            yield locate("unix_socket_directories", directory, PathRole.START)
    if settings.is_on("logging_collector"):
        log = locate("log_directory", values.get("log_directory", "log").rstrip("/"), PathRole.START)
        parent = posixpath.dirname(log.path)
        can_create = server.shell.script('[ -w "$1" ] && test ! -h "$2"', parent, log.path, user=setup.user).ok
        yield log._replace(path=parent) if can_create else log
    # Each absolute path in the archive command counts, up to the directory of its first placeholder, such as %f.
    for word in re.findall(r"""(?<![^\s"'>])/[^\s"';]+""", values.get("archive_command", "")):
        path = posixpath.dirname(word.partition("%")[0]) if "%" in word else word
        yield locate("archive_command", path, PathRole.OPTIONAL)


def _find_restriction(
    server: Application, setup: ServerSetup, settings: PostgreSQLSettings, is_declared_read_only: bool
) -> ServerFacts:
    config = _locate_config(server)
    target = ["-h", setup.settings["host"], "-p", setup.settings["port"], "-d", "postgres"]
    output = server.shell.run([setup.settings["client"], "-XwAtc", f"select {ACCESS_COLUMNS}", *target], setup.user).out
    in_recovery, _, others = "".join(output.split()[-1:]).partition("|")
    read_only, _, commits_wait = others.partition("|")
    if in_recovery == "t":
        cause = "" if is_declared_read_only else _find_recovery_cause(server, setup, settings)
        return ServerFacts(restriction=cause and write_access.describe_read_only(server, cause, READ_ONLY, config))
    if in_recovery != "f" and _ONLY_REPLAYS.search(server.shell.read(f"{server.subject}/postmaster.pid")):
        cause = _find_recovery_cause(server, setup, settings)
        text = msg(
            "{title} serves no clients, because of {cause} and because hot_standby is off; end the recovery",
            title=server.title,
            cause=cause,
        )
        return ServerFacts(restriction=cause and text, restriction_code="not-ready")
    if read_only == "on" and is_declared_read_only:
        return ServerFacts()
    if commits_wait == "t":
        text = msg(
            "{title} completes no commit, because a synchronous standby is not connected; start that standby, "
            "or clear synchronous_standby_names",
            title=server.title,
        )
        return ServerFacts(restriction=text, restriction_code="no-commit")
    if read_only == "on":
        return ServerFacts(restriction=write_access.describe_read_only(server, READ_ONLY, READ_ONLY, config))
    return ServerFacts()


def _find_recovery_cause(server: Application, setup: ServerSetup, settings: PostgreSQLSettings) -> str:
    """Return the file that keeps a server in recovery, or "" if it is a standby that has a source to follow.

    A restore from the archive has a source too, but is meant to end.
    """
    if setup.installation.numbers[0] < 12:
        is_standby = _STANDBY_MODE.search(server.shell.read(f"{server.subject}/recovery.conf"))
        return "" if is_standby else "recovery.conf"
    if not server.shell.exists(f"{server.subject}/standby.signal"):
        return "recovery.signal"
    has_source = settings.values.get("primary_conninfo") or settings.values.get("restore_command")
    return "" if has_source else "standby.signal"

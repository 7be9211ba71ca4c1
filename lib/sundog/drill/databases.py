"""Database servers that run on the clone in the global zone, with options that keep them to it."""

import json
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any

from sundog.drill.events import NotTried
from sundog.drill.paths import ClonePaths
from sundog.drill.server import ClonedServer
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.resource.mysql import MySQLServer
from sundog.resource.parts.application._configuration import read_whole
from sundog.resource.parts.application.server import ServerSetup
from sundog.resource.parts.application.shell import ServerAccount
from sundog.resource.postgresql import PostgreSQLServer
from sundog.system._untrusted import Reply

#: With one of these files, PostgreSQL would contact a primary or an archive, or link its tablespaces anew.
_RECOVERY_FILES = ("recovery.conf", "recovery.signal", "standby.signal", "tablespace_map")
_MYSQL_ISOLATION = (
    "--skip-networking",
    "--loose-skip-slave-start",
    "--loose-skip-replica-start",
    "--event-scheduler=OFF",
    "--general-log=0",
    "--slow-query-log=0",
    "--loose-mysqlx=OFF",
    "--loose-feedback=OFF",
    "--loose-wsrep-on=OFF",
    "--loose-wsrep-provider=none",
    "--loose-group-replication-start-on-boot=OFF",
    "--loose-persisted-globals-load=OFF",
)
_MYSQL_REPLACED = re.compile(
    r"datadir|(mysqlx-)?socket|pid-file|log-error|tmpdir|(general-log|slow-query-log|log-slow-query)-file|wsrep-.*"
)
_MYSQL_READ_ONLY = re.compile(
    r"basedir|(plugin|lc-messages|character-sets)-dir|language|ssl-.*|secure-file-priv|file-key-management-.*"
)
#: The variables of SET PERSIST that can make a server read-only. The others may name paths or servers of production.
_MYSQL_PERSISTED = re.compile(r"(super_|innodb_|transaction_)?read_only|innodb_force_recovery")
#: These run statements or connect to other servers at the start.
_MYSQL_REFUSED = ("init-file", "ndbcluster")


class ClonedPostgreSQL(ClonedServer, PostgreSQLServer):
    # A locale or a session's library that the host lacks lets the server start, and then fails each login.
    FAILURE_LINE = rf"{PostgreSQLServer.FAILURE_LINE}|locale is incompatible|could not (access file|load library)"

    @staticmethod
    def redirect(paths: ClonePaths, params: Any) -> dict[str, str]:
        data = paths.resolve(params.data)
        for name in _RECOVERY_FILES:
            if os.path.lexists(f"{data}/{name}"):
                raise NotTried(
                    msg(
                        "{data} has a {name}, so its recovery would reach outside the clone",
                        data=params.data,
                        name=name,
                    )
                )
        paths.confine_tree(data)
        if os.path.exists(f"{data}/postgresql.auto.conf"):
            paths.redirect_config(f"{data}/postgresql.auto.conf")
        return {"data": data, "config": paths.redirect_config(params.config or f"{data}/postgresql.conf")}

    def _options(self) -> list[str]:
        settings = {
            "listen_addresses": "",
            "unix_socket_directories": self.user_directory,
            "external_pid_file": f"{self.user_directory}/pid",
            "archive_mode": "off",
            "synchronous_standby_names": "",
            "logging_collector": "off",
            "log_destination": "stderr",
            # Subscriptions and the schedulers of extensions are background workers.
            "max_worker_processes": "0",
        }
        major = int(self.read_data_version().partition(".")[0])
        if major >= 10:
            settings["max_logical_replication_workers"] = "0"
        if major < 15:
            settings["stats_temp_directory"] = self.user_directory
        return [*super()._options(), *(word for name, value in settings.items() for word in ("-c", f"{name}={value}"))]


class ClonedMySQL(ClonedServer, MySQLServer):
    @staticmethod
    def redirect(paths: ClonePaths, params: Any) -> dict[str, str]:
        data = paths.resolve(params.data)
        _confine_mysql_files(paths, data)
        if params.config is None and not os.path.exists(f"{data}/my.cnf"):
            return {"data": data}
        return {"data": data, "config": paths.redirect_config(params.config or f"{data}/my.cnf")}

    def read_settings(self, setup: ServerSetup) -> Mapping[str, Any]:
        """The last value of an option counts."""
        settings = super().read_settings(setup)
        configured = self.read_options(setup, [f"--defaults-file={self.params.config}"] if self.params.config else [])
        socket = f"{self.user_directory}/mysql.sock"
        options = [
            *settings["options"],
            *(option for name, value in configured.items() for option in self._redirect_option(name, value)),
            *self._read_persisted_options(setup.user, configured),
            *_MYSQL_ISOLATION,
            f"--socket={socket}",
            f"--log-error={self.log_file}",
            f"--tmpdir={self.user_directory}",
        ]
        return {**settings, "options": options, "socket": socket, "log": ""}

    def _read_persisted_options(self, user: ServerAccount, configured: Mapping[str, str]) -> list[str]:
        """Return as options the persisted variables that would make the server read-only after a failover."""
        is_off = configured.get("persisted-globals-load", "").lower() in ("off", "0", "false")
        if is_off or {"skip-persisted-globals-load", "disable-persisted-globals-load"} & configured.keys():
            return []
        text = read_whole(self.shell, user, f"{self.subject}/mysqld-auto.cnf", limits=Reply)
        try:
            document = json.loads(text.strip() or "{}")
        except (ValueError, RecursionError):
            raise ConfigProblem(
                msg("{title} would not start, because its mysqld-auto.cnf is not valid JSON", title=self.title),
                msg("on the owner, run RESET PERSIST, and persist the variables again"),
            ) from None
        return [f"--loose-{name.replace('_', '-')}={value}" for name, value in _find_persisted(document)]

    def _redirect_option(self, name: str, value: str) -> list[str]:
        if name in _MYSQL_REFUSED:
            raise NotTried(msg("the option {name} may reach outside the clone", name=name))
        if _MYSQL_REPLACED.fullmatch(name) or not ("/" in value or value == ".."):
            return []
        redirected = self.paths.redirect_text(value)
        for part in () if _MYSQL_READ_ONLY.fullmatch(name) else re.split("[;:]", redirected):
            path = _require_in_clone(self.paths, os.path.join(self.subject, part), f"--{name}")
            directory = path if os.path.isdir(path) else os.path.dirname(path)
            if os.path.isdir(directory):
                _confine_mysql_files(self.paths, directory)
        return [] if redirected == value else [f"--loose-{name}={redirected}"]


def _find_persisted(section: object) -> Iterator[tuple[str, object]]:
    """The names and the nesting of the file's sections differ between versions."""
    for name, entry in section.items() if isinstance(section, dict) else ():
        value = entry.get("Value") if isinstance(entry, dict) else None
        if _MYSQL_PERSISTED.fullmatch(name) and re.fullmatch(r"(?i)on|off|true|false|\d", str(value)):
            yield name, value
        else:
            yield from _find_persisted(entry)


def _confine_mysql_files(paths: ClonePaths, directory: str) -> None:
    """The indexes of the binary logs, and InnoDB's links to tablespaces, are files with a path on each line."""
    for file in paths.confine_tree(directory):
        if file.endswith((".index", ".isl")):
            for line in paths.edit(file, paths.redirect_text).splitlines():
                _require_in_clone(paths, os.path.join(directory, line), file.removeprefix(paths.directory))


def _require_in_clone(paths: ClonePaths, path: str, source: str) -> str:
    resolved = paths.resolve(path)
    if not paths.is_in_clone(resolved) or os.path.realpath(path) != resolved:
        raise NotTried(msg("{source} names a path that is not replicated", source=source))
    return resolved

"""Reads the facts about a MySQL or MariaDB server."""

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping

from sundog.messages import msg
from sundog.resource.parts.application._configuration import FactList
from sundog.resource.parts.application.facts import LOCAL_ONLY, PathRole, ServerFacts, ServerListener, ServerPath
from sundog.resource.parts.application.server import Application, Installation, ServerSetup
from sundog.resource.parts.application.survey import write_access
from sundog.resource.parts.application.survey.files import IncludeReader
from sundog.system._untrusted import READ_STARTS, START_BYTES

_DIRECTORY_OPTIONS = {
    "innodb-data-home-dir": PathRole.DATA,
    "innodb-log-group-home-dir": PathRole.DATA,
    "innodb-undo-directory": PathRole.DATA,
    "aria-log-dir-path": PathRole.DATA,
    "innodb-directories": PathRole.CONTENT,
    "tmpdir": PathRole.CONTENT,
    "plugin-dir": PathRole.OPTIONAL,
    "secure-file-priv": PathRole.OPTIONAL,
}
#: The server creates these files, and needs their directories.
_OUTPUT_OPTIONS = {
    "log-bin": PathRole.DATA,
    "socket": PathRole.CONTENT,
    "relay-log": PathRole.OPTIONAL,
    "log-error": PathRole.CONTENT,
    "slow-query-log-file": PathRole.OPTIONAL,
    "general-log-file": PathRole.OPTIONAL,
}
#: Some versions start without TLS if a file is missing.
_INPUT_OPTIONS = {
    "ssl-cert": PathRole.CONTENT,
    "ssl-key": PathRole.CONTENT,
    "ssl-ca": PathRole.CONTENT,
    "file-key-management-filename": PathRole.CONTENT,
    "keyring-file-data": PathRole.CONTENT,
    "init-file": PathRole.START,
}
_READ_ONLY_OPTIONS = ("read-only", "super-read-only", "innodb-read-only", "transaction-read-only")
_READ_ONLY_VARIABLES = ("read_only", "innodb_read_only", "transaction_read_only", "tx_read_only")
_VARIABLES = (*_READ_ONLY_VARIABLES, "innodb_force_recovery", "offline_mode", "bind_address", "skip_networking", "port")
_QUERY = f"show global variables where variable_name in {_VARIABLES}"
_OFF = ("off", "0", "false")
_INCLUDE = re.compile(r"(?m)^[ \t]*!include(dir)?[ \t]+(/.*\S)")
#: Prints the databases and tables that are links, and the files of InnoDB tables with a DATA DIRECTORY.
_LIST_DATA = (
    'cd "$1" || exit; for f in *; do [ -h "$f" ] || continue; [ -f "$f" ] || [ -S "$f" ] || printf "%s\\n" "$f"; done; '
    'for f in ib* */*.M[AY][DI] */*.ibd; do [ -h "$f" ] && printf "%s\\n" "$f"; done; '
    f"read_start() {{ {READ_STARTS}; }}; "
    f'for one in */*.isl; do read_start {START_BYTES} "$one"; echo; done | grep "^/.*[.]ibd$"; :'
)


def read_facts(
    server: Application, setup: ServerSetup, read_options: Callable[[list[str]], Mapping[str, str]]
) -> ServerFacts:
    """`read_options` returns what the server would find in its option files, given the arguments that select them."""
    options = read_options(_select_file_arguments(setup))
    paths = list_paths(server, setup, options)
    variables = _read_variables(server, setup)
    facts = _find_restriction(server, setup, options, variables)
    return facts._replace(paths=paths, listeners=_list_listeners(variables))


def _select_file_arguments(setup: ServerSetup) -> list[str]:
    return [option for option in setup.settings["options"] if option.startswith("--defaults-file=")]


def _locate_config(setup: ServerSetup) -> str:
    return "".join(_select_file_arguments(setup)).partition("=")[2]


def list_paths(server: Application, setup: ServerSetup, options: Mapping[str, str]) -> list[ServerPath]:
    config = _locate_config(setup)
    data = ["", *server.shell.require(_LIST_DATA, server.subject).splitlines()]
    paths: FactList[ServerPath] = FactList(server.subject)
    paths.extend(ServerPath(posixpath.join(server.subject, path), PathRole.DATA, server.subject) for path in data)
    texts: dict[str, str] = {}
    if config:
        paths.append(ServerPath(config, PathRole.START if server.params.config else PathRole.CONTENT, server.subject))
        paths.extend(_list_includes(IncludeReader(server.shell, setup.user), config, texts))
    paths.extend(_list_configured(server, options, texts))
    return paths


def _list_includes(reader: IncludeReader, pattern: str, texts: dict[str, str]) -> Iterator[ServerPath]:
    """Yield the included paths, and add each file to `texts`.

    The server skips a missing file. A missing directory stops the server only if the first file names it, because
    errors in an included file only end the reading of that file (mysys/my_default.c, search_default_file_with_ext).
    """
    for file, text in reader.read(pattern).items():
        is_first = not texts
        texts[file] = text
        yield ServerPath(file, PathRole.OPTIONAL)
        for is_directory, path in (match.groups() for match in _INCLUDE.finditer(text)):
            yield ServerPath(path, PathRole.START if is_directory and is_first else PathRole.CONTENT, file)
            yield from _list_includes(reader, f"{path}/*.cnf" if is_directory else path, texts)


def _list_configured(server: Application, options: Mapping[str, str], texts: Mapping[str, str]) -> Iterator[ServerPath]:
    for name, role in {**_DIRECTORY_OPTIONS, **_OUTPUT_OPTIONS, **_INPUT_OPTIONS}.items():
        value = options.get(name, "")
        is_replaced = name == "socket" and server.params.socket is not None
        if not value or is_replaced or f"skip-{name}" in options or f"disable-{name}" in options:
            continue
        files = [file for file, text in texts.items() if value in text]
        for part in re.split("[:;]", value) if name in ("tmpdir", "innodb-directories") else [value]:
            path = posixpath.join(server.subject, part)
            needed = posixpath.dirname(path) if name in _OUTPUT_OPTIONS else path
            yield ServerPath(needed, role, files[0] if len(files) == 1 else "")


def _read_variables(server: Application, setup: ServerSetup) -> dict[str, str]:
    """Return nothing if the login fails, of which the health check warns."""
    login = ["--no-defaults", "--protocol=socket", f"--socket={setup.settings['socket']}", f"--user={setup.user.name}"]
    output = server.shell.run([setup.settings["client"], *login, "-NBe", _QUERY], setup.user).out
    return dict(re.findall(r"(?m)^(\w+)\t(.*)$", output))


def _list_listeners(variables: Mapping[str, str]) -> list[ServerListener]:
    """The server blocks a host after `max_connect_errors` empty connections, so its own report must do."""
    if not re.fullmatch("[0-9]{1,5}", variables.get("port", "")):
        return []
    if variables.get("skip_networking") == "ON":
        return [LOCAL_ONLY]
    hosts = (variables.get("bind_address") or "*").split(",")
    return [ServerListener(host, int(variables["port"]), may_connect=False) for host in hosts]


def _find_restriction(
    server: Application, setup: ServerSetup, options: Mapping[str, str], variables: Mapping[str, str]
) -> ServerFacts:
    if variables.get("offline_mode") == "ON":
        text = msg("{title} admits only administrators, because of offline_mode; turn that off", title=server.title)
        return ServerFacts(restriction=text, restriction_code="not-ready")
    causes = [name for name in _READ_ONLY_VARIABLES if variables.get(name, "0").lower() not in _OFF]
    is_declared = any(options.get(name, "0").lower() not in _OFF for name in _READ_ONLY_OPTIONS)
    # The declaration no longer counts for a replica that has been promoted.
    if is_declared and (causes or not variables):
        return ServerFacts()
    if variables.get("innodb_force_recovery") in _list_read_only_levels(setup.installation):
        causes.insert(0, "innodb_force_recovery")
    if causes:
        config = _locate_config(setup) or "my.cnf"
        return ServerFacts(restriction=write_access.describe_read_only(server, causes[0], "read_only", config))
    return ServerFacts(restriction=write_access.check_data_directory(server))


def _list_read_only_levels(installation: Installation) -> tuple[str, ...]:
    """Return the values of innodb_force_recovery with which the server refuses changes."""
    if installation.product != "MariaDB":
        return ("1", "2", "3", "4", "5", "6")
    return ("5", "6") if installation.numbers >= (10, 5) else ("4", "5", "6")

"""Reads what a server has logged during its start, and turns it into an error with a remedy."""

import re
from collections.abc import Mapping, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.system._known_secrets import remove_known
from sundog.system._whole_lines import keep_end
from sundog.text import clean

#: This much of each log is searched.
READ_BYTES = 4000
MAX_QUOTE_LENGTH = 200
_SEARCHED_LENGTH = 32_000
#: Remedies for the errors of the operating system, which all servers report in the same words.
COMMON_REMEDIES = {
    r"(?i)address already in use": msg(
        "another server uses its port: stop that server, or give each its own port or address"
    ),
    r"(?i)can(not|'t) assign requested address": msg(
        "add the floating-ip resource of that address to this resource's needs"
    ),
    r"(?i)permission denied.*bind|bind.*permission denied": (
        msg("allow its user to use ports below 1024: usermod -K defaultpriv=basic,net_privaddr USER")
    ),
    r"(?i)shmget|semget|shared memory|cannot allocate memory|not enough space": (
        msg("raise the limits of its user's project (projmod), or lower the server's memory settings")
    ),
    r"(?i)host not found|could not translate host name|cannot resolve host name": msg(
        "check that the name server answers and knows that name, or add the name to /etc/hosts on every node"
    ),
    r"(?i)no space left|quota exceeded": msg("free some space on its storage"),
    r"(?i)permission denied": msg(
        "correct the owner and mode of that file, and give the user the same ID on every node"
    ),
}
#: The time, process ID and similar fields in front of a message.
_PREFIX = re.compile(
    r"^(?:\d{4}[-/]\d\d[-/]\d\d[ T]+[\d:.]+\S* (?:[A-Z]{2,5} (?=\[))?(?:\[?\d+\]? )?|\[\w{3} \w{3} [^]]*\] )"
)


class ServerStartFailed(SundogError):
    """A server has exited or stalled during its start."""

    error_lines: Sequence[str] = ()  # the server's own error messages, in full


def read_sizes(server: Application, setup: ServerSetup) -> dict[str, int]:
    statuses = {path: server.shell.read_owner_and_size(path) for path in (server.log_file, *server.list_logs(setup))}
    return {path: status[1] for path, status in statuses.items() if status is not None}


def read_since(server: Application, setup: ServerSetup, before: Mapping[str, int]) -> str:
    """Return the end of what was logged since `read_sizes`. The server's user reads it, because it will be quoted."""

    def read_end(path: str, count: int) -> str:
        return server.shell.read_end(path, count, setup.user) if count > 0 else ""

    texts = []
    for path, size in read_sizes(server, setup).items():
        start = before.get(path, 0)
        text = ""
        # A start saves its setup in the run directory just before it launches the server.
        if size < start or server.shell.script('[ "$1.0" -nt "$2" ]', path, server.run_directory).ok:
            _, rotated_size = server.shell.read_owner_and_size(f"{path}.0") or (0, 0)
            text = read_end(f"{path}.0", min(rotated_size - start, READ_BYTES + 1 - size))
            start = 0
        text += read_end(path, min(size - start, READ_BYTES + 1))
        texts.append(keep_end(text.encode(), READ_BYTES))
    return "\n".join(filter(None, texts))


def explain_from_output(server: Application, failure: str, output: str, log: str = "") -> ServerStartFailed:
    """Return an error that quotes the most telling line of `output`. `log` is the file that has the rest."""
    lines = [line for line in keep_end(output, _SEARCHED_LENGTH).splitlines() if line.strip()]
    errors = [index for index, line in enumerate(lines) if re.search(server.ERROR_LINE, line)]
    error = _explain_lines(server, failure, lines, errors, log)
    error.error_lines = [_join_continued(lines, index) for index in errors]
    return error


def _join_continued(lines: Sequence[str], index: int) -> str:
    """A line that ends with a colon is continued, as in Apache's "Syntax error on line 3 of httpd.conf:"."""
    count = 2 if lines[index].rstrip().endswith(":") else 1
    return " ".join(lines[index : index + count])


def _explain_lines(
    server: Application, failure: str, lines: Sequence[str], errors: Sequence[int], log: str
) -> ServerStartFailed:
    fallback = (
        msg("see {log} {where}", log=log, where=server.shell.where)
        if log
        else msg("correct the server's configuration")
    )
    for pattern, remedy in {**server.REMEDIES, **COMMON_REMEDIES}.items():
        for index in errors:
            if re.search(pattern, lines[index]):
                return ServerStartFailed(
                    msg("{failure}: {output}", failure=failure, output=quote_line(lines[index])),
                    remedy,
                )
    if not lines:
        return ServerStartFailed(msg("{failure}, and has logged nothing", failure=failure), fallback)
    chosen = errors[0] if errors else len(lines) - 1
    return ServerStartFailed(
        msg("{failure}: {output}", failure=failure, output=quote_line(_join_continued(lines, chosen))),
        fallback,
    )


def quote_line(line: str) -> str:
    return f"'{clean(_PREFIX.sub('', remove_known(line)), MAX_QUOTE_LENGTH)}'"

"""The warnings about a database that accepts no writes."""

from sundog.messages import msg
from sundog.resource.parts.application.server import Application


def describe_read_only(server: Application, cause: str, declaration: str, file: str) -> str:
    return msg(
        "{title} is read-only because of {cause}; undo that, or if it is intended, set {declaration} in {file}",
        title=server.title,
        cause=cause,
        declaration=declaration,
        file=file,
    )


def check_data_directory(server: Application) -> str:
    """Return a warning if the data's file system is read-only. The server notices that only at its next write."""
    if server.shell.script('[ -w "$1" ]', server.subject).ok:
        return ""
    return msg("{title} is on a read-only file system; make that file system writable", title=server.title)

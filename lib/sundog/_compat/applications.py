"""Released functions of the resource types for databases and web servers."""

from sundog.messages import join
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.server_log import ServerStartFailed, explain_from_output
from sundog.resource.parts.application.survey.schedule import update_survey
from sundog.solaris.host import Host


def explain_failure(server: Application, problem: str, output: str, log: str = "") -> ServerStartFailed:
    """Like `explain_from_output`, for a `problem` that continues the server's title."""
    return explain_from_output(server, join(" ", (server.title, problem)), output, log)


def survey_if_due(host: Host, server: Application, setup: ServerSetup, main_pid: int, timeout_s: float) -> str:
    """Return the survey's warning."""
    return update_survey(host, server, setup, main_pid, timeout_s).warning

"""Tests the configuration of a web server in the global zone, which cannot run without the network."""

import re
from abc import abstractmethod
from typing import Any

from sundog.drill.events import NotTried
from sundog.drill.paths import ClonePaths
from sundog.drill.server import ClonedServer
from sundog.messages import msg
from sundog.resource.apache import ApacheServer
from sundog.resource.nginx import NginxServer
from sundog.resource.parts.application import discovery
from sundog.resource.parts.application.server import ServerSetup
from sundog.resource.parts.application.server_log import explain_from_output

_PID_DIRECTIVE = re.compile(r"(?m)(^|[;}])[ \t]*pid\s[^;]*;")
_VOLATILE = re.compile(r"DefaultRuntimeDir|(?<![\w/])(/var/run|/run|/system/volatile)/")


class ClonedWebServer(ClonedServer):
    @staticmethod
    def redirect(paths: ClonePaths, params: Any) -> dict[str, str]:
        return {"config": paths.redirect_config(params.config)}

    @abstractmethod
    def run_test(self, setup: ServerSetup) -> tuple[bool, str]:
        """Return whether the server accepts its configuration, and its output."""

    def test_configuration(self) -> str:
        user = discovery.find_user(self)
        setup = ServerSetup(user, self.choose_installation(discovery.list_installations(self, user)))
        is_valid, output = self.run_test(setup)
        if is_valid:
            return msg("{installation} accepts its configuration", installation=setup.installation)
        error = explain_from_output(
            self, msg("{title} refuses its configuration", title=self.title), output.replace(self.paths.directory, "")
        )
        if self.paths.redirect_text(output) != output or _VOLATILE.search(output):
            raise NotTried(msg("the test needs a path that exists only after a real start: {what}", what=error.what))
        raise error


class ClonedNginx(ClonedWebServer, NginxServer):
    def run_test(self, setup: ServerSetup) -> tuple[bool, str]:
        """After its pid file, `nginx -t` would create its logs and bind its addresses. So that file is made to fail."""
        self.paths.edit(self.subject, lambda text: _PID_DIRECTIVE.sub(r"\1", text))
        pid_file = f"{self.run_directory}/missing/pid"
        log = ["-e", "stderr"] if setup.installation.numbers >= (1, 19, 5) else []
        command = [
            setup.installation.program,
            "-t",
            *log,
            "-c",
            self.subject,
            "-g",
            f"pid {pid_file};",
        ]
        output = self.shell.run(command, setup.user).said
        if '"pid" directive is duplicate' in output:
            raise NotTried(msg("an included file sets pid, so the test would write outside the clone"))
        return pid_file in output, output


class ClonedApache(ClonedWebServer, ApacheServer):
    def run_test(self, setup: ServerSetup) -> tuple[bool, str]:
        result = self.shell.run(self.list_arguments(setup, "-t"), setup.user)
        return result.ok, result.said

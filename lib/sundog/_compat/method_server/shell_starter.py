"""Hands the commands of a worker to its method's shell."""

from typing import Protocol

from sundog.system import process
from sundog.system.process import ProcessStarter


class ShellStarter(ProcessStarter, Protocol):
    """A starter that cannot be sent descriptors, and that reaps its processes without being asked."""

    def open_pipe(self) -> tuple[int, int]: ...

    def kill_group(self, pid: int) -> None: ...


def start_through_shell(shell: ShellStarter) -> None:
    """Have `shell` start all further commands of this process."""
    vars(process).update(spawner=shell, open_pipe=shell.open_pipe, kill_group=shell.kill_group)

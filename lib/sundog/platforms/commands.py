"""The names of Sundog's own services, and the command lines that remedies give an operator. Nothing here runs them."""

#: Sundog's daemons. Each is one service of the host.
DAEMONS = ("coordinator", "failfast", "monitor", "console", "witness", "replication")


class ServiceCommands:
    """The wording of one service manager. A `name` is the host's name of a service, or of one of Sundog's units."""

    def daemon_name(self, daemon: str) -> str:
        """Return the full name of the service of one of `DAEMONS`."""
        raise NotImplementedError

    def control_daemon(self) -> str:
        """Return the daemon that serves the control socket on this host."""
        return "coordinator"

    def short_daemon_name(self, daemon: str) -> str:
        """Return a shorter name of that service, which the commands below accept too."""
        raise NotImplementedError

    def explain(self, name: str) -> str:
        """Return the command that shows the state of a service, and why it does not run."""
        raise NotImplementedError

    def describe_failed(self, subject: str, name: str) -> str:
        """Return a clause which says that the service manager has given `subject` up, and where to look."""
        raise NotImplementedError

    def describe_missing(self, name: str) -> str:
        """Return a clause which says that the service manager does not know this service."""
        raise NotImplementedError

    def show_log(self, name: str) -> str:
        """Return the command that leads to the output of a service."""
        raise NotImplementedError

    def show_resource_log(self, group: str, resource: str) -> str:
        """Return the command that prints the end of a resource's log."""
        raise NotImplementedError

    def show_processes(self, name: str) -> str:
        raise NotImplementedError

    def enable(self, name: str) -> str:
        """Return the command that starts a service now and at every boot."""
        raise NotImplementedError

    def disable(self, name: str) -> str:
        """Return the command that stops a service, and keeps it stopped after a boot."""
        raise NotImplementedError

    def stop(self, name: str) -> str:
        """Return the command with which an operator stops one of Sundog's units."""
        raise NotImplementedError

    def restart(self, name: str) -> str:
        raise NotImplementedError

    def clear(self, name: str) -> str:
        """Return the command that starts a service again after the service manager has given it up."""
        raise NotImplementedError

    def enable_sundog(self) -> str:
        """Return the command that starts the daemons of a node, now and at every boot."""
        raise NotImplementedError

    def describe_start(self, is_configured: bool) -> str:
        """Return the remedy for a host on which no coordinator runs. `is_configured` means that it has cluster.yaml."""
        raise NotImplementedError

    def show_stack(self, pid: int) -> str:
        """Return the command that shows where a process is blocked."""
        raise NotImplementedError

    def show_open_files(self, pid: int) -> str:
        raise NotImplementedError

    def show_memory(self) -> str:
        """Return the command that shows how much memory and swap space is left."""
        raise NotImplementedError

    def program(self) -> str:
        """Return the name of the program with which an operator starts and stops services."""
        raise NotImplementedError

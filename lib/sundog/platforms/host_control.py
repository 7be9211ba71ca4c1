"""The interface for the identity, the shutdown and the reset of this host."""

from sundog.system.run import Run


class HostControl:
    """Acts on the host as a whole. It has no state."""

    def read_hostid(self, run: Run) -> str:
        """Return eight hexadecimal digits that a reboot does not change, or "00000000". Raises SundogError."""
        raise NotImplementedError

    def shut_down(self, run: Run, is_reboot: bool) -> None:
        """Begin a reboot or a power-off that stops all services in order, and return at once. Raises SundogError."""
        raise NotImplementedError

    def is_shutting_down(self, run: Run) -> bool:
        """Return whether the host is stopping its services, as for a reboot or a power-off. Raises SundogError."""
        return self.is_powering_off(run)

    def is_powering_off(self, run: Run) -> bool:
        """Return whether a shutdown is under way after which the host must not boot. Raises SundogError."""
        raise NotImplementedError

    def has_panicked(self, run: Run) -> bool:
        """Return whether the host has recorded a kernel panic as the end of its previous boot. Raises SundogError."""
        return False

    def reset(self, how: str) -> None:
        """Reset this host now, without stopping a service or flushing a file system. Returns only if that failed.

        `how` is `protection.expiry`: "panic" also asks for a crash dump, where the host can take one. After
        "halt" the host does not boot. The first attempt must need no new process, no import and no disk.
        """
        raise NotImplementedError

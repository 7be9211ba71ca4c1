"""The identity, the shutdown and the reset of a Linux host."""

import zlib

from sundog.errors import SundogError
from sundog.failfast import linux_reset
from sundog.linux.systemctl import is_shutting_down, read_job, run_systemctl
from sundog.messages import msg
from sundog.platforms.host_control import HostControl
from sundog.system.run import Run

MACHINE_ID = "/etc/machine-id"


class LinuxHostControl(HostControl):
    def read_hostid(self, run: Run) -> str:
        """Return a checksum of machine-id(5). hostid(1) would ask the name service for the host's address."""
        try:
            with open(MACHINE_ID, "rb") as file:
                return f"{zlib.crc32(file.read().strip()):08x}"
        except OSError:
            return "00000000"

    def shut_down(self, run: Run, is_reboot: bool) -> None:
        if not linux_reset.is_own_unit():
            raise SundogError(msg("only a coordinator that systemd has started may shut this host down"))
        run_systemctl(run, "--no-block", "reboot" if is_reboot else "poweroff")

    def is_shutting_down(self, run: Run) -> bool:
        return is_shutting_down(run)

    def is_powering_off(self, run: Run) -> bool:
        return any(read_job(run, target) == "start" for target in ("poweroff.target", "halt.target"))

    def reset(self, how: str) -> None:
        linux_reset.end_boot(how)

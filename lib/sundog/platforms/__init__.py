"""The platform object: all that differs between a Solaris host with SMF and a Linux host with systemd.

Code asks `current()` for a part, and does not test the platform's name. The other modules of this package define the
parts. Their implementations are in higher layers, and are loaded by name when they are first used.

Every start method imports this module, so it imports nothing but `os` and `sys` at run time.
"""

from __future__ import annotations

import os
import sys

from sundog.messages import msg

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from sundog.platforms.accounts import Accounts
    from sundog.platforms.addresses import AddressSource
    from sundog.platforms.commands import ServiceCommands
    from sundog.platforms.host_activity import HostActivity
    from sundog.platforms.host_control import HostControl
    from sundog.platforms.installation import Installation
    from sundog.platforms.processes import ProcessTracker
    from sundog.platforms.service_manager import ServiceManager
    from sundog.system.run import Run

#: Set to the name of a platform, it replaces the detection. It is meant for tests.
OVERRIDE_VARIABLE = "SUNDOG_PLATFORM"
_SMF_COMMAND = "/usr/bin/svcs"
#: Exists while systemd is process 1 (sd_booted(3)).
_SYSTEMD_DIRECTORY = "/run/systemd/system"


class Platform:
    """One kind of host. `parts` gives the class of each part as MODULE:CLASS.

    `manager_name` and `units_noun` are for messages.
    `unit_variable` is the environment variable in which a method finds the host's name of its unit.
    """

    def __init__(
        self, name: str, manager_name: str, units_noun: str, unit_variable: str, parts: dict[str, str]
    ) -> None:
        self.name = name
        self.manager_name = manager_name
        self.units_noun = units_noun
        self.unit_variable = unit_variable
        self.parts = parts
        self._loaded: dict[str, Any] = {}

    @property
    def commands(self) -> ServiceCommands:
        commands: ServiceCommands = self._get_part("commands")
        return commands

    @property
    def processes(self) -> ProcessTracker:
        processes: ProcessTracker = self._get_part("processes")
        return processes

    @property
    def host_control(self) -> HostControl:
        host_control: HostControl = self._get_part("host_control")
        return host_control

    @property
    def host_activity(self) -> HostActivity:
        host_activity: HostActivity = self._get_part("host_activity")
        return host_activity

    @property
    def accounts(self) -> Accounts:
        accounts: Accounts = self._get_part("accounts")
        return accounts

    @property
    def addresses(self) -> AddressSource:
        addresses: AddressSource = self._get_part("addresses")
        return addresses

    @property
    def installation(self) -> Installation:
        module: Any = __import__(self.parts["installation"], fromlist=["__name__"])
        installation: Installation = module
        return installation

    @property
    def has_cluster_mode(self) -> bool:
        """Whether hosts of this platform can form a cluster. Otherwise they run in single mode, or as a witness."""
        return self is SOLARIS

    @property
    def linux_script_shell(self) -> str:
        """The shell for scripts that expect the /bin/sh of Linux, or "" if /bin/sh will do. ksh93 has no `local`."""
        return "/bin/bash" if self is SOLARIS else ""

    def make_service_manager(self, run: Run) -> ServiceManager:
        """Return a new service manager. It remembers what it has read and written, so a process should keep one."""
        manager: ServiceManager = self._load_class("service_manager")(run)
        return manager

    def own_unit_name(self) -> str:
        """Return the host's name of the unit whose method this process is.

        In a process that is no method, the result is empty or names a service that is not Sundog's, such as sshd.
        """
        return os.environ.get(self.unit_variable, "")

    def load_parts(self, parts: tuple[str, ...] = ("commands", "host_control", "processes")) -> None:
        """Load the parts that a daemon needs when its host is failing, or after an upgrade has replaced files."""
        for part in parts:
            self._get_part(part)

    def _get_part(self, part: str) -> Any:
        if part not in self._loaded:
            self._loaded[part] = self._load_class(part)()
        return self._loaded[part]

    def _load_class(self, part: str) -> Any:
        module, _, name = self.parts[part].partition(":")
        __import__(module)
        return getattr(sys.modules[module], name)


SOLARIS = Platform(
    "solaris",
    "SMF",
    msg("SMF instances"),
    "SMF_FMRI",
    {
        "accounts": "sundog.solaris.accounts:RbacAccounts",
        "addresses": "sundog.solaris.net.own_addresses:IpadmAddresses",
        "installation": "sundog.solaris.installation",
        "commands": "sundog.solaris.service_commands:SmfCommands",
        "host_activity": "sundog.solaris.process_activity:SolarisHostActivity",
        "host_control": "sundog.solaris.host_control:SolarisHostControl",
        "processes": "sundog.solaris.process_contracts:ContractTracker",
        "service_manager": "sundog.service_managers.smf:SmfServiceManager",
    },
)
LINUX = Platform(
    "linux",
    "systemd",
    msg("systemd units"),
    "SUNDOG_UNIT",
    {
        "accounts": "sundog.linux.accounts:UnixGroupAccounts",
        "addresses": "sundog.linux.addresses:LinuxAddresses",
        "installation": "sundog.linux.installation",
        "commands": "sundog.linux.service_commands:SystemdCommands",
        "host_activity": "sundog.linux.host_activity:LinuxHostActivity",
        "host_control": "sundog.linux.host_control:LinuxHostControl",
        "processes": "sundog.linux.cgroups:CgroupTracker",
        "service_manager": "sundog.service_managers.systemd:SystemdServiceManager",
    },
)
PLATFORMS = {platform.name: platform for platform in (SOLARIS, LINUX)}


def detect() -> Platform | None:
    """Return the platform whose service manager this host has, or None on a Linux host that systemd did not boot."""
    if sys.platform != "linux" or os.path.exists(_SMF_COMMAND):  # the lab's Solaris hosts have a Linux kernel
        return SOLARIS
    return LINUX if os.path.isdir(_SYSTEMD_DIRECTORY) else None


_detected = detect()


def current() -> Platform:
    """Return the platform of this host.

    A host without a service manager can run no group, but can check and rehearse the configuration of a Solaris
    cluster. It therefore counts as Solaris. A command that needs a service manager asks `detect` first.
    """
    return PLATFORMS.get(os.environ.get(OVERRIDE_VARIABLE, "")) or _detected or SOLARIS


def of_operating_system() -> Platform:
    """Return the platform as `current` does, but Linux also for a Linux host that systemd did not boot."""
    return PLATFORMS.get(os.environ.get(OVERRIDE_VARIABLE, "")) or _detected or LINUX

"""The packages and boot environments of a virtual host: what pkg, beadm and zfs answer during a patch run."""

from sundog.system.run import CommandResult
from virtual import threads

_NO_SERVER = "Unable to contact valid package repository: https://pkg.example/\n"


class VirtualPackages:
    """`versions` has the version of the packages in each boot environment, and `offered` that of the publisher.

    pkg plans with its catalog, which stays as it is while no server answers.
    """

    def __init__(self, machine):
        self._machine = machine
        self.versions = {"omnios": 1}
        self.offered = 1
        self._catalog = 1
        self.current = "omnios"
        self.next = "omnios"
        self.once = ""  # boots the next time, in place of `next`
        self.is_temporary = False  # pkg's property temp-be-activation
        self.reboots_fast = False  # which bypasses the boot loader, and so `once`
        self._overrides = None  # the property group config_ovr of boot-config, which lasts until the next boot
        self.update_s = 8.0
        self.update_error = ""
        self.reaches_servers = True
        self.activates = True
        self.unbootable = set()  # versions
        self.state_dataset = "rpool/sundog"
        self.updates = []  # the arguments of each update that has begun

    @property
    def version(self):
        return self.versions[self.current]

    def boot(self):
        """Return whether the host comes up."""
        # libscf reads both properties or none (highlevel.c, scf_getset_boot_config_ovr).
        is_overridden = self._overrides == {"fastreboot_default": "false", "fastreboot_onpanic": "false"}
        self._overrides = None
        if self.reboots_fast and not is_overridden:
            self.current = self.next
        else:
            self.current, self.once = self.once or self.next, ""
        return self.version not in self.unbootable

    def run(self, argv, *, timeout_s, over=bool, **options):
        program = argv[0].rpartition("/")[2]
        programs = {"pkg": self._pkg, "beadm": self._beadm, "zfs": self._zfs, "svccfg": self._svccfg}
        status, out, err = programs[program](argv[1:], over)
        return CommandResult(tuple(argv), status, out, err, status < 0, 0.0)

    def _zfs(self, arguments, over):
        return 0, f"rpool/ROOT/{self.current}\n" if arguments[-1] == "/" else f"{self.state_dataset}\n", ""

    def _svccfg(self, arguments, over):
        assert arguments[:2] == ["-s", "svc:/system/boot-config:default"]
        if arguments[2:] == ["addpg", "config_ovr", "application", "P"] and self._overrides is None:
            self._overrides = {}
        elif arguments[2] == "setprop" and arguments[4:6] == ["=", "boolean:"] and self._overrides is not None:
            self._overrides[arguments[3].removeprefix("config_ovr/")] = arguments[6]
        else:
            return 1, "", "svccfg: refused"
        return 0, "", ""

    def _beadm(self, arguments, over):
        if arguments[0] == "activate":
            self.next = arguments[1]
            return 0, "", ""
        marks = {"N": self.current, "R": self.next, "T": self.once}
        flags = {name: "".join(flag for flag in marks if marks[flag] == name) for name in self.versions}
        return 0, "".join(f"{name};uuid;{flags[name]};;4096;static;1700000000\n" for name in flags), ""

    def _pkg(self, arguments, over):
        threads.sleep(1.0)
        if self.reaches_servers and "--no-refresh" not in arguments:
            self._catalog = self.offered
        if arguments[0] == "refresh":  # the publisher sundog has no origin, and always counts as updated
            failure = f"pkg: 1/2 catalogs successfully updated:\n\n{_NO_SERVER}"
            return (0, "", "") if self.reaches_servers else (3, "", failure)
        name = next((word.partition("=")[2] for word in arguments if word.startswith("--be-name=")), "")
        name = arguments[arguments.index("--be-name") + 1] if "--be-name" in arguments else name
        if name in self.versions:
            return 1, "", f"pkg update: The boot environment {name} already exists.\n"
        if self.version == self._catalog:
            return 4, "No updates available for this image.\n" + ("" if self.reaches_servers else _NO_SERVER), ""
        if "-n" in arguments:
            return 0, "", ""
        if not self.reaches_servers:
            return 1, "", _NO_SERVER
        self.updates.append(arguments)
        clone = name or f"omnios-{len(self.versions)}"
        self.versions[clone] = self.version
        for _ in range(int(self.update_s)):
            threads.sleep(1.0)
            if over():
                return -9, "", ""
        if self.update_error:
            return 1, "", self.update_error
        self.versions[clone] = self._catalog
        if self.activates:
            setattr(self, "once" if self.is_temporary else "next", clone)
        return 0, "", ""

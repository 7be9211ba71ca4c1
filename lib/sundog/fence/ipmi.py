"""A BMC by IPMI 2.0 over the LAN (RMCP+), through ipmitool(1), the host's own.

The password goes by -f FILE, never on the command line. Words as ipmitool's lib/ipmi_chassis.c and lanplus.c print
them; only with -v does it tell a login that is refused from silence.
"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import AbsPath, Address, quoted
from sundog.config.model import FenceLevel
from sundog.config.shape import Record, Report
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused, NoAnswer, secret
from sundog.solaris.run import Done, Run, run
from sundog.solaris.watchdog import program, unread

TITLE = "controller by IPMI"
EXAMPLE = "{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc}"

_USER_BYTES = 16  # IPMI 2.0, 22.28
#: Seconds that ipmitool waits for one answer, and how often it asks (-N, -R).
_ONE_ANSWER_S = 1
_TIMES = 3
#: What it says of a login that was refused, and of a controller that does not even say how to log in.
_REFUSED = ("rakp 2 hmac", "rakp 2 message indicates", "rakp 4 message", "unauthorized", "password")
_SILENT = ("Get Auth Capabilities error", "Get Channel Authentication Capabilities")


class Cipher(int):
    bounds = (1, 17)


class Params(NamedTuple):
    address: Annotated[Address, "the controller's address"]
    user: Annotated[str, "a user with the right `OPERATOR`, at most 16 bytes"]
    password_file: Annotated[AbsPath, "its password, at most 20 bytes, mode 0600"]
    cipher: Annotated[Optional[Cipher], "the cipher suite", "ipmitool's own choice"] = None


def check(node: str, spec: Record, report: Report) -> None:
    user = str(spec.value("user", ""))
    if len(user.encode()) > _USER_BYTES:
        report.refuse(
            spec["user"].mark,
            f"fence.{node}: user {quoted(user)} is longer than the {_USER_BYTES} bytes that IPMI takes",
            "give it a user with a shorter name",
        )


def device(level: FenceLevel, node: str, me: str) -> Device:
    return IpmiDevice(level, node)


class IpmiDevice(Device):
    def __init__(self, level: FenceLevel, node: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        self.params = level.params
        self.run = run

    def ready(self) -> None:
        self._tool()

    def status(self, patience_s: float) -> str:
        said = self._ask("status", patience_s).out.lower()
        if "power is off" in said:
            return OFF
        return ON if "power is on" in said else UNKNOWN

    def off(self, patience_s: float) -> None:
        self._ask("off", patience_s)

    def on(self, patience_s: float) -> None:
        self._ask("on", patience_s)

    def _ask(self, verb: str, patience_s: float) -> Done:
        tool = self._tool()
        own = self.params
        suite = [] if own.cipher is None else ["-C", str(own.cipher)]
        # By itself it asks for an administrator's session, which is refused to an operator, who may switch the power.
        argv = [
            tool,
            "-v",
            "-I",
            "lanplus",
            "-H",
            own.address,
            "-U",
            own.user,
            "-L",
            "OPERATOR",
            "-f",
            own.password_file,
            *suite,
            "-N",
            str(_ONE_ANSWER_S),
            "-R",
            str(_TIMES),
            "chassis",
            "power",
            verb,
        ]
        done = self.run(argv, timeout_s=patience_s)
        if done.ok:
            return done
        raise self._failure(done)

    def _tool(self) -> str:
        tool = program()
        if tool is None:
            raise FenceFailed("this host has no ipmitool", "pkg install ipmitool")
        path = self.params.password_file
        secret(path)  # for its mode: ipmitool would read any
        why = unread(path)
        if why:
            raise FenceFailed(f"password file {path} {why}", "")
        return tool

    def _failure(self, done: Done) -> FenceFailed:
        said = done.last_line or None
        by_hand = f"try: {' '.join(done.argv)}"
        if done.timed_out:
            return NoAnswer(f"{self.name} did not answer within {done.took_s:.0f} s", by_hand, said)
        told = next((line for line in done.said.splitlines() if any(word in line.lower() for word in _REFUSED)), "")
        if told:
            return LoginRefused(
                f"{self.name} does not take user {self.params.user} or the password in {self.params.password_file}",
                by_hand,
                told.strip("> "),
            )
        if any(word in done.said for word in _SILENT):
            return NoAnswer(f"{self.name} does not answer", by_hand, said)
        if "Unable to establish" in done.said:
            return NoAnswer(f"{self.name} does not answer, or refuses the login of {self.params.user}", by_hand, said)
        return FenceFailed(f"{self.name} refused", by_hand, said)

"""Fences a node through its BMC with IPMI 2.0 over LAN (RMCP+), using the host's ipmitool(1).

The password is passed with -f FILE, never on the command line. The parsed messages come from lib/ipmi_chassis.c and
lanplus.c of ipmitool. Only with -v does ipmitool distinguish a refused login from a BMC that does not respond.

After a reply has timed out, ipmitool begins its login again, and may take the late reply for a sign of a wrong
password. The timeout for a reply is therefore long, and a refusal after a missed reply is not believed.
"""

import re
from typing import Annotated, NamedTuple

from sundog.config.fields import AbsPath, Address, quoted
from sundog.config.model import FenceLevel
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused, NoAnswer, read_password
from sundog.messages import msg
from sundog.solaris.ipmitool import find_ipmitool, password_file_problem
from sundog.system._trusted_output import quote_trusted, quote_trusted_last_line
from sundog.system.run import CommandResult, Run, run

TITLE = "controller by IPMI"
EXAMPLE = "{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc}"

_MAX_USER_BYTES = 16  # IPMI 2.0, 22.28
#: How long ipmitool waits for one reply (-N): a part of the level's timeout, but at least these seconds.
_REPLIES_PER_TIMEOUT = 6
_MIN_REPLY_TIMEOUT_S = 2
#: How often ipmitool sends a request (-R).
_ATTEMPTS = 2
#: The key in `Device.memory` for the cipher suite that ipmitool has chosen.
_CIPHER = "cipher"
_LOGIN_FAILED_MESSAGE = "Unable to establish"
_LATE_REPLY_MESSAGES = ("no response from RAKP", "Received an Unexpected")
#: The messages of ipmitool for a refused login, and for a BMC that does not even report its login methods.
_LOGIN_REFUSED_MESSAGES = (
    "rakp 2 hmac",
    "rakp 2 message indicates",
    "rakp 4 message",
    "unauthorized",
    "password",
)
#: The RMCP+ status code 01h. It may come in any step of the login, and says nothing about the password.
_NO_SESSION_MESSAGE = "insufficient resources"
_NO_RESPONSE_MESSAGES = ("Get Auth Capabilities error", "Get Channel Authentication Capabilities")


class Cipher(int):
    bounds = (1, 17)


class Params(NamedTuple):
    address: Annotated[Address, "the controller's address"]
    user: Annotated[str, "a user with the right `OPERATOR`, at most 16 bytes"]
    password_file: Annotated[AbsPath, "its password, at most 20 bytes, mode 0600"]
    cipher: Annotated[Cipher | None, "the cipher suite", "ipmitool's own choice"] = None


def validate_keys(node: str, spec: ParsedSection, report: ProblemCollector) -> None:
    user = str(spec.value("user", ""))
    if len(user.encode()) > _MAX_USER_BYTES:
        report.refuse(
            spec["user"].mark,
            msg(
                "fence.{node}: user {user} is longer than the {max_user_bytes} bytes that IPMI takes",
                node=node,
                user=quoted(user),
                max_user_bytes=_MAX_USER_BYTES,
            ),
            msg("use a BMC user with a shorter name"),
        )


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return IpmiDevice(level, node)


class IpmiDevice(Device):
    def __init__(self, level: FenceLevel, node: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        self.params = level.params
        self.run = run

    def ready(self) -> None:
        self._check_prerequisites()

    def status(self, timeout_s: float) -> str:
        output = self._run_power_command("status", timeout_s).out.lower()
        if "power is off" in output:
            return OFF
        return ON if "power is on" in output else UNKNOWN

    def off(self, timeout_s: float) -> None:
        self._run_power_command("off", timeout_s)

    def on(self, timeout_s: float) -> None:
        self._run_power_command("on", timeout_s)

    def _run_power_command(self, verb: str, timeout_s: float) -> CommandResult:
        result = self._run_ipmitool(verb, timeout_s)
        if _may_be_wrong_cipher(result):
            # A firmware update may have disabled the suite.
            was_remembered = self.memory.pop(_CIPHER, None) is not None
            if was_remembered and result.took_s < timeout_s:
                result = self._run_ipmitool(verb, timeout_s - result.took_s)
        if not _may_be_wrong_cipher(result):
            self._remember_cipher(result)
        if result.ok:
            return result
        raise self._to_error(result)

    def _remember_cipher(self, result: CommandResult) -> None:
        """Keep ipmitool's choice. Some BMCs ignore its request for their cipher suites, which delays every call."""
        choice = re.search(r"Using best available cipher suite (\d+)", result.said)
        if choice:
            self.memory[_CIPHER] = choice[1]
        elif "Unable to Get Channel Cipher Suites" in result.said:
            self.memory[_CIPHER] = "3"  # ipmitool falls back to it without saying so

    def _run_ipmitool(self, verb: str, timeout_s: float) -> CommandResult:
        tool = self._check_prerequisites()
        params = self.params
        cipher = params.cipher or self.memory.get(_CIPHER)
        cipher_args = ["-C", str(cipher)] if cipher else []
        # By default ipmitool requests an administrator session. An operator account may switch the power, but is
        # refused such a session.
        argv = [
            tool,
            "-v",
            "-I",
            "lanplus",
            "-H",
            params.address,
            "-U",
            params.user,
            "-L",
            "OPERATOR",
            "-f",
            params.password_file,
            *cipher_args,
            "-N",
            str(max(_MIN_REPLY_TIMEOUT_S, int(self.level.timeout_s / _REPLIES_PER_TIMEOUT))),
            "-R",
            str(_ATTEMPTS),
            "chassis",
            "power",
            verb,
        ]
        return self.run(argv, timeout_s=timeout_s)

    def _check_prerequisites(self) -> str:
        """Check that ipmitool and the password file are usable, and return the path of ipmitool. Raises FenceFailed."""
        tool = find_ipmitool()
        if tool is None:
            raise FenceFailed(msg("this host has no ipmitool"), "pkg install ipmitool")
        path = self.params.password_file
        read_password(path)  # checks the file's mode, which ipmitool ignores
        problem = password_file_problem(path)
        if problem:
            raise FenceFailed(msg("password file {path} {problem}", path=path, problem=problem), "")
        return tool

    def _to_error(self, result: CommandResult) -> FenceFailed:
        output = quote_trusted_last_line(result) or None
        remedy = msg("try: {command}", command=" ".join(result.argv))
        if any(phrase in result.said for phrase in _LATE_REPLY_MESSAGES):
            return NoAnswer(
                msg("{name} does not answer the login in time", name=self.name),
                msg("raise the level's 'timeout'"),
                output,
            )
        if result.timed_out:
            return NoAnswer(
                msg("{name} did not answer within {took_s:.0f} s", name=self.name, took_s=result.took_s), remedy, output
            )
        if _NO_SESSION_MESSAGE in result.said.lower():
            return FenceFailed(
                msg("{name} has no free session", name=self.name),
                msg("let other programs query this controller less often, or reset the controller"),
                output,
            )
        refusal = _find_refusal(result)
        if refusal:
            return LoginRefused(
                msg(
                    "{name} rejects user {user} or the password in {password_file}",
                    name=self.name,
                    user=self.params.user,
                    password_file=self.params.password_file,
                ),
                remedy,
                quote_trusted(refusal).strip("> "),
            )
        if any(phrase in result.said for phrase in _NO_RESPONSE_MESSAGES):
            return NoAnswer(msg("{name} does not answer", name=self.name), remedy, output)
        if _LOGIN_FAILED_MESSAGE in result.said:
            return NoAnswer(
                msg("{name} does not answer, or refuses the login of {user}", name=self.name, user=self.params.user),
                remedy,
                output,
            )
        return FenceFailed(msg("{name} refused the command", name=self.name), remedy, output)


def _find_refusal(result: CommandResult) -> str:
    """Return the line of the output that reports a refused login, or ""."""
    lines = result.said.splitlines()
    return next((line for line in lines if any(phrase in line.lower() for phrase in _LOGIN_REFUSED_MESSAGES)), "")


def _may_be_wrong_cipher(result: CommandResult) -> bool:
    """Return whether the login failed without another known cause. BMCs differ in how they refuse a cipher suite."""
    other_causes = (*_NO_RESPONSE_MESSAGES, *_LATE_REPLY_MESSAGES, _NO_SESSION_MESSAGE)
    has_other_cause = any(phrase in result.said for phrase in other_causes)
    return _LOGIN_FAILED_MESSAGE in result.said and not has_other_cause and not _find_refusal(result)

"""A BMC by Redfish (DMTF DSP0266, schema ComputerSystem): PowerState, and the action ComputerSystem.Reset.

HTTPS with Basic authentication, or with a session where that is switched off (DSP0266, 13.3.4). The certificate is
checked against `certificate`, a file of PEM, or not at all.
"""

import base64
import contextlib
import http.client
import json
import ssl
import threading
import time
from typing import Annotated, Any, Mapping, NamedTuple, Optional
from urllib.parse import urljoin, urlsplit

from sundog.config.fields import AbsPath, Address, Field
from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused, NoAnswer, secret
from sundog.link import pinned
from sundog.text import clean

TITLE = "controller by Redfish"
EXAMPLE = (
    "{type: redfish, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, certificate: /etc/sundog/bmc.pem}"
)

ROOT = "/redfish/v1/"
SYSTEMS = ROOT + "Systems"
SESSIONS = ROOT + "SessionService/Sessions"
RESET = "#ComputerSystem.Reset"
_LARGEST = 1 << 20
_MOVED = (301, 302, 307, 308)
_GOODBYE_S = 5.0
#: PowerState, as the schema has it. Only "Off" is off: one on its way there still has power.
_STATES: Mapping[str, str] = {"On": ON, "PoweringOn": ON, "PoweringOff": ON, "Paused": ON, "Off": OFF}


class Certificate(Field):
    """A file of PEM certificates, or the word that none is looked at."""

    kind = "a certificate"
    example = "/etc/sundog/bmc.pem, or unchecked"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text == "unchecked" else AbsPath.objection(text)


class ResourcePath(Field):
    """The path of a ComputerSystem (DMTF DSP0266)."""

    kind = "a Redfish path"
    example = "/redfish/v1/Systems/1"

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            ""
            if text.startswith("/redfish/") and text.isprintable() and " " not in text
            else "it does not begin with '/redfish/', or has a blank"
        )


class Port(int):
    bounds = (1, 65535)


class Params(NamedTuple):
    address: Annotated[Address, "the controller's address"]
    user: Annotated[str, "a user who may switch the power"]
    password_file: Annotated[AbsPath, "its password, mode 0600"]
    certificate: Annotated[Certificate, "PEM of the controller or of its issuer, whatever their dates"]
    system: Annotated[ResourcePath, "the ComputerSystem", "the only one that there is"] = ResourcePath("")
    port: Annotated[Port, "TCP port"] = Port(443)


class Answer(NamedTuple):
    """`location`: where it sends us, or what it has made. `token`: of a new session."""

    status: int
    text: bytes
    location: str = ""
    token: str = ""


def device(level: FenceLevel, node: str, me: str) -> Device:
    return RedfishDevice(level, node)


class RedfishDevice(Device):
    resumes = True  # until the service has said otherwise
    unsaid = "'system' must be the path of a ComputerSystem, which has a PowerState"

    def __init__(self, level: FenceLevel, node: str) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        self.params = level.params
        self._token = self._session = ""  # once Basic authentication was refused

    def ready(self) -> None:
        secret(self.params.password_file)
        self._context()

    def status(self, patience_s: float) -> str:
        until = time.monotonic() + patience_s
        system = self._get(self._system(until), until)
        state = _STATES.get(str(system.get("PowerState")), UNKNOWN)
        if state == OFF:
            self.resumes = self._suspends(system, until)
        return state

    def off(self, patience_s: float) -> None:
        self._reset("ForceOff", patience_s)

    def on(self, patience_s: float) -> None:
        self._reset("On", patience_s)

    def close(self) -> None:
        """A controller has room for some sessions only. Nobody waits for its answer."""
        if self._session:
            with contextlib.suppress(RuntimeError):  # no thread: it ends by itself, later
                threading.Thread(target=self._log_out, daemon=True, name="redfish").start()

    def _suspends(self, system: Mapping[str, Any], until: float) -> bool:
        """May "Off" be a machine that was suspended to a disk? Yes, unless the service says what it can do, and not
        that."""
        action = _mapping(_mapping(system.get("Actions")).get(RESET))
        kinds = action.get("ResetType@Redfish.AllowableValues")
        told = action.get("@Redfish.ActionInfo")
        if not isinstance(kinds, list) and isinstance(told, str):
            parameters = self._get(told, until).get("Parameters")
            kinds = (
                next(
                    (one.get("AllowableValues") for one in parameters if _mapping(one).get("Name") == "ResetType"), None
                )
                if isinstance(parameters, list)
                else None
            )
        return not isinstance(kinds, list) or "Suspend" in kinds

    def _system(self, until: float) -> str:
        """The path of the system: as configured, or the only one that the service has."""
        if self.params.system:
            return self.params.system
        members = self._get(SYSTEMS, until).get("Members")
        paths = [one.get("@odata.id") for one in members if isinstance(one, dict)] if isinstance(members, list) else []
        if len(paths) != 1 or not isinstance(paths[0], str):
            raise FenceFailed(
                f"{self.name} has {len(paths)} systems under {SYSTEMS}",
                "say which is meant by 'system: PATH'",
                ", ".join(map(str, paths)) or None,
            )
        return paths[0]

    def _reset(self, kind: str, patience_s: float) -> None:
        until = time.monotonic() + patience_s
        path = self._system(until)
        action = _mapping(_mapping(self._get(path, until).get("Actions")).get(RESET))
        target = action.get("target") or f"{path}/Actions/ComputerSystem.Reset"
        self._exchange("POST", str(target), until, {"ResetType": kind})

    def _get(self, path: str, until: float) -> dict[str, Any]:
        return self._exchange("GET", path, until)

    def _exchange(self, verb: str, path: str, until: float, body: Optional[dict[str, str]] = None) -> dict[str, Any]:
        """One redirect is followed: some controllers send who asks for /redfish/v1/Systems to /redfish/v1/Systems/."""
        answer = self._asked(verb, path, until, body)
        if answer.status == 401 and not self._token:
            login = self._log_in(until)
            if self._token:
                answer = self._asked(verb, path, until, body)
            elif login.status == 403:
                answer = login  # it says why; a 401 may only be for Basic authentication
        if answer.status in _MOVED and answer.location:
            path = self._moved(verb, path, answer.location)
            answer = self._asked(verb, path, until, body)
        return self._understood(verb, path, answer.status, answer.text)

    def _log_in(self, until: float) -> Answer:
        """Begin a session, for a service that takes no Basic authentication."""
        links = _mapping(_mapping(_read(self._asked("GET", ROOT, until, None, login=False).text)).get("Links"))
        path = str(_mapping(links.get("Sessions")).get("@odata.id") or SESSIONS)
        login = {"UserName": self.params.user, "Password": secret(self.params.password_file)}
        made = self._asked("POST", path, until, login, login=False)
        if made.status in _MOVED and made.location:
            made = self._asked("POST", self._moved("POST", path, made.location), until, login, login=False)
        if 200 <= made.status < 300 and made.token:
            self._token = made.token
            self._session = urlsplit(made.location).path
        return made

    def _log_out(self) -> None:
        with contextlib.suppress(FenceFailed):
            self._asked("DELETE", self._session, time.monotonic() + _GOODBYE_S, None)

    def _moved(self, verb: str, path: str, location: str) -> str:
        """The path on this host that a redirect names. Another host would be given the password: raises FenceFailed."""
        try:
            to = urlsplit(urljoin(path, location))
            elsewhere = to.hostname not in (None, self.params.address.lower())
        except ValueError:
            elsewhere = True
        if elsewhere:
            raise FenceFailed(f"{self.name} sends {verb} {path} to another host", self._by_hand(path), location)
        return to._replace(scheme="", netloc="").geturl()

    def _asked(self, verb: str, path: str, until: float, body: Optional[dict[str, str]], login: bool = True) -> Answer:
        own = self.params
        left_s = until - time.monotonic()
        if left_s <= 0:
            raise NoAnswer(f"{self.name} did not answer in time", self._by_hand(path))
        headers = {"Accept": "application/json", "Content-Type": "application/json"}
        if login and self._token:
            headers["X-Auth-Token"] = self._token
        elif login:
            basic = base64.b64encode(f"{own.user}:{secret(own.password_file)}".encode()).decode()
            headers["Authorization"] = f"Basic {basic}"
        # getaddrinfo refuses a subclass of int.
        connection = http.client.HTTPSConnection(own.address, int(own.port), timeout=left_s, context=self._context())
        try:
            connection.request(verb, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            return Answer(
                answer.status,
                answer.read(_LARGEST),
                answer.getheader("Location") or "",
                answer.getheader("X-Auth-Token") or "",
            )
        except ssl.SSLCertVerificationError as error:
            raise FenceFailed(
                f"{self.name} shows another certificate than those in {own.certificate}",
                f"if it has a new one: openssl s_client -connect {self._place()} < /dev/null | "
                f"openssl x509 > {own.certificate}",
                error.verify_message,
            ) from None
        except (OSError, http.client.HTTPException) as error:
            raise NoAnswer(f"{self.name} does not answer {verb} {path}", self._by_hand(path), str(error)) from None
        finally:
            connection.close()

    def _understood(self, verb: str, path: str, status: int, text: bytes) -> dict[str, Any]:
        said = f"status {status} {_told(text)}".strip()
        if status == 401:
            raise LoginRefused(
                f"{self.name} does not take user {self.params.user} or the password in {self.params.password_file}",
                self._by_hand(path),
                said,
            )
        if status == 403:
            # Also for a password that is to be changed first: only the controller's own words tell.
            raise LoginRefused(
                f"{self.name} does not let user {self.params.user} {verb} {path}", self._by_hand(path), said
            )
        if not 200 <= status < 300:
            raise FenceFailed(f"{self.name} refused {verb} {path}", self._by_hand(path), said)
        found = _read(text or b"{}")
        if not isinstance(found, dict):
            raise FenceFailed(
                f"{self.name} answers {path} with something that is no JSON object",
                "is it a Redfish service?",
                clean(text, 60),
            )
        return found

    def _by_hand(self, path: str) -> str:
        return f"try: curl -k -u {self.params.user} https://{self._place()}{path}"

    def _place(self) -> str:
        address = self.params.address
        return f"{f'[{address}]' if ':' in address else address}:{self.params.port}"

    def _context(self) -> ssl.SSLContext:
        file = self.params.certificate
        try:
            return pinned.context("" if file == "unchecked" else file)
        except (OSError, ssl.SSLError) as error:
            raise FenceFailed(f"certificate {file}: {error}", "write the BMC's certificate into it, as PEM") from None


def _read(text: bytes) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return None


def _mapping(value: Any) -> Mapping[str, Any]:
    """What is there, if it is one: services are not all as the schema has them."""
    return value if isinstance(value, dict) else {}


def _told(text: bytes) -> str:
    """The service's own words for what went wrong (DSP0266, 8.6)."""
    error = _mapping(_mapping(_read(text)).get("error"))
    more = error.get("@Message.ExtendedInfo")
    parts: list[Any] = [_mapping(one).get("Message") for one in more] if isinstance(more, list) else []
    words = [one for one in (*parts, error.get("message")) if isinstance(one, str) and one]
    return clean(" ".join(words[: len(parts)] or words), 400) or clean(text, 200)

"""Fences a node through its BMC with Redfish (DMTF DSP0266): PowerState and the action Reset of a ComputerSystem.

Requests use HTTPS with Basic authentication, or with a session if Basic authentication is disabled (DSP0266, 13.3.4).
The BMC's certificate is verified against the PEM file `certificate`, unless that key is "unchecked".

The status 401 does not tell a wrong password from disabled Basic authentication, and trying both ways would count as
two failed logins. The first contact therefore checks the password with a session. After a refusal, the other way is
left to the next call.

OpenBMC takes the system's state from its record of the host, which may be "Off" for a running host after the BMC has
restarted. The state of the system's chassis is therefore read too.
"""

import base64
import contextlib
import http.client
import json
import ssl
import threading
import time
from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple
from urllib.parse import urljoin, urlsplit

from sundog.config.fields import AbsPath, Address, Field
from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused, NoAnswer, read_password
from sundog.fence.parts.https import PinnedConnection
from sundog.messages import msg, text_of
from sundog.net import bounded_http, pinned_tls
from sundog.system._trusted_output import quote_trusted

TITLE = "controller by Redfish"
EXAMPLE = (
    "{type: redfish, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, certificate: /etc/sundog/bmc.pem}"
)

ROOT = "/redfish/v1/"
SYSTEMS = ROOT + "Systems"
SESSIONS = ROOT + "SessionService/Sessions"
RESET = "#ComputerSystem.Reset"
_MAX_RESPONSE_BYTES = 1 << 20
_REDIRECT_STATUSES = (301, 302, 307, 308)
_LOGOUT_TIMEOUT_S = 5.0
#: The values of PowerState in the schema. Only "Off" counts as off: a system that is powering off still has power.
_STATES: Mapping[str, str] = {"On": ON, "PoweringOn": ON, "PoweringOff": ON, "Paused": ON, "Off": OFF}
#: The key in `Device.memory` for the next way to log in, and its values. It is absent before the first contact.
_LOGIN = "login"
_BASIC = "basic"
_SESSION = "session"
_BASIC_THEN_SESSION = "basic-then-session"
#: The key in `Device.memory` for the paths of the chassis that have read "On", one on each line.
_POWERED_CHASSIS = "powered_chassis"
#: This key is in `Device.memory` if a power-off has left the chassis "On", until it reads "Off".
_CHASSIS_STAYED_ON = "chassis_stayed_on"


class Certificate(Field):
    """The path of a PEM file with certificates, or "unchecked" to skip verification."""

    kind = msg("a certificate")
    example = msg("/etc/sundog/bmc.pem, or unchecked")

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text == "unchecked" else AbsPath.objection(text)


class ResourcePath(Field):
    """The path of a ComputerSystem (DMTF DSP0266)."""

    kind = msg("a Redfish path")
    example = "/redfish/v1/Systems/1"

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            ""
            if text.startswith("/redfish/") and text.isprintable() and " " not in text
            else msg("it does not begin with '/redfish/', or contains a space")
        )


class Port(int):
    bounds = (1, 65535)


class Params(NamedTuple):
    address: Annotated[Address, "the controller's address"]
    user: Annotated[str, "a user who may switch the power"]
    password_file: Annotated[AbsPath, "its password, mode 0600"]
    certificate: Annotated[Certificate, "PEM of the controller or of its issuer, whatever their dates"]
    system: Annotated[ResourcePath, "the ComputerSystem", "the only system"] = ResourcePath("")
    port: Annotated[Port, "TCP port"] = Port(443)


class RedfishResponse(NamedTuple):
    """An HTTP response. `location` is the target of a redirect or a new resource, and `token` belongs to a
    new session.
    """

    status: int
    text: bytes
    location: str = ""
    token: str = ""


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return RedfishDevice(level, node)


class RedfishDevice(Device):
    resumes = True  # until the service shows that it cannot suspend
    unsaid = msg("'system' must be the path of a ComputerSystem; check its PowerState and that of its chassis")

    def __init__(self, level: FenceLevel, node: str) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Params)
        self.params = level.params
        self._token = self._session = ""  # set while a session exists
        self._has_begun = False
        self._has_requested_off = False
        self._system: Mapping[str, Any] = {}  # as `status` last read it
        self._chassis: Mapping[str, str] = {}  # the state of each chassis by its path, as `status` last read it

    def ready(self) -> None:
        read_password(self.params.password_file)
        self._tls_context()

    def status(self, timeout_s: float) -> str:
        deadline = time.monotonic() + timeout_s
        system = self._system = self._get(self._system_path(deadline), deadline)
        state = _STATES.get(str(system.get("PowerState")), UNKNOWN)
        self._chassis = self._read_chassis(system, deadline)
        if state == OFF:
            state = self._chassis_state()
            if state == ON and self._has_requested_off:
                self.memory[_CHASSIS_STAYED_ON] = "yes"
        if state == ON:
            powered = {path for path, power in self._chassis.items() if power == ON}
            self.memory[_POWERED_CHASSIS] = "\n".join(sorted(powered.union(self._powered_chassis())))
        if state == OFF:
            self.memory.pop(_CHASSIS_STAYED_ON, None)
            self.resumes = self._may_be_suspended(system, deadline)
        return state

    def off_may_mean_suspended(self, timeout_s: float) -> bool:
        return self._may_be_suspended(self._system, time.monotonic() + timeout_s)

    def cross_check_on(self, timeout_s: float) -> None:
        if ON not in self._chassis.values():
            raise FenceFailed(msg("{name} does not report that the system's chassis has power", name=self.name), "")

    def cross_check_off(self, timeout_s: float) -> None:
        if not any(self._chassis.get(path) == OFF for path in self._powered_chassis()):
            raise FenceFailed(
                msg("{name} reports that the system is off, but not that its chassis lost power", name=self.name), ""
            )

    def check_power_off(self) -> None:
        if _CHASSIS_STAYED_ON in self.memory:
            raise FenceFailed(
                msg("{name} still reported the chassis as on after its last power-off", name=self.name),
                msg("update the controller's firmware and fence the node again, or use the type ipmi"),
            )

    def off(self, timeout_s: float) -> None:
        self._reset("ForceOff", timeout_s)
        self._has_requested_off = True

    def on(self, timeout_s: float) -> None:
        self._reset("On", timeout_s)

    def close(self) -> None:
        """Log out in the background, because a BMC allows only a few sessions."""
        if self._session:
            with contextlib.suppress(RuntimeError):  # without a thread, the session expires by itself
                threading.Thread(target=self._log_out, daemon=True, name="redfish").start()

    def _read_chassis(self, system: Mapping[str, Any], deadline: float) -> dict[str, str]:
        """Return the state of each chassis of the system, except for those that stay on for other systems."""
        states = {}
        for path in _linked_paths(system, "Chassis"):
            chassis = self._get(path, deadline)
            is_enclosure = chassis.get("ChassisType") in ("Enclosure", "Rack") and _linked_paths(chassis, "Contains")
            if not is_enclosure and len(_linked_paths(chassis, "ComputerSystems")) <= 1:
                states[path] = _STATES.get(str(chassis.get("PowerState")), UNKNOWN)
        return states

    def _powered_chassis(self) -> list[str]:
        return self.memory.get(_POWERED_CHASSIS, "").splitlines()

    def _chassis_state(self) -> str:
        """Return the state of a system that reads "Off". Its word stands alone only if no chassis has had a state."""
        powered = self._powered_chassis()
        if any(self._chassis.get(path) == OFF for path in powered or self._chassis):
            return OFF  # another chassis may be an enclosure that does not say so
        if ON in self._chassis.values():
            return ON
        return UNKNOWN if powered else OFF

    def _may_be_suspended(self, system: Mapping[str, Any], deadline: float) -> bool:
        """Return whether "Off" may mean suspended to disk: True unless the service lists its reset types without
        Suspend.
        """
        action = _as_mapping(_as_mapping(system.get("Actions")).get(RESET))
        reset_types = action.get("ResetType@Redfish.AllowableValues")
        info_path = action.get("@Redfish.ActionInfo")
        if not isinstance(reset_types, list) and isinstance(info_path, str):
            parameters = self._get(info_path, deadline).get("Parameters")
            reset_types = (
                next(
                    (
                        item.get("AllowableValues")
                        for item in parameters
                        if _as_mapping(item).get("Name") == "ResetType"
                    ),
                    None,
                )
                if isinstance(parameters, list)
                else None
            )
        return not isinstance(reset_types, list) or "Suspend" in reset_types

    def _system_path(self, deadline: float) -> str:
        """Return the path of the system: the configured one, or the only one that the service has."""
        if self.params.system:
            return self.params.system
        members = self._get(SYSTEMS, deadline).get("Members")
        paths = (
            [item.get("@odata.id") for item in members if isinstance(item, dict)] if isinstance(members, list) else []
        )
        if len(paths) != 1 or not isinstance(paths[0], str):
            raise FenceFailed(
                msg("{name} has {count} systems under {systems}", name=self.name, count=len(paths), systems=SYSTEMS),
                msg("select one with 'system: PATH'"),
                ", ".join(map(str, paths)) or None,
            )
        return paths[0]

    def _reset(self, reset_type: str, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        path = self._system_path(deadline)
        action = _as_mapping(_as_mapping(self._get(path, deadline).get("Actions")).get(RESET))
        target = action.get("target") or f"{path}/Actions/ComputerSystem.Reset"
        self._request_json("POST", str(target), deadline, {"ResetType": reset_type})

    def _get(self, path: str, deadline: float) -> dict[str, Any]:
        return self._request_json("GET", path, deadline)

    def _request_json(
        self, method: str, path: str, deadline: float, body: dict[str, str] | None = None
    ) -> dict[str, Any]:
        """Send a request, logging in if necessary, and return the JSON object in the response.

        One redirect is followed, because some BMCs redirect /redfish/v1/Systems to /redfish/v1/Systems/.
        """
        response = self._send_with_login(method, path, deadline, body)
        if response.status in _REDIRECT_STATUSES and response.location:
            path = self._redirect_path(method, path, response.location)
            response = self._send_with_login(method, path, deadline, body)
        return self._parse_response(method, path, response.status, response.text)

    def _send_with_login(self, method: str, path: str, deadline: float, body: dict[str, str] | None) -> RedfishResponse:
        """Send a request, and return its response, or that of a refused login."""
        way = self.memory.get(_LOGIN)
        login = None
        if not self._has_begun and way in (None, _SESSION):
            sessions = self._sessions_path(deadline)
            login = self._log_in(sessions or SESSIONS, deadline) if sessions or way else None
            if login is not None and login.status == 401:
                self.memory[_LOGIN] = way or _BASIC
                return login
            self.memory[_LOGIN] = way or _BASIC_THEN_SESSION
        self._has_begun = True
        response = self._send_request(method, path, deadline, body)
        if self._token:
            return response
        if 200 <= response.status < 300:
            self.memory[_LOGIN] = _BASIC
        if response.status != 401:
            return response
        self.memory.pop(_LOGIN, None)
        if login is None and way != _BASIC:
            login = self._log_in(self._sessions_path(deadline) or SESSIONS, deadline)
        if self._token:
            self.memory[_LOGIN] = _SESSION
            return self._send_request(method, path, deadline, body)
        # A 403 gives the reason, whereas the 401 may concern only Basic authentication.
        return login if login is not None and login.status == 403 else response

    def _sessions_path(self, deadline: float) -> str:
        """Return the path of the service's sessions, or "" if it names none."""
        root = _as_mapping(_parse_json(self._send_request("GET", ROOT, deadline, None, login=False).text))
        return str(_as_mapping(_as_mapping(root.get("Links")).get("Sessions")).get("@odata.id") or "")

    def _log_in(self, path: str, deadline: float) -> RedfishResponse:
        """Create a session."""
        login = {"UserName": self.params.user, "Password": read_password(self.params.password_file)}
        response = self._send_request("POST", path, deadline, login, login=False)
        if response.status in _REDIRECT_STATUSES and response.location:
            response = self._send_request(
                "POST", self._redirect_path("POST", path, response.location), deadline, login, login=False
            )
        if 200 <= response.status < 300 and response.token:
            self._token = response.token
            self._session = urlsplit(response.location).path
        return response

    def _log_out(self) -> None:
        with contextlib.suppress(FenceFailed):
            self._send_request("DELETE", self._session, time.monotonic() + _LOGOUT_TIMEOUT_S, None)

    def _redirect_path(self, method: str, path: str, location: str) -> str:
        """Return the path that a redirect names.

        Raises FenceFailed for another host, which would receive the password.
        """
        try:
            target = urlsplit(urljoin(path, location))
            is_other_host = target.hostname not in (None, self.params.address.lower())
        except ValueError:
            is_other_host = True
        if is_other_host:
            raise FenceFailed(
                msg("{name} redirects {method} {path} to another host", name=self.name, method=method, path=path),
                self._remedy(path),
                location,
            )
        return target._replace(scheme="", netloc="").geturl()

    def _send_request(
        self, method: str, path: str, deadline: float, body: dict[str, str] | None, login: bool = True
    ) -> RedfishResponse:
        params = self.params
        remaining_s = deadline - time.monotonic()
        if remaining_s <= 0:
            raise NoAnswer(msg("{name} did not answer in time", name=self.name), self._remedy(path))
        headers = {"Accept": "application/json", "Content-Type": "application/json"}
        if login and self._token:
            headers["X-Auth-Token"] = self._token
        elif login:
            basic = base64.b64encode(f"{params.user}:{read_password(params.password_file)}".encode()).decode()
            headers["Authorization"] = f"Basic {basic}"
        connection = PinnedConnection(params.address, params.port, remaining_s, self._tls_context, params.certificate)
        try:
            text = None if body is None else json.dumps(body)
            reply = bounded_http.request(
                connection, method, path, headers, text, deadline=deadline, max_bytes=_MAX_RESPONSE_BYTES
            )
            return RedfishResponse(
                reply.status, reply.body, reply.headers.get("Location", ""), reply.headers.get("X-Auth-Token", "")
            )
        except ssl.SSLCertVerificationError as error:
            raise FenceFailed(
                msg(
                    "{name} presents a certificate that does not match {certificate}",
                    name=self.name,
                    certificate=params.certificate,
                ),
                msg(
                    "if it has a new one: openssl s_client -connect {host_and_port} < /dev/null > bmc.pem && "
                    "openssl x509 -in bmc.pem -out {certificate}",
                    host_and_port=self._host_and_port(),
                    certificate=params.certificate,
                ),
                error.verify_message,
            ) from None
        except (OSError, http.client.HTTPException) as error:
            raise NoAnswer(
                msg("{name} does not answer {method} {path}", name=self.name, method=method, path=path),
                self._remedy(path),
                text_of(error),
            ) from None

    def _parse_response(self, method: str, path: str, status: int, text: bytes) -> dict[str, Any]:
        output = _error_message(text).rstrip()
        detail = msg("status {status}", status=status) + (f" {output}" if output else "")
        if status == 401:
            raise LoginRefused(
                msg(
                    "{name} rejects user {user} or the password in {password_file}",
                    name=self.name,
                    user=self.params.user,
                    password_file=self.params.password_file,
                ),
                self._remedy(path),
                detail,
            )
        if status == 403:
            # A password that must be changed first also gives 403. Only the BMC's message shows the difference.
            raise LoginRefused(
                msg(
                    "{name} does not let user {user} {method} {path}",
                    name=self.name,
                    user=self.params.user,
                    method=method,
                    path=path,
                ),
                self._remedy(path),
                detail,
            )
        if not 200 <= status < 300:
            raise FenceFailed(
                msg("{name} refused {method} {path}", name=self.name, method=method, path=path),
                self._remedy(path),
                detail,
            )
        document = _parse_json(text or b"{}")
        if not isinstance(document, dict):
            raise FenceFailed(
                msg("{name} answers {path} with something that is not a JSON object", name=self.name, path=path),
                msg("check that it is a Redfish service"),
                quote_trusted(text, 60),
            )
        return document

    def _remedy(self, path: str) -> str:
        return msg(
            "try: curl -k -u {user} https://{host_and_port}{path}",
            user=self.params.user,
            host_and_port=self._host_and_port(),
            path=path,
        )

    def _host_and_port(self) -> str:
        address = self.params.address
        return f"{f'[{address}]' if ':' in address else address}:{self.params.port}"

    def _tls_context(self) -> ssl.SSLContext:
        file = self.params.certificate
        try:
            return pinned_tls.create_client_context("" if file == "unchecked" else file)
        except (OSError, ssl.SSLError) as error:
            raise FenceFailed(
                msg("certificate {file}: {error}", file=file, error=error),
                msg("write the BMC's certificate into it, as PEM"),
            ) from None


def _parse_json(text: bytes) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return None


def _as_mapping(value: Any) -> Mapping[str, Any]:
    """Return `value` if it is a mapping, else an empty one. Not all services follow the schema."""
    return value if isinstance(value, dict) else {}


def _linked_paths(resource: Mapping[str, Any], name: str) -> list[str]:
    links = _as_mapping(resource.get("Links")).get(name)
    paths = [_as_mapping(link).get("@odata.id") for link in links] if isinstance(links, list) else []
    return [path for path in paths if isinstance(path, str)]


def _error_message(text: bytes) -> str:
    """Return the service's own error message (DSP0266, 8.6)."""
    error = _as_mapping(_as_mapping(_parse_json(text)).get("error"))
    extended_info = error.get("@Message.ExtendedInfo")
    parts: list[Any] = (
        [_as_mapping(item).get("Message") for item in extended_info] if isinstance(extended_info, list) else []
    )
    messages = [item for item in (*parts, error.get("message")) if isinstance(item, str) and item]
    return quote_trusted(" ".join(messages[: len(parts)] or messages), 400) or quote_trusted(text, 200)

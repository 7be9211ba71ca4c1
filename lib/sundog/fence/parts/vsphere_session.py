"""A session with the vSphere Web Services API (SOAP) of one vCenter or ESXi host.

Deadlines are times of `time.monotonic`. The server requires the arguments of a method in the order of its schema.
"""

import contextlib
import html
import threading
import time
from typing import NamedTuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from sundog.fence.parts.device import FenceFailed, LoginRefused, NoAnswer, read_password
from sundog.fence.parts.https import HttpsServer, Response
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted
from sundog.text import clean

_ENVELOPE = (
    '<?xml version="1.0" encoding="UTF-8"?>'
    '<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/">'
    '<s:Body><{method} xmlns="urn:vim25">{arguments}</{method}></s:Body></s:Envelope>'
)
_HEADERS = {"Content-Type": "text/xml; charset=utf-8", "SOAPAction": '"urn:vim25/6.0"'}
_XSI_TYPE = "{http://www.w3.org/2001/XMLSchema-instance}type"
_LOGIN_FAULTS = ("InvalidLogin", "NoPermission", "PasswordExpired")
_LOGOUT_TIMEOUT_S = 5.0
_TASK_POLL_INTERVAL_S = 0.2


class VsphereFault(FenceFailed):
    """A method or a task has failed. `kind` is the fault's type, and `details` has its fields."""

    def __init__(self, server: HttpsServer, fault: Element | None, message: str) -> None:
        fault = Element("Unknown") if fault is None else fault
        self.kind = fault.get(_XSI_TYPE, fault.tag.removesuffix("Fault")).rpartition(":")[2]
        self.details = {child.tag: quote_trusted(child.text or "", 200) for child in fault}
        super().__init__(
            msg(
                "{name}: {host} reports the fault {kind}",
                name=server.name,
                host=server.host,
                kind=clean(self.kind, 60),
            ),
            msg("see the guest's tasks and events in the vSphere Client"),
            quote_trusted(message, 400) or None,
        )


class ManagedObject(NamedTuple):
    type: str
    id: str

    def to_xml(self, tag: str) -> str:
        return f'<{tag} type="{self.type}">{html.escape(self.id)}</{tag}>'


class VsphereSession:
    """Logs in when first used, and again if the session expires. Methods raise FenceFailed."""

    def __init__(self, server: HttpsServer, user: str, password_file: str) -> None:
        self.server = server
        self._user = user
        self._password_file = password_file
        self._content = Element("returnval")  # the server's ServiceContent
        self._cookie = ""
        self._session_key = ""
        self._refusal: LoginRefused | None = None  # another attempt would help to lock the account
        self._login_lock = threading.Lock()

    @property
    def is_vcenter(self) -> bool:
        return self._content.findtext("about/apiType") == "VirtualCenter"

    def find_guests(self, uuid: str, deadline: float) -> list[ManagedObject]:
        """Return the virtual machines with this BIOS UUID that the user may see."""
        self._log_in(deadline)
        arguments = _text_element("uuid", uuid) + _text_element("vmSearch", "true")
        reply = self._call("FindAllByUuid", self._service("SearchIndex"), arguments, deadline)
        return [ManagedObject("VirtualMachine", item.text or "") for item in reply.findall("returnval")]

    def read_properties(self, target: ManagedObject, paths: tuple[str, ...], deadline: float) -> dict[str, Element]:
        """Return those of the properties that have a value."""
        self._log_in(deadline)
        wanted = _text_element("type", target.type) + "".join(_text_element("pathSet", path) for path in paths)
        spec = f"<specSet><propSet>{wanted}</propSet><objectSet>{target.to_xml('obj')}</objectSet></specSet>"
        reply = self._call("RetrievePropertiesEx", self._service("PropertyCollector"), spec + "<options/>", deadline)
        properties = reply.findall("returnval/objects/propSet")
        return {item.findtext("name", ""): value for item in properties for value in item.findall("val")}

    def lacks_privilege(self, target: ManagedObject, privilege: str, deadline: float) -> bool:
        """Return True only if the server says that the current session lacks this privilege."""
        session = _text_element("sessionId", self._session_key)
        arguments = target.to_xml("entity") + session + _text_element("privId", privilege)
        try:
            reply = self._send("HasPrivilegeOnEntity", self._service("AuthorizationManager"), arguments, deadline)
        except FenceFailed:
            return False
        return reply.findtext("returnval") == "false"

    def run_task(self, method: str, target: ManagedObject, deadline: float) -> None:
        """Start a task, and wait for its success. After NoAnswer, it may still run."""
        self._log_in(deadline)
        task = ManagedObject("Task", self._call(method, target, "", deadline).findtext("returnval", ""))
        while True:
            info = self.read_properties(task, ("info",), deadline).get("info", Element("val"))
            if info.findtext("state") == "success":
                return
            if info.findtext("state") == "error":
                raise VsphereFault(self.server, info.find("error/fault"), info.findtext("error/localizedMessage", ""))
            if deadline - time.monotonic() < 2 * _TASK_POLL_INTERVAL_S:
                raise NoAnswer(
                    msg(
                        "{name}: {host} has not finished {method} in time",
                        name=self.server.name,
                        host=self.server.host,
                        method=method,
                    ),
                    msg("see the guest's tasks and events in the vSphere Client"),
                )
            time.sleep(_TASK_POLL_INTERVAL_S)

    def log_out(self) -> None:
        """End the session, if there is one. If that fails, it expires by itself."""
        with self._login_lock, contextlib.suppress(FenceFailed):
            if self._cookie:
                self._send("Logout", self._service("SessionManager"), "", time.monotonic() + _LOGOUT_TIMEOUT_S)
                self._cookie = ""

    def _service(self, kind: str) -> ManagedObject:
        return ManagedObject(kind, self._content.findtext(kind[0].lower() + kind[1:], ""))

    def _call(self, method: str, target: ManagedObject, arguments: str, deadline: float) -> Element:
        try:
            return self._send(method, target, arguments, deadline)
        except VsphereFault as fault:
            if fault.kind != "NotAuthenticated":
                raise
        self._cookie = ""
        self._log_in(deadline)
        return self._send(method, target, arguments, deadline)

    def _log_in(self, deadline: float) -> None:
        with self._login_lock:
            if self._refusal:
                raise self._refusal
            if self._cookie:
                return
            password = read_password(self._password_file)
            reply = self._send(
                "RetrieveServiceContent", ManagedObject("ServiceInstance", "ServiceInstance"), "", deadline
            )
            self._content = next(iter(reply), reply)
            arguments = _text_element("userName", self._user) + _text_element("password", password)
            try:
                reply = self._send("Login", self._service("SessionManager"), arguments, deadline)
            except VsphereFault as fault:
                if fault.kind not in _LOGIN_FAULTS:
                    raise
                self._refusal = LoginRefused(
                    msg(
                        "{name}: {host} rejects user {user} or the password in {password_file}",
                        name=self.server.name,
                        host=self.server.host,
                        user=self._user,
                        password_file=self._password_file,
                    ),
                    msg("check that the account has a role, and is neither locked nor expired"),
                    fault.said,
                )
                raise self._refusal from None
            self._session_key = reply.findtext("returnval/key", "")

    def _send(self, method: str, target: ManagedObject, arguments: str, deadline: float) -> Element:
        body = _ENVELOPE.format(method=method, arguments=target.to_xml("_this") + arguments)
        headers = {**_HEADERS, "Cookie": self._cookie} if self._cookie else _HEADERS
        response = self.server.request("POST", "/sdk", headers, body.encode(errors="replace"), deadline)
        reply = parse_soap_reply(self.server, method, response)
        if method == "Login":
            self._cookie = "; ".join(line.partition(";")[0] for line in response.headers.get_all("Set-Cookie", []))
        return reply


def parse_soap_reply(server: HttpsServer, method: str, response: Response) -> Element:
    """Return the response element of a method, without namespaces. Raises VsphereFault, FenceFailed."""
    envelope = _parse_xml(response.body)
    fault = envelope.find("Body/Fault")
    if fault is not None:
        raise VsphereFault(server, fault.find("detail/*"), fault.findtext("faultstring", ""))
    reply = envelope.find(f"Body/{method}Response")
    if reply is None or response.status != 200:
        # The server's reverse proxy answers for a service that is down or slow, so the request may have arrived.
        error_class = NoAnswer if response.status in (502, 503, 504) else FenceFailed
        raise error_class(
            msg(
                "{name}: {authority} sends no vSphere reply to {method}",
                name=server.name,
                authority=server.authority,
                method=method,
            ),
            msg("check that it is a vCenter or an ESXi host, and that its services are running"),
            quote_trusted(f"HTTP {response.status} {response.reason}", 100),
        )
    # The property collector reports an expired session or a missing privilege inside a successful reply.
    missing = reply.find("returnval/objects/missingSet/fault")
    if missing is not None:
        raise VsphereFault(server, missing.find("fault"), missing.findtext("localizedMessage", ""))
    return reply


def _parse_xml(body: bytes) -> Element:
    """Return the root element, or an empty one if the text is malformed or could define entities."""
    text = body.decode(errors="replace")
    if "<!DOCTYPE" in text or "\0" in text:
        return Element("Envelope")
    try:
        root = ElementTree.fromstring(text)
    except ElementTree.ParseError:
        return Element("Envelope")
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
    return root


def _text_element(tag: str, text: str) -> str:
    return f"<{tag}>{html.escape(text)}</{tag}>"

"""A node's Redfish service (DMTF DSP0266, schema ComputerSystem), which offers the power state and reset actions.

The service uses HTTPS on port 443, with Basic authentication and a self-signed certificate.
"""

import base64
import hmac
import http.server
import json
import ssl
import subprocess
import threading
from collections.abc import Callable, Mapping
from http import HTTPStatus
from pathlib import Path
from typing import Any

from sunlab.bmc.chassis import Chassis, ChassisError
from sunlab.spec import BmcSpec

ROOT = "/redfish/v1"
SYSTEM = f"{ROOT}/Systems/1"
CHASSIS = f"{ROOT}/Chassis/1"
MANAGER = f"{ROOT}/Managers/1"
RESET = f"{SYSTEM}/Actions/ComputerSystem.Reset"


def reset_actions(chassis: Chassis) -> Mapping[str, Callable[[], None]]:
    """Return the action for each ResetType (schema Resource, ResetType)."""
    return {
        "On": chassis.on,
        "ForceOff": chassis.off,
        "ForceRestart": chassis.reset,
        "PowerCycle": chassis.cycle,
        "GracefulShutdown": chassis.button,
        "PushPowerButton": chassis.button,
    }


def _collection(path: str, kind: str, members: tuple[str, ...]) -> dict[str, Any]:
    return {
        "@odata.id": path,
        "@odata.type": f"#{kind}.{kind}",
        "Name": kind,
        "Members@odata.count": len(members),
        "Members": [{"@odata.id": member} for member in members],
    }


def resources(node: str, hostname: str, chassis: Chassis) -> Mapping[str, dict[str, Any]]:
    """Return the current document for each path that a GET can request."""
    state = "On" if chassis.is_on() else "Off"
    return {
        "/redfish": {"v1": f"{ROOT}/"},
        ROOT: {
            "@odata.id": f"{ROOT}/",
            "@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot",
            "Id": "RootService",
            "Name": "Root Service",
            "RedfishVersion": "1.6.0",
            "Systems": {"@odata.id": f"{ROOT}/Systems"},
            "Managers": {"@odata.id": f"{ROOT}/Managers"},
        },
        f"{ROOT}/Systems": _collection(f"{ROOT}/Systems", "ComputerSystemCollection", (SYSTEM,)),
        f"{ROOT}/Managers": _collection(f"{ROOT}/Managers", "ManagerCollection", (MANAGER,)),
        SYSTEM: {
            "@odata.id": SYSTEM,
            "@odata.type": "#ComputerSystem.v1_10_0.ComputerSystem",
            "Id": "1",
            "Name": node,
            "HostName": hostname,
            "PowerState": state,
            "Status": {"State": "Enabled", "Health": "OK"},
            "Links": {"ManagedBy": [{"@odata.id": MANAGER}], "Chassis": [{"@odata.id": CHASSIS}]},
            "Actions": {
                "#ComputerSystem.Reset": {
                    "target": RESET,
                    "ResetType@Redfish.AllowableValues": list(reset_actions(chassis)),
                }
            },
        },
        CHASSIS: {
            "@odata.id": CHASSIS,
            "@odata.type": "#Chassis.v1_10_0.Chassis",
            "Id": "1",
            "Name": f"{node} chassis",
            "ChassisType": "RackMount",
            "PowerState": state,
            "Links": {"ComputerSystems": [{"@odata.id": SYSTEM}]},
        },
        MANAGER: {
            "@odata.id": MANAGER,
            "@odata.type": "#Manager.v1_5_0.Manager",
            "Id": "1",
            "Name": f"{node} BMC",
            "ManagerType": "BMC",
            "Links": {"ManagerForServers": [{"@odata.id": SYSTEM}]},
        },
    }


class RedfishHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    node: str  # These three attributes are set in a subclass for each node.
    bmc: BmcSpec
    chassis: Chassis

    def do_GET(self) -> None:
        path = self.path.rstrip("/")
        if path not in ("/redfish", ROOT) and not self._authenticate():
            return
        document = resources(self.node, self.node, self.chassis).get(path)
        if document is None:
            self._send_error_json(HTTPStatus.NOT_FOUND, f"there is no resource {self.path}")
        else:
            self._send_json(HTTPStatus.OK, document)

    def do_POST(self) -> None:
        text = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if not self._authenticate():
            return
        if self.path != RESET:
            self._send_error_json(HTTPStatus.NOT_FOUND, f"there is no action {self.path}")
            return
        actions = reset_actions(self.chassis)
        try:
            reset_type = json.loads(text)["ResetType"]
            action = actions[reset_type]
        except (ValueError, KeyError, TypeError):
            self._send_error_json(HTTPStatus.BAD_REQUEST, f"ResetType is one of {', '.join(actions)}")
            return
        try:
            action()
        except ChassisError as error:
            self._send_error_json(HTTPStatus.CONFLICT, f"{reset_type}: {error}")
        else:
            self._send_json(HTTPStatus.NO_CONTENT, None)

    def _authenticate(self) -> bool:
        """Return whether the request has the right credentials. If it does not, send the error response."""
        given = self.headers.get("Authorization", "")
        expected = "Basic " + base64.b64encode(f"{self.bmc.user}:{self.bmc.password}".encode()).decode()
        if hmac.compare_digest(given.encode(), expected.encode()):
            return True
        self._send_error_json(
            HTTPStatus.UNAUTHORIZED,
            "this needs the controller's user and password (Basic authentication)",
            {"WWW-Authenticate": 'Basic realm="bmc"'},
        )
        return False

    def _send_error_json(self, status: HTTPStatus, text: str, headers: Mapping[str, str] | None = None) -> None:
        self._send_json(status, {"error": {"code": "Base.1.0.GeneralError", "message": text}}, headers)

    def _send_json(
        self, status: HTTPStatus, body: dict[str, Any] | None, headers: Mapping[str, str] | None = None
    ) -> None:
        text = b"" if body is None else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("OData-Version", "4.0")
        if body is not None:
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(text)))
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)


class RedfishServer(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, context: ssl.SSLContext, handler: type) -> None:
        self.context = context
        super().__init__(("0.0.0.0", 443), handler)

    def finish_request(self, request: Any, client_address: Any) -> None:
        # The TLS handshake runs in the request's own thread, so a silent client does not block other clients.
        request.settimeout(30)
        with self.context.wrap_socket(request, server_side=True) as secure:
            super().finish_request(secure, client_address)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore the error. A client that disconnects or rejects the certificate is not a failure of the service."""


def ensure_certificate(directory: Path, node: str) -> tuple[Path, Path]:
    """Return the paths of a key and its self-signed certificate, and create them if they do not exist."""
    key = directory / "bmc.key"
    cert = directory / "bmc.crt"
    if not cert.exists():
        kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "3650"]
        subprocess.run(
            ["openssl", "req", "-x509", *kind, "-subj", f"/CN={node}-bmc", "-keyout", str(key), "-out", str(cert)],
            check=True,
            capture_output=True,
        )
    return key, cert


def serve(directory: Path, bmc: BmcSpec, node: str, chassis: Chassis) -> None:
    """Listen in the calling thread's network namespace, and serve requests in another thread."""
    key, cert = ensure_certificate(directory, node)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    server = RedfishServer(
        context, type("NodeHandler", (RedfishHandler,), {"node": node, "bmc": bmc, "chassis": chassis})
    )
    threading.Thread(target=server.serve_forever, daemon=True).start()

"""Quirks of real Redfish services: old TLS, CA-issued certificates, no Basic authentication, vendor error messages."""

import base64
import contextlib
import http.server
import json
import ssl
import subprocess
import threading
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, ON, UNKNOWN, FenceFailed, LoginRefused
from sundog.fence.parts.power_control import switch_off
from sundog.fence.redfish import Params as Redfish
from sundog.fence.redfish import Port, RedfishDevice
from sundog.net import pinned_tls

SYSTEM = "/redfish/v1/Systems/1"
RESETS = ["On", "ForceOff", "GracefulShutdown"]


class Service(http.server.ThreadingHTTPServer):
    """A service with one system.

    `basic` is True if it accepts Basic authentication. `sessions` maps paths to tokens. `refuses` is a status and body
    for all authenticated requests. `resets` lists the reset types, or is None if the service does not list them.
    """

    daemon_threads = True

    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.context = context
        self.power = "On"
        self.basic = True
        self.sessions: dict[str, str] = {}
        self.refuses: Any = None
        self.resets: list[str] | None = RESETS
        self.by_info = False
        self.chassis: dict[str, dict[str, Any]] = {}  # by path
        self.failed_logins = 0
        self.done: list[str] = []
        self.ended = threading.Event()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with self.context.wrap_socket(request, server_side=True) as secure:
            super().finish_request(secure, client_address)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore clients that do not trust the certificate."""

    def system(self) -> dict[str, Any]:
        action: dict[str, Any] = {"target": SYSTEM + "/Reset"}
        if self.by_info:
            action["@Redfish.ActionInfo"] = SYSTEM + "/ResetActionInfo"
        elif self.resets is not None:
            action["ResetType@Redfish.AllowableValues"] = self.resets
        links = {"Chassis": [{"@odata.id": path} for path in self.chassis]}
        return {"PowerState": self.power, "Actions": {"#ComputerSystem.Reset": action}, "Links": links}


class Handler(http.server.BaseHTTPRequestHandler):
    server: Service

    def do_GET(self) -> None:
        if self.path == "/redfish/v1/":
            self.answer(200, {"Links": {"Sessions": {"@odata.id": "/redfish/v1/Sessions"}}})
        elif self.is_authorised():
            self.answer(
                200,
                {
                    "/redfish/v1/Systems": {"Members": [{"@odata.id": SYSTEM}]},
                    SYSTEM: self.server.system(),
                    **self.server.chassis,
                    SYSTEM + "/ResetActionInfo": {
                        "Parameters": [{"Name": "ResetType", "AllowableValues": self.server.resets}]
                    },
                }[self.path],
            )

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/redfish/v1/Sessions":
            if body != {"UserName": "sundog", "Password": "s3cret"}:
                self.answer(401, {})
                return
            self.server.sessions["/redfish/v1/Sessions/7"] = "t0ken"
            self.answer(201, {}, {"X-Auth-Token": "t0ken", "Location": "https://bmc.example.com/redfish/v1/Sessions/7"})
        elif self.is_authorised():
            self.server.done.append(body["ResetType"])
            self.server.power = {"On": "On", "ForceOff": "Off"}[body["ResetType"]]
            for chassis in self.server.chassis.values():
                chassis["PowerState"] = self.server.power
            self.answer(204, {})

    def do_DELETE(self) -> None:
        if self.is_authorised():
            del self.server.sessions[self.path]
            self.answer(200, {})
            self.server.ended.set()

    def is_authorised(self) -> bool:
        basic = "Basic " + base64.b64encode(b"sundog:s3cret").decode()
        if self.headers.get("X-Auth-Token") not in self.server.sessions.values() and not (
            self.server.basic and self.headers.get("Authorization") == basic
        ):
            self.answer(401, {})
            return False
        if self.server.refuses:
            self.answer(*self.server.refuses)
        return not self.server.refuses

    def answer(self, status: int, body: Any, headers: Any = ()) -> None:
        text = json.dumps(body).encode() if status != 204 else b""
        self.server.failed_logins += status == 401
        self.send_response(status)
        for name, value in {**dict(headers), "Content-Length": str(len(text))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the request log."""


def openssl(*words: object) -> None:
    subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a CA, a BMC certificate from it (short key, valid for one day in 2000), and an unrelated certificate."""
    folder = tmp_path_factory.mktemp("certificates")
    for name in ("ca", "other"):
        openssl(
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-subj",
            f"/CN={name}",
            "-keyout",
            folder / f"{name}.key",
            "-out",
            folder / f"{name}.pem",
        )
    openssl(
        "req",
        "-newkey",
        "rsa:1024",
        "-nodes",
        "-subj",
        "/CN=bmc",
        "-keyout",
        folder / "bmc.key",
        "-out",
        folder / "bmc.csr",
    )
    (folder / "index").touch()
    (folder / "ca.cnf").write_text(
        f"[ca]\ndefault_ca=x\n[x]\ndatabase={folder}/index\nnew_certs_dir={folder}\n"
        "rand_serial=yes\ndefault_md=sha1\npolicy=y\n[y]\ncommonName=supplied\n"
    )
    openssl(
        "ca",
        "-batch",
        "-notext",
        "-config",
        folder / "ca.cnf",
        "-cert",
        folder / "ca.pem",
        "-keyfile",
        folder / "ca.key",
        "-in",
        folder / "bmc.csr",
        "-out",
        folder / "bmc.pem",
        "-startdate",
        "20000101000000Z",
        "-enddate",
        "20000102000000Z",
    )
    return folder


@pytest.fixture
def service(certificates: Path) -> Iterator[Service]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.load_cert_chain(certificates / "bmc.pem", certificates / "bmc.key")
    made = Service(context)
    threading.Thread(target=made.serve_forever, args=(0.01,)).start()
    yield made
    made.shutdown()
    made.server_close()


@pytest.fixture
def device(service: Service, tmp_path: Path) -> Callable[..., RedfishDevice]:
    password = tmp_path / "bmc"
    password.touch(0o600)
    password.write_text("s3cret\n")

    def make(certificate: object = "unchecked", secret: str = "s3cret") -> RedfishDevice:
        password.write_text(secret + "\n")
        return RedfishDevice(
            FenceLevel(
                "redfish",
                Redfish("127.0.0.1", "sundog", str(password), str(certificate), port=Port(service.server_port)),
                5.0,
            ),
            "n1",
        )

    return make


@pytest.mark.parametrize("trusted", ["bmc.pem", "ca.pem", "unchecked"])
def test_ca_issued_certificate_is_trusted_directly_or_through_its_ca(
    device: Any, certificates: Path, trusted: str
) -> None:
    """Dates are ignored, because many BMCs have an expired certificate or a stopped clock."""
    assert device(trusted if trusted == "unchecked" else certificates / trusted).status(5) == ON


def test_certificate_that_is_commented_out_is_not_pinned(certificates: Path, tmp_path: Path) -> None:
    withdrawn = "".join(f"#{line}\n" for line in (certificates / "bmc.pem").read_text().splitlines())
    authority = (certificates / "ca.pem").read_text()
    for text in (withdrawn, withdrawn.replace("\n#", "\n")):  # every line, or only the first
        (tmp_path / "trusted.pem").write_text(text + authority)
        assert pinned_tls.read_certificates(str(tmp_path / "trusted.pem")) == [ssl.PEM_cert_to_DER_cert(authority)]


def test_server_without_a_certificate_does_not_pass_for_the_pinned_one(
    device: Any, service: Service, certificates: Path
) -> None:
    service.context.maximum_version = ssl.TLSVersion.TLSv1_2
    service.context.set_ciphers("aNULL:@SECLEVEL=0")
    assert device("unchecked").status(5) == ON
    with pytest.raises(FenceFailed):
        device(certificates / "bmc.pem").status(5)


def test_wrong_certificate_is_not_reported_as_no_answer(device: Any, certificates: Path) -> None:
    with pytest.raises(FenceFailed, match="presents a certificate that does not match .*other.pem .*openssl s_client"):
        device(certificates / "other.pem").status(5)


@pytest.mark.parametrize("trusted", ["bmc.pem", "unchecked"])
def test_bmc_with_only_tls_1_0_is_reached(device: Any, service: Service, certificates: Path, trusted: str) -> None:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        service.context.minimum_version = service.context.maximum_version = ssl.TLSVersion.TLSv1
    assert device(trusted if trusted == "unchecked" else certificates / trusted).status(5) == ON


def test_session_is_used_and_closed_if_basic_authentication_is_off(device: Any, service: Service) -> None:
    service.basic = False
    board = device()
    assert switch_off(board).acted and service.done == ["ForceOff"]
    assert len(service.sessions) == 1
    board.close()
    assert service.ended.wait(5) and not service.sessions
    with pytest.raises(LoginRefused, match="rejects user sundog"):
        device(secret="wrong").status(5)


def test_refusal_includes_the_message_of_the_bmc(device: Any, service: Service) -> None:
    service.refuses = (
        403,
        {
            "error": {
                "code": "Base.1.8.GeneralError",
                "message": "See below",
                "@Message.ExtendedInfo": [
                    {
                        "MessageId": "Base.1.8.PasswordChangeRequired",
                        "Message": "The password must be changed before access.",
                    }
                ],
            }
        },
    )
    with pytest.raises(
        LoginRefused,
        match=r"does not let user sundog GET .* \(output: status 403 The password must "
        r"be changed before access\.\)",
    ):
        device().status(5)


@pytest.mark.parametrize("by_info", [False, True])
@pytest.mark.parametrize(
    ("resets", "doings"),
    [(RESETS, []), ([*RESETS, "Suspend", "Resume"], ["On", "ForceOff"]), (None, ["On", "ForceOff"])],
)
def test_a_machine_that_may_be_suspended_is_not_off(
    device: Any, service: Service, by_info: bool, resets: list[str] | None, doings: list[str]
) -> None:
    service.resets = resets
    service.by_info = by_info
    running = device()
    assert running.status(5) == ON and running.off_may_mean_suspended(5) == bool(doings)
    service.power = "Off"
    assert not switch_off(device()).acted
    assert service.done == doings and device().status(5) == OFF


@pytest.mark.parametrize(("chassis", "is_off"), [([], True), ([None], True), (["On", "Off"], True), (["On"], False)])
def test_a_system_is_not_off_while_its_chassis_has_power(
    device: Any, service: Service, chassis: list[str | None], is_off: bool
) -> None:
    service.power = "Off"
    for number, state in enumerate(chassis):
        service.chassis[f"/redfish/v1/Chassis/{number}"] = {"PowerState": state} if state else {}
    assert device().status(5) == (OFF if is_off else ON)
    assert switch_off(device()).acted != is_off
    assert service.done == ([] if is_off else ["ForceOff"])


def test_a_chassis_that_stayed_on_fails_each_test_until_a_power_off_works(device: Any, service: Service) -> None:
    chassis = service.chassis["/redfish/v1/Chassis/1"] = {"PowerState": "On"}
    board = device()
    board.off(5)
    chassis["PowerState"] = "On"
    for power in ("Off", "On"):
        service.power = power
        assert board.status(5) == ON
        with pytest.raises(FenceFailed):
            board.check_power_off()
    switch_off(board)
    board.check_power_off()


def test_a_chassis_of_several_systems_may_stay_on(device: Any, service: Service) -> None:
    service.power = "Off"
    systems = [{"@odata.id": SYSTEM}, {"@odata.id": "/redfish/v1/Systems/2"}]
    service.chassis["/redfish/v1/Chassis/1"] = {"PowerState": "On", "Links": {"ComputerSystems": systems}}
    assert device().status(5) == OFF


@pytest.mark.parametrize(
    ("before", "after", "state"),
    [("On", "Off", OFF), ("On", None, UNKNOWN), ("On", "On", ON), ("Off", "Off", OFF), (None, None, OFF)],
)
def test_only_a_chassis_that_went_from_on_to_off_replaces_a_lease(
    device: Any, service: Service, before: str | None, after: str | None, state: str
) -> None:
    chassis = service.chassis["/redfish/v1/Chassis/1"] = {"PowerState": before}
    board = device()
    assert board.status(5) == ON
    with contextlib.nullcontext() if before == "On" else pytest.raises(FenceFailed):
        board.cross_check_on(5)
    service.power = "Off"
    chassis["PowerState"] = after
    assert board.status(5) == state
    with contextlib.nullcontext() if (before, after) == ("On", "Off") else pytest.raises(FenceFailed):
        board.cross_check_off(5)


@pytest.mark.parametrize("basic", [True, False])
def test_a_wrong_password_costs_one_failed_login(device: Any, service: Service, basic: bool) -> None:
    service.basic = basic
    memory: dict[str, str] = {}

    def count_failed_logins(secret: str) -> int:
        service.failed_logins = 0
        board = device(secret=secret)
        board.memory = memory
        with pytest.raises(LoginRefused) if secret == "wrong" else contextlib.nullcontext():
            board.status(5)
        return service.failed_logins

    assert [count_failed_logins("wrong") for _ in range(2)] == [1, 1]
    assert [count_failed_logins("s3cret") for _ in range(3)] == [0, 0 if basic else 1, 0]
    assert [count_failed_logins("wrong") for _ in range(3)] == [1, 1, 1]
    assert count_failed_logins("s3cret") == 0

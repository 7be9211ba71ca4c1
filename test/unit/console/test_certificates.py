"""The dates of the console's certificates, and the addresses in its self-signed certificate."""

import json
import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from sundog.console import main, settings, tls
from sundog.system.run import CommandResult

TLS = "tls: {certificate_file: FOLDER/certificate.pem, key_file: FOLDER/key.pem}\n"


def append_certificate(folder, from_day, to_day, name="certificate.pem", is_authority=False):
    """Append a certificate that is valid between these days from now. The first of certificate.pem gets key.pem."""
    key = ec.generate_private_key(ec.SECP256R1())
    now = datetime.now(UTC)
    subject = x509.Name.from_rfc4514_string(f"CN=host{x509.random_serial_number()}")
    builder = x509.CertificateBuilder(
        subject,
        subject,
        key.public_key(),
        x509.random_serial_number(),
        now + timedelta(from_day),
        now + timedelta(to_day),
    )
    made = builder.add_extension(x509.BasicConstraints(is_authority, None), True).sign(key, hashes.SHA256())
    if name == "certificate.pem" and not (folder / name).exists():
        (folder / "key.pem").touch(0o600)
        (folder / "key.pem").write_bytes(
            key.private_bytes(
                serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
            )
        )
    with open(folder / name, "ab") as file:
        file.write(b"a comment\n" + made.public_bytes(serialization.Encoding.PEM))


@pytest.fixture
def check(tmp_path, capsys, monkeypatch):
    """Return a function that runs `sundog-console --check --json`, and returns its exit status and its problems."""

    def run(text, ca_file=""):
        (tmp_path / "token").touch(0o600)
        (tmp_path / "token").write_text("t" * 32)
        text += f"clusters: {{shop: {{consoles: ['https://n1'], token_file: FOLDER/token, {ca_file}}}}}"
        (tmp_path / "console.yaml").write_text(text.replace("FOLDER", str(tmp_path)))
        status = main.main(["--check", "--json", "--config", str(tmp_path / "console.yaml")])
        answer = json.loads(capsys.readouterr().out)
        assert answer["ok"] == (status == 0)
        return status, "\n".join(f"{one['severity']}: {one['text']}" for one in answer["problems"])

    monkeypatch.setattr(tls, "DIRECTORY", str(tmp_path))
    return run


@pytest.mark.parametrize("text", [TLS, ""], ids=["configured", "self-signed"])
@pytest.mark.parametrize(
    ("days", "status", "severity", "said"),
    [
        ((-400, -1), 96, "error", "expired on"),
        ((1, 400), 96, "error", "is not valid before"),
        ((-400, 10), 0, "warning", "expires on"),
        ((-1, 20000), 0, "", ""),
    ],
)
def test_check_validates_the_dates_of_the_server_certificate(tmp_path, check, text, days, status, severity, said):
    append_certificate(tmp_path, *days)
    exit_status, problems = check(text)
    assert (exit_status, problems.partition(":")[0]) == (status, severity) and said in problems


def test_an_expired_certificate_does_not_keep_the_console_from_starting(tmp_path, check):
    append_certificate(tmp_path, -400, -1)
    assert check(TLS)[0] == 96
    assert settings.load(str(tmp_path / "console.yaml"), str(tmp_path / "none")).certificate


def test_an_expired_intermediate_is_a_warning(tmp_path, check):
    append_certificate(tmp_path, -1, 400)
    append_certificate(tmp_path, -400, -1, is_authority=True)
    status, problems = check(TLS)
    assert status == 0 and problems.startswith("warning: certificate 2 in")


@pytest.mark.parametrize(
    ("ends", "is_authority", "status", "severity"),
    [([-1], False, 96, "error"), ([-1], True, 96, "error"), ([-1, 400], False, 0, "warning"), ([-1, 400], True, 0, "")],
)
def test_check_validates_the_trusted_certificates(tmp_path, check, ends, is_authority, status, severity):
    for end in ends:
        append_certificate(tmp_path, -400, end, "shop.pem", is_authority)
    exit_status, problems = check("", "ca_file: FOLDER/shop.pem")
    assert (exit_status, problems.partition(":")[0]) == (status, severity)


def test_a_damaged_self_signed_certificate_is_an_error_without_a_traceback(tmp_path, check):
    (tmp_path / "certificate.pem").write_text("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    status, problems = check("")
    assert status == 96 and "cannot be read" in problems


@pytest.mark.parametrize(("end", "is_renewed"), [(-1, True), (10, True), (40, False)])
def test_the_self_signed_certificate_is_renewed_by_its_dates_and_not_by_its_file(tmp_path, end, is_renewed):
    append_certificate(tmp_path, -400, end)
    before = (tmp_path / "certificate.pem").read_text()
    assert isinstance(tls.self_signed_context(str(tmp_path)), ssl.SSLContext)
    assert ((tmp_path / "certificate.pem").read_text() != before) == is_renewed


def test_a_console_on_all_addresses_has_them_in_its_certificate(tmp_path):
    def ipadm(argv, timeout_s):
        rows = [
            "lo0/v4:static:ok:127.0.0.1/8",
            "net0/v4:static:ok:10.0.0.1/24",
            "net1/v4:dhcp:ok:?",
            r"net0/v6:addrconf:ok:fe80\:\:1%net0/10",
            r"net0/a:static:ok:fd00\:\:1/64",
            "net2/v4:static:duplicate:10.0.2.1/24",
        ]
        return CommandResult(tuple(argv), 0, "\n".join(rows), "", False, 0)

    assert tls.listening_addresses("10.0.0.7", ipadm) == ["10.0.0.7"]
    tls.self_signed_context(str(tmp_path), tls.listening_addresses("0.0.0.0", ipadm))
    made = x509.load_pem_x509_certificate((tmp_path / "certificate.pem").read_bytes())
    names = made.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert set(map(str, names.get_values_for_type(x509.IPAddress))) == {"127.0.0.1", "::1", "10.0.0.1", "fd00::1"}

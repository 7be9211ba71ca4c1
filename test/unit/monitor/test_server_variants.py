"""Real servers with non-default configurations: old TLS, compression, IPv6, a full queue, StartTLS."""

import gzip
import os
import subprocess
import zlib

import pytest

from sundog.kinds import Condition, State
from sundog.monitor.parts import _tls_contexts
from unit.fake_servers import fake_server, http_response, sends_lines
from unit.monitor import test_http_client, test_protocols
from unit.monitor.real_servers import SERVERS, private_network

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN
as_root = pytest.mark.skipif(os.geteuid() != 0, reason="a network namespace needs root")


def variant(name, file, old, new, prepare=lambda top: None):
    """Return the server with one string of its configuration replaced. {top} and {port} are filled in."""

    def lay_out(top, port):
        argv = SERVERS[name].lay_out(top, port)
        prepare(top)
        text = (top / file).read_text()
        before, after = (one.replace("{top}", str(top)).replace("{port}", str(port)) for one in (old, new))
        assert before in text
        (top / file).write_text(text.replace(before, after))
        return argv

    return SERVERS[name]._replace(lay_out=lay_out)


def make_certificate(top):
    subprocess.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key -out crt "
        "-subj /CN=shop -days 90",
        shell=True,
        check=True,
        cwd=top,
        capture_output=True,
    )


def is_listening(found):
    return "nothing is listening" not in found.detail


def assert_warns(found, condition, text):
    assert found.condition is condition and text in found.warning, found


CERTIFICATE = "ssl_certificate {top}/crt; ssl_certificate_key {top}/key;"


@pytest.mark.slow
@pytest.mark.full
def test_a_server_with_only_tls_1_0_is_checked(start, monkeypatch):
    nginx = start(
        variant(
            "http",
            "conf",
            ":{port};",
            ":{port} ssl; ssl_protocols TLSv1; ssl_ciphers ALL:@SECLEVEL=0; " + CERTIFICATE,
            make_certificate,
        ),
        is_listening,
    )
    url = f"https://127.0.0.1:{nginx.port}/"
    assert nginx.look(url=url) == State(GOOD, "status 200 OK")
    monkeypatch.setenv("SSL_CERT_FILE", str(nginx.top / "crt"))
    monkeypatch.setattr(_tls_contexts, "_get_shared_context", _tls_contexts._get_shared_context.__wrapped__)
    assert_warns(nginx.look(url=url, name="shop", certificate="trusted"), UNKNOWN, "no TLS that current clients accept")


@pytest.mark.slow
@pytest.mark.full
def test_server_that_requires_sni_is_reported_and_gets_the_name_with_its_port(start):
    nginx = start(
        variant(
            "http",
            "conf",
            ":{port};",
            ":{port} ssl default_server; ssl_reject_handshake on; } server { "
            "listen 127.0.0.1:{port} ssl; server_name shop; if ($http_host != shop:{port}) "
            "{ return 404; } " + CERTIFICATE,
            make_certificate,
        ),
        is_listening,
    )
    url = f"https://127.0.0.1:{nginx.port}/"
    assert_warns(nginx.look(url=url), UNKNOWN, "set 'name'")
    assert nginx.look(url=url, name="shop").condition is GOOD


@pytest.mark.slow
@pytest.mark.full
def test_a_proxy_that_knows_the_site_only_without_a_port_stays_good(start):
    nginx = start(variant("http", "conf", ":{port};", ":{port}; if ($http_host != shop) { return 503; }"), is_listening)
    assert nginx.look(name="shop").condition is GOOD
    assert nginx.look(name="wiki").condition is BAD


@pytest.mark.slow
@pytest.mark.full
def test_a_page_that_is_always_compressed_is_searched(start):
    def compress(top):
        (top / "www/index.html.gz").write_bytes(gzip.compress(b"Welcome to the compressed shop" * 10))

    nginx = start(variant("http", "conf", ":{port};", ":{port}; gzip_static always;", compress), is_listening)
    assert nginx.look(expect="Welcome to the compressed shop").condition is GOOD
    assert nginx.look(expect="Goodbye").condition is BAD


TEXT = b"Welcome, welcome, " * 20


@pytest.mark.parametrize(
    ("encoding", "body", "condition", "said"),
    [
        ("deflate", zlib.compress(TEXT), GOOD, "200"),
        ("deflate", zlib.compress(TEXT)[2:-4], GOOD, "200"),
        ("gzip", gzip.compress(b"<html>") + gzip.compress(TEXT), GOOD, "200"),
        ("gzip", TEXT, GOOD, "200"),
        ("gzip", gzip.compress(bytes(1 << 20) + TEXT), UNKNOWN, "first 256 KiB"),
        ("gzip", b"\x1f\x8b\xff\xff\xff", UNKNOWN, "cannot be unpacked"),
        ("br", b"\x1b\x0c", UNKNOWN, "cannot be unpacked"),
        ("utf-8", b"Goodbye", BAD, "does not contain 'Welcome'"),
    ],
    ids=range(8),
)
def test_unpacking_has_a_limit_and_what_cannot_be_unpacked_is_not_bad(encoding, body, condition, said):
    found = test_http_client.look(http_response(body, "200 OK", f"Content-Encoding: {encoding}"), expect="Welcome")
    assert found.condition is condition and said in found.detail, found


@pytest.mark.slow
@pytest.mark.full
def test_a_mail_server_with_a_full_queue_is_not_good(start):
    """test/tools/servers.py installs Postfix."""
    postfix = start(
        variant("smtp", "conf/main.cf", "alias_maps =", f"queue_minfree = {2**60}\nalias_maps ="), is_listening
    )
    assert_warns(postfix.look(), UNKNOWN, "the server accepts no mail: '452 4.3.1")


@pytest.mark.slow
@pytest.mark.full
def test_healthy_mail_server_accepts_the_sender(start):
    found = start(SERVERS["smtp"]).look()
    assert found.detail.startswith("the server accepts mail") and not found.warning


def test_deferred_sender_is_not_good():
    with fake_server(
        sends_lines(b"220 mx\r\n", b"250 mx\r\n", b"452 4.3.1 Insufficient system storage\r\n", b"221 \r\n")
    ) as port:
        assert_warns(test_protocols.look("smtp", port), UNKNOWN, "check the space for its queue")


@pytest.mark.parametrize(
    "reply",
    [b"530 5.7.0 Authentication required", b"550 no null sender", b"450 4.7.1 too fast", b"451 4.7.1 greylisted"],
)
def test_a_mail_server_that_only_refuses_the_monitor_stays_good(reply):
    with fake_server(sends_lines(b"220 mx\r\n", b"250 mx\r\n", reply + b"\r\n", b"221 bye\r\n")) as port:
        found = test_protocols.look("smtp", port)
    assert found.condition is GOOD and found.detail.startswith("the server responds, but") and not found.warning, found


@pytest.mark.slow
@pytest.mark.full
def test_referral_or_empty_answer_does_not_count_as_an_address(start):
    named = start(variant("dns", "zone", "www IN", "branch IN NS ns.example.net.\nwww IN"))
    assert_warns(named.look(name="www.branch.example.com", expect=None), UNKNOWN, "refers to another server")
    assert named.look(name="www.branch.example.com", expect=None, verified=True).condition is BAD
    assert_warns(named.look(name="example.com", expect=None, verified=True), GOOD, "no IPv4 address for example.com")


@pytest.mark.slow
@pytest.mark.full
def test_ldap_server_that_requires_tls_is_checked_with_starttls(start):
    slapd = start(
        variant(
            "ldap",
            "conf",
            "database ldif",
            "TLSCertificateFile {top}/crt\nTLSCertificateKeyFile {top}/key\nsecurity tls=1\ndatabase ldif",
            make_certificate,
        ),
        is_listening,
    )
    assert_warns(slapd.look(), UNKNOWN, "set tls to starttls")
    assert slapd.look(tls="starttls") == State(GOOD, "entry 'dc=example,dc=com' exists")
    assert_warns(slapd.look(tls="starttls", certificate="trusted"), GOOD, "not trusted")


@pytest.mark.slow
@pytest.mark.full
def test_ldap_server_that_refuses_starttls_is_not_bad(start):
    assert_warns(start(SERVERS["ldap"]).look(tls="starttls", verified=True), UNKNOWN, "the server refuses StartTLS")


@as_root
@pytest.mark.slow
@pytest.mark.full
def test_nfs_version_3_is_checked_over_ipv6(start):
    with private_network():
        ganesha = start(SERVERS["nfs3"])
        assert ganesha.look(host="::1") == State(GOOD, "read and write on /export/files succeeded")


@as_root
@pytest.mark.slow
@pytest.mark.full
def test_nfs_version_3_without_a_lock_manager_is_bad_only_where_one_is_required(start):
    def serves(found):
        return found.condition is GOOD and "statd" not in found.warning

    with private_network():
        ganesha = start(variant("nfs3", "conf", "Enable_RQUOTA", "Enable_NLM = false; Enable_RQUOTA"), serves)
        for host in "127.0.0.1", "::1":
            assert_warns(ganesha.look(host=host, verified=True), GOOD, "lockd is not running")
        assert ganesha.look(lock_manager="required").condition is BAD
        assert ganesha.look(lock_manager="unused") == State(GOOD, "read and write on /export/files succeeded")

"""console.yaml: the manual's examples are accepted, and errors are reported with their position."""

import re
import shutil
import ssl
from pathlib import Path

import pytest

from sundog.config.validation_errors import ConfigError
from sundog.console import settings, tls
from sundog.console.coordinator_connections import LocalEndpoint, RemoteEndpoint

MANUAL = (Path(__file__).parents[3] / "docs/reference/console.md").read_text(encoding="utf-8")
OIDC = (
    "oidc: {issuer: 'https://a', console_url: 'https://b', client_id: c, secret_file: /etc/sundog/oidc.secret, "
    "rights: %s}"
)


@pytest.fixture(scope="module")
def load(tmp_path_factory):
    folder = tmp_path_factory.mktemp("etc")
    tls.self_signed_context(str(folder))
    shutil.copy(folder / tls.CERTIFICATE, folder / "shop.pem")
    (folder / "cluster.yaml").write_text("cluster: shop\n")
    for name in ("oidc.secret", "prometheus.token", "deploy.token", "office.token", "short", "open"):
        (folder / name).write_text(name * 4 + "\r\n")
        (folder / name).chmod(0o644 if name == "open" else 0o600)

    def load(text, cluster="cluster.yaml"):
        (folder / "console.yaml").write_text(text.replace("/etc/sundog", str(folder)), encoding="utf-8")
        return settings.load(str(folder / "console.yaml"), str(folder / cluster), str(folder / "control"))

    return load


def test_manual_examples_are_accepted_with_bom_and_crlf(load):
    given = load("\ufeff" + "".join(re.findall(r"```yaml\n(.*?)```", MANUAL, re.DOTALL)).replace("\n", "\r\n"))
    assert [type(endpoint) for endpoint in given.clusters["shop"]] == [LocalEndpoint, RemoteEndpoint, RemoteEndpoint]
    assert (given.address, given.logins) == ("0.0.0.0", ("password", "oidc"))
    assert given.tokens[1] == ("deploy", "deploy.token" * 4, "user", "ann")
    assert given.provider.rights["web-team"] == ("", ("web",), ("shop",))
    assert given.cluster_networks == ("10.1.0.0/16",)


def test_file_with_only_comments_serves_the_local_cluster_on_localhost(load):
    given = load("# listen: 0.0.0.0:3123\n")
    assert (given.address, given.port, list(given.clusters), given.certificate) == ("127.0.0.1", 3123, ["shop"], None)
    assert load("tls: {certificate_file: /etc/sundog/shop.pem, key_file: /etc/sundog/key.pem}").certificate


def test_a_host_in_no_cluster_starts_with_none_so_that_one_can_be_added_in_the_page(load):
    assert load("", "absent").clusters == {}


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("lisen: 3123", "did you mean 'listen'"),
        ("sessions: {idle: 1s}", "from 1m to 30d"),
        ("logins: [oidc]", "add 'oidc"),
        ("cluster_networks: [10.1.2.3/16]", "not a network"),
        (OIDC % "{web: {clusters: [shop]}}", "grants nothing"),
        (OIDC % "{web: {right: root}}", "read"),
        (
            "oidc: {issuer: 'https://a', console_url: 'https://b', client_id: c, secret_file: /etc/sundog/oidc.secret}",
            "neither 'users' nor 'groups'",
        ),
        ("tokens: {a: {file: /etc/sundog/short, access: metrics}}", "32 to 512"),
        ("tokens: {a: {file: /etc/sundog/open, access: metrics}}", "chmod 600"),
        ("tokens: {a: {file: /etc/sundog/deploy.token, access: console, user: ann}}", "go together"),
        ("clusters: {a: {consoles: ['http://n1'], token_file: /etc/sundog/office.token}}", "https://HOST"),
        ("tls: {certificate_file: /etc/sundog/shop.pem, key_file: /etc/sundog/short}", "not a certificate and its key"),
    ],
)
def test_error_is_reported_with_its_line(load, text, said):
    with pytest.raises(ConfigError, match=f"console.yaml:2:.*{said}"):
        load("\n" + text)


def test_pinned_provider_is_checked_by_name_on_every_python_version(load, monkeypatch):
    def as_python_3_13(cafile):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cafile)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", as_python_3_13)
    trust = load(
        re.findall(r"```yaml\n(oidc:.*?)```", MANUAL, re.DOTALL)[0] + "  ca_file: /etc/sundog/shop.pem"
    ).provider.trust
    assert trust.check_hostname and not trust.verify_flags & ssl.VERIFY_X509_STRICT

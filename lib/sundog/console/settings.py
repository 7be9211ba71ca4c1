"""Loads console.yaml, and reports each error with its position.

Secrets and certificates are read here once, as root.
"""

import os
import re
import ssl
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import ip_network
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from sundog.config.fields import AbsPath, Address, BadValue, Duration, Field, Name, Word
from sundog.config.load import read_text_file
from sundog.config.schema_shapes import (
    TOP,
    Key,
    ListOf,
    Named,
    ParsedSection,
    ProblemCollector,
    Scalar,
    Section,
    read_mapping,
)
from sundog.config.sections.quorum_devices import Server
from sundog.config.validation_errors import ERROR, WARNING, ConfigError, Problem, SourcePosition
from sundog.config.yaml_parser import compose
from sundog.console import certificate_dates, tls
from sundog.console.coordinator_connections import PORT, Endpoint, LocalEndpoint, RemoteEndpoint
from sundog.console.service_remedies import restart_command
from sundog.control.client import CLUSTER_FILE, CONTROL
from sundog.control.rights import LEVELS
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.net.key_files import read_password
from sundog.solaris.rbac import is_user_name

FILE = "/etc/sundog/console.yaml"
#: The console's own account keeps here the tokens and clusters that were added in the page.
STATE_DIRECTORY = "/var/sundog-console"
METRICS = "metrics"
USER = "user"
CONSOLE = "console"
PASSWORD = "password"
OIDC = "oidc"


class HttpsUrl(Field):
    kind = msg("an HTTPS address")
    example = "https://n1.example.com:3123"

    @classmethod
    def objection(cls, text: str) -> str:
        try:
            parts = urlsplit(text)
            good = parts.scheme == "https" and parts.port != 0 and (parts.hostname or "").encode("idna")
        except ValueError:
            return msg("its host or port is invalid")
        if not good:
            return msg("it does not begin with https://HOST")
        return (
            msg("it contains a user name, a query, a space or a non-ASCII character")
            if re.search("[^!-~]|[@?#]", text)
            else ""
        )


class AccountName(Field):
    kind = msg("a user name")
    example = "ann"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if is_user_name(text) else msg("a name has up to 64 letters, digits, '_', '.', '@' and '-'")


class OauthScope(Field):
    kind = msg("an OAuth scope")
    example = "groups"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if re.fullmatch(r"[!#-\[\]-~]+", text) else msg("it must be one ASCII word without quotes")


class Lifetime(Duration):
    example = msg("30m or 12h, from 1m to 30d")
    least_s = 60.0
    most_s = 30 * 86400.0


class Network(Field):
    kind = msg("a network")
    example = "10.1.0.0/16"

    @classmethod
    def objection(cls, text: str) -> str:
        try:
            ip_network(text)
        except ValueError:
            return msg("it is not a network's address with a prefix length")
        return ""


class ClusterRight(Word):
    allowed = LEVELS[1:]


class TokenAccess(Word):
    allowed = (METRICS, USER, CONSOLE)


class LoginMethod(Word):
    allowed = (PASSWORD, OIDC)


_PATH = Key(Scalar(AbsPath))
_REQUIRED_PATH = Key(Scalar(AbsPath), required=True)
_ACCOUNTS = Key(Named(Scalar(AccountName), least=1, names=Field))
_GRANT = Section(
    {
        "right": Key(Scalar(ClusterRight)),
        "groups": Key(ListOf(Scalar(Name), least=1)),
        "clusters": Key(ListOf(Scalar(Name), least=1)),
    }
)
SHAPE = Section(
    {
        "listen": Key(Scalar(Server)),
        "proxies": Key(ListOf(Scalar(Address))),
        "cluster_networks": Key(ListOf(Scalar(Network))),
        "tls": Key(Section({"certificate_file": _REQUIRED_PATH, "key_file": _REQUIRED_PATH})),
        "logins": Key(ListOf(Scalar(LoginMethod))),
        "sessions": Key(Section({"idle": Key(Scalar(Lifetime)), "longest": Key(Scalar(Lifetime))})),
        "oidc": Key(
            Section(
                {
                    "issuer": Key(Scalar(HttpsUrl), required=True),
                    "console_url": Key(Scalar(HttpsUrl), required=True),
                    "client_id": Key(Scalar(Field), required=True),
                    "secret_file": _REQUIRED_PATH,
                    "ca_file": _PATH,
                    "claim": Key(Scalar(Field)),
                    "users": _ACCOUNTS,
                    "groups_claim": Key(Scalar(Field)),
                    "groups": _ACCOUNTS,
                    "rights": Key(Named(_GRANT, least=1, names=Field)),
                    "scopes": Key(ListOf(Scalar(OauthScope))),
                }
            )
        ),
        "tokens": Key(
            Named(
                Section(
                    {
                        "file": _REQUIRED_PATH,
                        "access": Key(Scalar(TokenAccess), required=True),
                        "user": Key(Scalar(AccountName)),
                    }
                )
            )
        ),
        "clusters": Key(
            Named(
                Section(
                    {
                        "consoles": Key(ListOf(Scalar(HttpsUrl), least=1), required=True),
                        "token_file": _REQUIRED_PATH,
                        "ca_file": _PATH,
                    }
                )
            )
        ),
    },
    meant={"port": "listen", "address": "listen", "ssl": "tls"},
)


class ApiToken(NamedTuple):
    name: str
    secret: str
    access: str
    user: str = ""


class Grant(NamedTuple):
    """The rights of a provider's group: `right` to a whole cluster, or to single `groups`. No `clusters` means all."""

    right: str = ""
    groups: tuple[str, ...] = ()
    clusters: tuple[str, ...] = ()


class OidcProvider(NamedTuple):
    """An OpenID Connect provider.

    `users` and `groups` map claim values to accounts on the clusters' hosts. `rights` maps the provider's groups to
    rights, for people without an account.
    """

    issuer: str
    console_url: str
    client_id: str
    secret: str
    trust: ssl.SSLContext
    claim: str
    users: Mapping[str, str]
    groups_claim: str = "groups"
    groups: Mapping[str, str] = {}
    scopes: tuple[str, ...] = ()
    rights: Mapping[str, Grant] = {}


@dataclass(frozen=True)
class ConsoleSettings:
    clusters: Mapping[str, list[Endpoint]] = field(default_factory=dict)
    address: str = "127.0.0.1"
    port: int = PORT
    certificate: ssl.SSLContext | None = None  # None: use the self-signed certificate
    logins: tuple[str, ...] = (PASSWORD,)
    idle_s: float = 1800.0
    longest_s: float = 12 * 3600.0
    provider: OidcProvider | None = None
    tokens: tuple[ApiToken, ...] = ()
    proxies: tuple[str, ...] = ()
    #: Certificates that are invalid or expire soon. They fail `--check`, but do not keep the console from starting.
    certificate_problems: tuple[Problem, ...] = ()
    #: The networks in which a cluster may be added in the page. None: any ordinary address of another host.
    cluster_networks: tuple[str, ...] | None = None
    state_directory: str = STATE_DIRECTORY
    #: On a host that is in no cluster yet: the control socket at which its coordinator will appear.
    awaited_control: str = ""


def load(path: str = FILE, cluster_file: str = CLUSTER_FILE, control: str = CONTROL) -> ConsoleSettings:
    """Load the console's settings. The default file need not exist. Raise `ConfigError` with all problems."""
    report = ProblemCollector(path, dict)
    text = _read_file(path) if path != FILE or os.path.exists(path) else ""
    top = (
        SHAPE.read(compose(text, path), report, TOP)
        if re.search(r"(?m)^\s*[^#\s]", text)
        else ParsedSection(SourcePosition(1, 1))
    )
    if top is not None and not report.failed:
        local = _local_cluster_names(cluster_file)
        settings = _build_settings(top, report, {name: [LocalEndpoint(control)] for name in local})
        if not report.failed:
            problems = _check_certificates(top, path)
            return replace(settings, certificate_problems=problems, awaited_control="" if local else control)
    raise ConfigError(tuple(sorted(report.problems, key=lambda problem: problem.mark)))


def _check_certificates(top: ParsedSection, path: str) -> tuple[Problem, ...]:
    """Check the dates of every certificate that the settings name."""
    report = ProblemCollector(path, dict)
    now = time.time()

    def check(
        section: ParsedSection, key: str, checker: Callable[[str], list[certificate_dates.CertificateIssue]]
    ) -> None:
        try:
            for finding in checker(section.value(key)) if key in section else ():
                report.say(section.names[key], *finding)
        except ConfigProblem as error:
            report.say(section.names[key], error.what, error.remedy, WARNING)

    renewal = msg("install a new certificate and run '{command}'", command=restart_command("console"))
    check(top.record("tls"), "certificate_file", lambda file: certificate_dates.check_server_chain(file, now, renewal))
    for section in (top.record("oidc"), *(cluster for _, cluster in top.record("clusters").records())):
        check(section, "ca_file", lambda file: certificate_dates.check_trusted(file, now))
    return tuple(report.problems)


def _read_file(path: str) -> str:
    try:
        return read_text_file(Path(path))
    except BadValue as error:
        raise ConfigError((Problem(ERROR, path, SourcePosition(1, 1), error.what, error.remedy),)) from None


def _local_cluster_names(path: str) -> list[str]:
    """Return the name of this host's cluster as a list, which is empty if the host is in no cluster."""
    pairs = (
        read_mapping(compose(_read_file(path), path), ProblemCollector(path, dict), TOP, "")
        if os.path.exists(path)
        else None
    )
    return [str(node.value) for key, _, node in pairs or () if key == "cluster"]


def is_token(text: str) -> bool:
    return re.fullmatch("[!-~]{32,512}", text) is not None


def _read_token(path: str) -> str:
    secret = read_password(path).strip()
    if not is_token(secret):
        raise ConfigProblem(
            msg("{path}: a token has 32 to 512 ASCII characters and no space", path=path),
            f"(umask 077; openssl rand -hex 32 > {path})",
        )
    return secret


def _read_accounts(mapped: ParsedSection) -> dict[str, str]:
    return {name: str(account.value) for name, account in mapped.items()}


def _read_grants(section: ParsedSection, report: ProblemCollector) -> dict[str, Grant]:
    grants = {}
    for name, item in section.records():
        if "right" not in item and "groups" not in item:
            report.say(item.mark, msg("oidc.rights.{name} grants nothing", name=name), msg("add 'right' or 'groups'"))
        groups = tuple(str(group.value) for group in item.value("groups", ()))
        clusters = tuple(str(cluster.value) for cluster in item.value("clusters", ()))
        grants[name] = Grant(str(item.value("right", "")), groups, clusters)
    return grants


def _build_settings(
    top: ParsedSection, report: ProblemCollector, clusters: dict[str, list[Endpoint]]
) -> ConsoleSettings:
    def read(section: ParsedSection, key: str, reader: Callable[[str], Any]) -> Any:
        try:
            return reader(section.value(key, ""))
        except ConfigProblem as error:
            return report.say(section.names.get(key, section.mark), error.what, error.remedy)

    for name, item in top.record("clusters").records():
        secret = read(item, "token_file", _read_token)
        trust = read(item, "ca_file", tls.client_context)
        clusters.setdefault(name, []).extend(
            RemoteEndpoint(url.value, name, secret, trust) for url in item.value("consoles")
        )
    tokens: list[ApiToken] = []
    for name, item in top.record("tokens").records():
        if ("user" in item) != (item.value("access") == USER):
            report.say(
                item.mark,
                msg("tokens.{name}: 'user' and 'access: user' go together", name=name),
                msg("write both or neither"),
            )
        token = ApiToken(name, read(item, "file", _read_token), item.value("access"), item.value("user", ""))
        if token.secret and any(token.secret == other.secret for other in tokens):
            report.say(
                item.mark,
                msg("tokens.{name} has the same secret as another token", name=name),
                msg("give each token its own secret"),
            )
        tokens.append(token)
    oidc = top.record("oidc")
    tls_section = top.record("tls")
    sessions = top.record("sessions")
    # TLS replaces the ID token's signature, so the provider's name is always checked (OpenID Connect Core 16.17).
    provider = (
        OidcProvider(
            oidc.value("issuer"),
            oidc.value("console_url").rstrip("/"),
            oidc.value("client_id"),
            read(oidc, "secret_file", read_password),
            read(oidc, "ca_file", lambda path: tls.client_context(path, by_name=True)),
            oidc.value("claim", "email"),
            _read_accounts(oidc.record("users")),
            oidc.value("groups_claim", "groups"),
            _read_accounts(oidc.record("groups")),
            tuple(str(item.value) for item in oidc.value("scopes", ())),
            _read_grants(oidc.record("rights"), report),
        )
        if oidc
        else None
    )
    if provider and not (provider.users or provider.groups or provider.rights):
        report.say(
            oidc.mark,
            msg("oidc has neither 'users' nor 'groups' nor 'rights', so no user could log in"),
            msg("add one of them"),
        )
    logins: tuple[str, ...] = (PASSWORD, OIDC) if oidc else (PASSWORD,)
    if "logins" in top:
        logins = tuple(str(method.value) for method in top.value("logins"))
    if OIDC in logins and not oidc:
        report.say(
            top["logins"].mark, msg("logins includes oidc, but the section 'oidc' is missing"), msg("add 'oidc:'")
        )
    listen = top.value("listen", Server(f"{ConsoleSettings.address}:{PORT}"))
    networks = tuple(str(item.value) for item in top.value("cluster_networks", ()))
    return ConsoleSettings(
        clusters,
        listen.address,
        listen.port,
        read(tls_section, "key_file", lambda key: tls.server_context(tls_section.value("certificate_file"), key))
        if tls_section
        else None,
        logins,
        sessions.value("idle").seconds if "idle" in sessions else ConsoleSettings.idle_s,
        sessions.value("longest").seconds if "longest" in sessions else ConsoleSettings.longest_s,
        provider if OIDC in logins else None,
        tuple(tokens),
        tuple(str(item.value) for item in top.value("proxies", ())),
        cluster_networks=networks if "cluster_networks" in top else None,
    )

"""Logging in by OpenID Connect, against a small provider on loopback that checks secret, code and PKCE."""

import base64
import hashlib
import json
import threading
import time
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

import pytest

from sundog.console import tls
from sundog.console.login.oidc import OidcClient
from sundog.console.login.rate_limit import LoginRateLimiter
from sundog.console.main import listen
from sundog.console.settings import Grant, OidcProvider
from unit.console.console_server import serve
from unit.control.fake_daemon import coordinator, install_users


def encoded(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


class Issuer(BaseHTTPRequestHandler):
    def answer(self, told, status=200):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(told).encode())

    def do_GET(self):
        url = self.server.url
        self.answer(
            {"sub": "17", "email": "ann@example.com", "email_verified": True, **self.server.userinfo}
            if self.path == "/userinfo"
            else {
                "issuer": url,
                **{f"{one}_endpoint": f"{url}/{one}" for one in ("authorization", "token", "userinfo")},
            }
        )

    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        asked, claims = self.server.codes.pop(form["code"], ({}, {}))
        good = (
            base64.b64decode(self.headers["Authorization"][6:]) == b"sundog:s%3Acret"
            and encoded(hashlib.sha256(form["code_verifier"].encode()).digest()) == asked.get("code_challenge")
            and form["redirect_uri"] == asked["redirect_uri"]
        )
        signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": claims.pop("alg", "RS256")}, claims))
        self.answer(
            *(
                [{"id_token": f"{signed}.x", "access_token": "a"}]
                if good
                else [{"error": "invalid_grant", "error_description": "wrong verifier"}, 400]
            )
        )


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    folder = tmp_path_factory.mktemp("oidc")
    listener = listen("127.0.0.1", 0)
    with pytest.MonkeyPatch.context() as patch, HTTPServer(("127.0.0.1", 0), Issuer) as issuer:
        install_users(patch)
        issuer.socket = tls.self_signed_context(str(folder)).wrap_socket(issuer.socket, server_side=True)
        issuer.url = f"https://127.0.0.1:{issuer.server_port}"
        issuer.codes = {}
        issuer.userinfo = {}
        provider = OidcProvider(
            issuer.url,
            f"https://127.0.0.1:{listener.getsockname()[1]}",
            "sundog",
            "s:cret",
            tls.client_context(str(folder / tls.CERTIFICATE)),
            "email",
            {"Ann@example.com": "ann"},
        )
        threading.Thread(target=issuer.serve_forever, args=(0.02,), daemon=True).start()
        try:
            with (
                coordinator(folder) as shop,
                serve({"shop": [shop.path]}, folder, listener, provider=provider, logins=("oidc",)) as served,
            ):
                served.issuer = issuer
                yield served
        finally:
            issuer.shutdown()


def log_in_at_provider(console, **changes):
    """Return a browser that has logged in at the provider, and the URL to which it is redirected back."""
    browser = console.stranger()
    console.console.attempts = LoginRateLimiter()
    location = browser.get(browser.get("/api/v1/session").json["oidc"]).headers["Location"]
    asked = dict(parse_qsl(urlsplit(location).query))
    claims = {
        "iss": console.issuer.url,
        "aud": "sundog",
        "sub": "17",
        "exp": time.time() + 600,
        "nonce": asked["nonce"],
        "email": "ann@Example.com",
        "email_verified": True,
        **changes,
    }
    console.issuer.codes["c"] = asked, {key: value for key, value in claims.items() if value is not None}
    return browser, f"{urlsplit(asked['redirect_uri']).path}?code=c&state={asked['state']}"


@pytest.mark.parametrize("changes", [{}, {"email": None}, {"email_verified": None}], ids=["token", "userinfo", "okta"])
def test_a_known_address_gets_the_rights_of_its_account(console, changes):
    browser, back = log_in_at_provider(console, **changes)
    assert browser.get(back).headers["Location"] == "/"
    session = browser.get("/api/v1/session").json
    assert (session["user"], session["rights"]["shop"]["groups"]) == ("ann", ["web"])
    assert "password login is disabled" in console.stranger().log_in().json["error"]


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"iss": "other"}, "another issuer"),
        ({"aud": "other"}, "another client"),
        ({"aud": ["sundog", "other"], "azp": "other"}, "another client"),
        ({"exp": 1}, "expired"),
        ({"exp": None}, "incomplete"),
        ({"nonce": None}, "another login"),
        ({"email_verified": False}, "not verified"),
        ({"alg": "none"}, "not signed"),
        ({"nbf": 1e11}, "not valid yet"),
        ({"email": "root"}, "root has no account"),
        ({"email": None, "sub": "18"}, "another user"),
    ],
)
def test_a_wrong_token_opens_no_session(console, changes, said):
    browser, back = log_in_at_provider(console, **changes)
    assert said in browser.get(back).text and said in console.journal()[-1]["text"]
    assert browser.get("/api/v1/session").status == 401


def test_a_login_is_finished_only_by_the_browser_that_began_it(console):
    (other, own), (third, _), (_, back) = (log_in_at_provider(console) for _ in range(3))
    assert "not started in this browser" in console.stranger().get(back).text
    assert "not started in this browser" in third.get(back).text
    assert "invalid_grant: wrong verifier" in other.get(own).text


def test_the_providers_description_of_an_error_is_shown_and_journalled_as_plain_text(console):
    browser, back = log_in_at_provider(console)
    refusal = "error=access_denied&error_description=User+is+not+%1B%5B31massigned%0Ato+the+app"
    shown = browser.get(back.replace("code=c", refusal)).text
    assert "access_denied: User is not assigned to the app" in shown
    assert "access_denied: User is not assigned to the app" in console.journal()[-1]["text"]


@pytest.fixture
def map_groups(console, monkeypatch):
    def configure(**changes):
        changes.setdefault("groups", {"admins": "operator", "helpdesk": "reader"})
        provider = console.console.settings.provider._replace(**changes)
        monkeypatch.setattr(console.console, "settings", replace(console.console.settings, provider=provider))
        monkeypatch.setattr(console.console, "oidc", OidcClient(provider))

    return configure


@pytest.mark.parametrize(
    ("claims", "userinfo", "account"),
    [
        ({"groups": ["staff", "helpdesk", "admins"]}, {}, "operator"),
        ({"groups": "helpdesk"}, {}, "reader"),
        ({"groups": [*(f"{number:036}" for number in range(2000)), "helpdesk"]}, {}, "reader"),
        ({}, {"groups": ["helpdesk"]}, "reader"),
        ({"groups": ["admins"], "email": "ann@example.com"}, {}, "ann"),
        ({"groups": ["helpdesk"], "email": "ann@example.com", "email_verified": False}, {}, "reader"),
    ],
)
def test_a_group_of_the_provider_gives_an_account(console, map_groups, monkeypatch, claims, userinfo, account):
    map_groups()
    monkeypatch.setattr(console.issuer, "userinfo", userinfo)
    browser, back = log_in_at_provider(console, **{"email": "bob@example.com", **claims})
    browser.get(back)
    assert browser.get("/api/v1/session").json["user"] == account


@pytest.mark.parametrize(
    ("claims", "said"),
    [
        ({"groups": ["admins-retired", {"admins": 1}]}, "in none of oidc.groups"),
        ({"groups": "not admins"}, "in none of"),
        ({}, "sends no claim 'groups'"),
        ({"_claim_names": {"groups": "src1"}}, "too many groups"),
    ],
)
def test_a_user_outside_of_the_mapped_groups_is_refused(console, map_groups, claims, said):
    map_groups()
    browser, back = log_in_at_provider(console, email="bob@example.com", **claims)
    assert said in browser.get(back).text
    assert browser.get("/api/v1/session").status == 401


def test_the_journal_names_the_person_behind_a_shared_account(console, map_groups):
    map_groups(groups_claim="realm_access.roles", scopes=("roles",))
    browser, back = log_in_at_provider(console, email="bob@example.com", realm_access={"roles": ["admins"]})
    assert console.issuer.codes["c"][0]["scope"] == "openid email profile roles"
    browser.get(back)
    browser.headers["X-CSRF-Token"] = browser.get("/api/v1/session").json["csrf"]
    assert browser.ask("request", request="move", group="web").status == 200
    login, action = console.journal()[-2:]
    assert "as bob@example.com" in login["text"]
    assert (action["user"], action["from"]) == ("operator", "127.0.0.1 (console, bob@example.com)")


GRANTS = {
    "admins": Grant("configure"),
    "helpdesk": Grant("read"),
    "web-team": Grant(groups=("web",), clusters=("shop",)),
    "annex-admins": Grant("configure", clusters=("annex",)),
}


def log_in_as_member(console, *groups, email="bob@example.com"):
    browser, back = log_in_at_provider(console, email=email, groups=list(groups))
    browser.get(back)
    browser.headers["X-CSRF-Token"] = browser.get("/api/v1/session").json.get("csrf", "")
    return browser


@pytest.mark.parametrize(
    ("groups", "visible", "movable", "is_administrator"),
    [
        (["helpdesk"], ["web", "payroll"], [], False),
        (["web-team", "annex-admins"], ["web"], ["web"], False),
        (["web-team", "helpdesk"], ["web", "payroll"], ["web"], False),
        (["helpdesk", "admins"], ["web", "payroll"], ["web", "payroll"], True),
    ],
)
def test_groups_of_the_provider_give_rights_without_an_account(
    console, map_groups, groups, visible, movable, is_administrator
):
    map_groups(groups={}, rights=GRANTS)
    # The person's name must not select the account of that name.
    browser = log_in_as_member(console, *groups, email="root")
    assert browser.get("/api/v1/session").json["administrator"] == is_administrator
    assert list(browser.get("/api/v1/clusters").json["clusters"][0]["status"]["groups"]) == visible
    assert list(browser.ask("status").json["status"]["groups"]) == visible
    assert [
        name for name in ("web", "payroll") if browser.ask("request", request="move", group=name).json["ok"]
    ] == movable


def test_rights_in_another_cluster_open_no_session(console, map_groups):
    map_groups(groups={}, rights=GRANTS)
    assert log_in_as_member(console, "annex-admins").get("/api/v1/session").status == 401


def test_a_request_without_the_stated_rights_has_none(console, map_groups, monkeypatch):
    async def without_stated_rights(request, within_s, ask=console.console.feeds["shop"].ask):
        return await ask({key: value for key, value in request.items() if "person" not in key}, within_s)

    map_groups(groups={}, rights=GRANTS)
    browser = log_in_as_member(console, "admins", email="root")
    monkeypatch.setattr(console.console.feeds["shop"], "ask", without_stated_rights)
    refused = browser.ask("request", request="move", group="web")
    assert refused.status == 403 and "oidc.rights" in refused.json["remedy"]


def test_a_persons_token_is_short_lived_and_follows_the_groups_of_the_last_login(console, map_groups):
    map_groups(groups={}, rights=GRANTS)
    browser = log_in_as_member(console, "web-team")
    asked = {"name": "deploy", "access": "manage"}
    assert browser.post("/api/v1/tokens", {**asked, "lifetime_s": 31 * 86400}).status == 400
    program = console.stranger(browser.post("/api/v1/tokens", {**asked, "lifetime_s": 3600}).json["secret"])
    assert log_in_as_member(console, "web-team", email="eve@example.com").get("/api/v1/tokens").json["tokens"] == []
    assert program.ask("request", request="move", group="web").status == 200
    map_groups(groups={}, rights={"helpdesk": GRANTS["helpdesk"]})
    assert program.ask("status").status == 401
    log_in_as_member(console, "helpdesk")
    assert (program.ask("status").status, program.ask("request", request="move", group="web").status) == (200, 403)
    log_in_as_member(console, "staff")
    assert program.ask("status").status == 401

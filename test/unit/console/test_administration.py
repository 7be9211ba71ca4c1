"""Tokens and clusters that are added while the console runs, and who may log in while a cluster is unreachable."""

import json
import socket
import time
from types import SimpleNamespace

import jsonschema
import pytest

from sundog.console import cluster_feed, request_context, tls
from sundog.console.administration import issued_tokens, state_file
from sundog.console.administration.added_clusters import is_allowed_address
from sundog.console.login import host_accounts
from sundog.console.login.account_state import NO_ACCOUNT, AccountState, parse_shadow_entry, read_account_state
from sundog.console.openapi import build_description
from unit.console.console_server import serve, until
from unit.control.fake_daemon import coordinator, install_users

MOVE = {"request": "move", "group": "web"}
LOOPBACK = ("127.0.0.1/32",)


@pytest.fixture
def on_host(monkeypatch):
    """The authorisations of the accounts on the console's own host."""
    held = {"root": ["solaris.*"]}
    monkeypatch.setattr(host_accounts, "list_authorisations", lambda user: held.get(user, []))
    monkeypatch.setattr(host_accounts, "CACHE_S", 0)
    return held


@pytest.fixture
def shop(tmp_path, monkeypatch, on_host):
    monkeypatch.setattr(cluster_feed, "RIGHTS_CACHE_S", 0)
    monkeypatch.setattr(cluster_feed, "_RETRY_INTERVAL_S", 0.05)
    with coordinator(tmp_path) as made:
        made.held = install_users(monkeypatch)
        yield made


@pytest.fixture
def console(shop, tmp_path):
    with serve({"shop": [shop.path]}, tmp_path) as served:
        yield served


@pytest.fixture
def office(console, tmp_path):
    """A console on a host that is in no cluster."""
    with serve({}, tmp_path, cluster_networks=LOOPBACK) as served:
        yield served


def create(browser, access, name="deploy", lifetime_s=3600):
    return browser.post("/api/v1/tokens", {"name": name, "access": access, "lifetime_s": lifetime_s})


def program(console, user, access):
    return console.stranger(create(console.browser(user), access, name=access).json["secret"])


def actions(console):
    return [(one["user"], one["text"]) for one in console.journal() if one["code"] == "CONSOLE-ACTION"]


def assert_described(reply, path, method):
    described = build_description()["paths"][path][method]["responses"]["200"]
    jsonschema.validate(reply.json, described["content"]["application/json"]["schema"])


@pytest.mark.parametrize(
    "later",
    [
        AccountState(1000, is_locked=True),
        AccountState(1000, lacks_password=True),
        AccountState(NO_ACCOUNT),
        AccountState(1001),
    ],
    ids=["locked", "password-removed", "deleted", "another-account"],
)
def test_token_and_session_end_with_their_account(console, later):
    ann = console.browser("ann")
    script = program(console, "ann", "manage")
    with ann.events() as events:
        next(events)
        console.accounts["ann"] = later
        assert [client.ask("status").status for client in (script, ann)] == [401, 401]
        console.loop.call_soon_threadsafe(console.console.wake)
        assert [name for name, _ in events][-1] == "ended"
    del console.accounts["ann"]
    assert [client.ask("status").status for client in (script, ann)] == [200, 401]


def test_token_of_an_earlier_release_is_bound_to_its_present_account(console, shop, tmp_path):
    secret = create(console.browser("ann"), "read").json["secret"]
    stored = console.folder / "tokens.json"
    (record,) = json.loads(stored.read_text())["records"]
    del record["uid"]
    stored.write_text(json.dumps({"records": [record]}))
    with serve({"shop": [shop.path]}, tmp_path, state_directory=str(console.folder)) as upgraded:
        until(lambda: '"uid": 1000' in stored.read_text())
        assert upgraded.stranger(secret).ask("status").status == 200
        upgraded.accounts["ann"] = AccountState(1001)
        assert upgraded.stranger(secret).ask("status").status == 401


@pytest.mark.parametrize(
    ("password", "expires_on_day", "is_locked", "lacks_password"),
    [
        ("$5$salt$hash", -1, False, False),
        ("NP", 0, False, False),
        ("$5$salt$hash", 1, True, False),
        ("*LK*$5$salt$hash", -1, True, False),
        ("*LK*NP", -1, True, False),
        ("*AL*$5$salt$hash", -1, True, False),
        ("!$y$salt$hash", -1, True, False),
        ("*LK*", -1, False, True),
        ("!!", -1, False, True),
    ],
)
def test_lock_is_read_from_the_shadow_entry(password, expires_on_day, is_locked, lacks_password):
    assert parse_shadow_entry(7, password, expires_on_day) == AccountState(7, is_locked, lacks_password)


def test_name_without_an_account_has_no_user_id():
    assert read_account_state("no such user").uid == NO_ACCOUNT


def test_a_token_is_shown_once_stored_hashed_audited_and_outlives_a_restart(console, shop, tmp_path):
    ann = console.browser("ann")
    created = create(ann, "manage")
    secret = created.json["secret"]
    assert console.stranger(secret).ask("request", **MOVE).status == 200
    assert shop.said() == ["ann from 127.0.0.1 (token deploy) asks: move web"]
    listed = ann.get("/api/v1/tokens")
    stored = console.folder / "tokens.json"
    assert listed.json["tokens"][0]["used"] and stored.stat().st_mode & 0o777 == 0o600
    assert secret[7:] not in listed.text + stored.read_text() + str(console.journal())
    assert actions(console)[0] == ("ann", "token-create name=deploy access=manage lifetime_s=3600: accepted")
    assert_described(created, "/api/v1/tokens", "post")
    assert_described(listed, "/api/v1/tokens", "get")
    with serve({"shop": [shop.path]}, tmp_path, state_directory=str(console.folder)) as restarted:
        assert restarted.stranger(secret).ask("status").status == 200


def test_a_token_has_neither_more_rights_than_its_maker_has_now_nor_more_than_its_access(console, shop):
    reading, managing, scraping = (program(console, "root", access) for access in ("read", "manage", "metrics"))
    deploying = program(console, "ann", "manage")
    assert reading.ask("status").status == 200
    assert not reading.get("/api/v1/session").json["rights"]["shop"]["manage"]
    refused = (
        reading.ask("request", **MOVE),
        managing.ask("fence", request="fence", node="n2"),
        managing.post("/api/v1/relay/shop", {"op": "status"}),
        scraping.ask("status"),
        deploying.ask("request", request="move", group="payroll"),
        create(managing, "read", "successor"),
        managing.get("/api/v1/connections"),
        create(console.browser("reader"), "manage"),
        create(console.browser("operator"), "console"),
    )
    assert [reply.status for reply in refused] == [403] * len(refused)
    assert 'cluster="shop"' in scraping.get("/metrics").text
    shop.held["ann"] = []
    assert deploying.ask("request", **MOVE).status == 403
    assert shop.requests == []


def test_a_token_expires(console, monkeypatch):
    reading = program(console, "ann", "read")
    monkeypatch.setattr(issued_tokens, "time", SimpleNamespace(time=lambda: time.time() + 3600))
    refused = reading.ask("status")
    assert (refused.status, refused.json["error"]) == (401, "token read has expired")
    assert console.browser("ann").get("/api/v1/tokens").json["tokens"][0]["expired"]


@pytest.mark.parametrize("user", ["ann", "root"])
def test_its_maker_or_an_administrator_revokes_a_token_and_its_stream_ends(console, user):
    created = create(console.browser("ann"), "read").json
    path = f"/api/v1/tokens/{created['token']['id']}"
    reading = console.stranger(created["secret"])
    other = console.browser("operator")
    assert (other.get("/api/v1/tokens").json["tokens"], other.send("DELETE", path).status) == ([], 404)
    with reading.events() as events:
        next(events)
        assert console.browser(user).send("DELETE", path).status == 200
        assert [name for name, _ in events][-1] == "ended"
    assert reading.ask("status").status == 401
    assert actions(console)[-1] == (user, "token-revoke name=deploy owner=ann: accepted")


def test_invalid_tokens_are_refused_with_a_reason(console, monkeypatch):
    monkeypatch.setattr(issued_tokens, "MAX_TOKENS_PER_USER", 2)
    ann = console.browser("ann")
    create(ann, "read")
    for reply, status, text in (
        (create(ann, "read"), 409, "you have a token named deploy"),
        (create(ann, "read", "a\nb"), 400, "is not a name"),
        (create(ann, "root", "b"), 400, "access must be"),
        (create(ann, "read", "b", 0), 400, "to 365 days"),
        (create(ann, "read", "b", 10**30), 400, "to 365 days"),
        (create(ann, "read", "b", None), 400, "lifetime_s is missing"),
        (ann.post("/api/v1/tokens", {"user": "root"}), 400, "unknown field"),
        (create(ann, "read", "b"), 200, "secret"),
        (create(ann, "read", "c"), 409, "the limit"),
    ):
        assert reply.status == status and text in reply.text


def test_a_user_cannot_flood_the_audit_journal_with_tokens(console, monkeypatch):
    monkeypatch.setattr(issued_tokens, "MAX_CREATIONS_PER_HOUR", 1)
    ann = console.browser("ann")
    ann.send("DELETE", f"/api/v1/tokens/{create(ann, 'read').json['token']['id']}")
    assert (create(ann, "read").status, create(console.browser(), "read").status) == (409, 200)


def test_on_a_full_disk_no_token_is_created_and_a_revoked_one_stops(console, monkeypatch):
    def fail(path, text):
        raise OSError(28, "No space left on device")

    ann = console.browser("ann")
    created = create(ann, "read").json
    monkeypatch.setattr(state_file, "write_atomically", fail)
    assert create(ann, "read", "second").status == 503
    assert "after a restart" in ann.send("DELETE", f"/api/v1/tokens/{created['token']['id']}").json["error"]
    assert console.stranger(created["secret"]).ask("status").status == 401
    assert len(ann.get("/api/v1/tokens").json["tokens"]) == 1


def test_damaged_files_are_reported_and_kept(shop, tmp_path):
    for name in ("tokens.json", "clusters.json"):
        (tmp_path / name).write_text('{"records": [1]}')
    with serve({"shop": [shop.path]}, tmp_path, state_directory=str(tmp_path)) as console:
        root = console.browser()
        assert root.ask("status").status == 200
        for reply in (create(root, "read"), root.get("/api/v1/connections")):
            assert reply.status == 503 and "cannot be read" in reply.json["error"]
    assert (tmp_path / "tokens.json").read_text() == '{"records": [1]}'


def connection_to(console):
    return {
        "cluster": "shop",
        "url": console.url,
        "token": create(console.browser(), "console").json["secret"],
        "fingerprint": tls.fingerprint(str(console.folder)),
    }


def test_a_cluster_is_added_and_removed_without_a_restart(office, console, shop, tmp_path):
    root = office.browser()
    connection = connection_to(console)
    fetched = root.post("/api/v1/connections/certificate", {"url": console.url.removeprefix("https://")})
    assert (fetched.json["url"], fetched.json["fingerprint"]) == (console.url, connection["fingerprint"])
    with root.events() as events:
        assert root.post("/api/v1/connections", connection).status == 200
        assert next(data for _, data in events if data["status"])["name"] == "shop"
        assert office.browser("ann").ask("request", **MOVE).status == 200
        assert shop.said() == ["ann from 127.0.0.1 (console) by way of deploy at 127.0.0.1 asks: move web"]
        listed = root.get("/api/v1/connections")
        assert_described(listed, "/api/v1/connections", "get")
        assert connection["token"] not in listed.text + str(office.journal())
        with serve({}, tmp_path, cluster_networks=LOOPBACK, state_directory=str(office.folder)) as restarted:
            assert restarted.browser("ann").ask("status").status == 200
        assert root.send("DELETE", "/api/v1/connections/shop?ulr=x").status == 400
        assert root.send("DELETE", "/api/v1/connections/shop").status == 200
        assert next(data for name, data in events if name == "removed") == {"name": "shop"}
    assert root.ask("status").status == 404
    assert connection["token"] not in (office.folder / "clusters.json").read_text()
    assert ("root", f"cluster-add cluster=shop url={console.url}: accepted") in actions(office)
    until(lambda: shop.control._followers == 1)


def test_a_console_in_no_cluster_admits_the_hosts_operators_and_finds_its_cluster_later(
    shop, tmp_path, on_host, monkeypatch
):
    monkeypatch.setattr(request_context, "DISCOVERY_INTERVAL_S", 0.02)
    on_host["reader"] = ["solaris.sundog.read"]
    shop.stop()
    with serve({}, tmp_path, awaited_control=shop.path) as console:
        assert console.stranger().log_in("guest").status == 403
        with console.browser("reader").events() as events:
            shop.start()
            assert next(data for _, data in events if data["status"])["name"] == shop.now["cluster"]


def test_a_connection_that_does_not_work_is_not_stored(office, console):
    root = office.browser()
    connection = connection_to(console)
    for changes, status, text in (
        ({"fingerprint": "00"}, 409, "the token was not sent"),
        ({"token": "x" * 32}, 502, "the token is not known"),
        ({"token": "x" * 32 + "\r\nHost: other"}, 400, "ASCII characters and no space"),
        ({"cluster": "mall"}, 502, "there is no cluster mall"),
        ({"cluster": "shop HTTP/1.0"}, 400, "is not a name"),
        ({"url": f"{console.url}/metrics"}, 400, "only a host and a port"),
        ({"url": console.url.replace("https", "http")}, 400, "https://HOST"),
    ):
        reply = root.post("/api/v1/connections", {**connection, **changes})
        assert reply.status == status and text in reply.json["error"]
    assert root.get("/api/v1/connections").json["connections"] == []
    own = console.browser()
    assert own.post("/api/v1/connections", connection).status == 409
    assert own.send("DELETE", "/api/v1/connections/shop").status == 409


def test_a_token_for_a_console_ends_with_its_makers_right_to_configure(console, shop):
    shop.held["operator"] = ["solaris.sundog.configure"]
    relay = program(console, "operator", "console")
    with relay.open("POST", "/api/v1/relay/shop", {"op": "rights"}) as response:
        assert json.loads(response.readline())["ok"]
    shop.held["operator"] = ["solaris.smf.manage.sundog"]
    assert relay.post("/api/v1/relay/shop", {"op": "request", **MOVE, "as_user": "root"}).status == 403


def test_only_the_consoles_own_host_appoints_administrators(console, shop, on_host):
    shop.held["operator"] = ["solaris.sundog.configure"]
    operator = console.browser("operator")
    for reply in (
        operator.get("/api/v1/connections"),
        operator.post("/api/v1/connections", {}),
        operator.post("/api/v1/connections/certificate", {"url": console.url}),
        operator.send("DELETE", "/api/v1/connections/shop"),
    ):
        assert reply.status == 403 and "not an administrator" in reply.json["error"]
    on_host["operator"] = ["solaris.sundog.configure"]
    assert operator.get("/api/v1/connections").status == 200


def test_by_default_the_console_does_not_contact_its_own_loopback(console):
    with socket.create_server(("127.0.0.1", 0)) as service:
        url = f"https://127.0.0.1:{service.getsockname()[1]}"
        refused = console.browser().post("/api/v1/connections/certificate", {"url": url})
        assert refused.status == 403 and "cluster_networks" in refused.json["remedy"]
        service.setblocking(False)
        with pytest.raises(BlockingIOError):
            service.accept()


def test_addresses_are_allowed_by_their_kind_or_by_the_listed_networks():
    special = ("127.0.0.2", "::1", "::ffff:127.0.0.1", "0.0.0.0", "::", "169.254.7.7", "fe80::7%net0", "224.0.0.7")
    ordinary = ("10.1.0.7", "192.0.2.7", "fd00::7")
    assert [one for one in (*special, *ordinary) if is_allowed_address(one, None)] == list(ordinary)
    assert [one for one in (*special, *ordinary) if is_allowed_address(one, ["10.1.0.0/16"])] == ["10.1.0.7"]
    assert not any(is_allowed_address(one, []) for one in ordinary)


def test_while_a_cluster_is_unreachable_only_the_hosts_own_authorisations_allow_a_login(console, shop, on_host):
    console.browser("ann")
    shop.held["ann"] = []
    shop.stop()
    until(lambda: console.console.feeds["shop"].error)
    on_host.update(reader=["solaris.sundog.read"], guest=["solaris.mail.mailq"])
    statuses = {user: console.stranger().log_in(user).status for user in ("guest", "ann", "reader", "root")}
    assert statuses == {"guest": 403, "ann": 403, "reader": 200, "root": 200}
    shop.start()
    shop.held["reader"] = []
    assert console.stranger().log_in("reader").status == 403


def test_an_unreachable_cluster_opens_the_console_to_nobody_and_closes_it_to_nobody(shop, tmp_path):
    with serve({"shop": [shop.path], "remote": [tmp_path / "absent"]}, tmp_path) as console:
        assert (console.stranger().log_in("guest").status, console.stranger().log_in("ann").status) == (403, 200)


def test_old_rights_do_not_reveal_the_last_status_of_an_unreachable_cluster(console, shop, monkeypatch):
    ann = console.browser("ann")
    monkeypatch.setattr(cluster_feed, "_RECENT_RIGHTS_S", 0)
    shop.stop()
    until(lambda: console.console.feeds["shop"].error)
    assert "web" not in json.dumps(ann.get("/api/v1/clusters").json["clusters"][0]["status"])
    shop.start()

"""Access control: the rules, and their enforcement on the control socket."""

import asyncio
import json
import socket
import threading
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from sundog.config.load import parse
from sundog.config.model import Rules
from sundog.control import client
from sundog.control.operation_table import COMMAND, MANAGE, OPERATIONS, READ, ROOT, TEXT, Operation
from sundog.control.rights import Denied, Rights, check_permission, derive_rights, filter_reply
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger._suspensions import add_suspension
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.daemon import control_server
from sundog.daemon._clients.authorisation import check_request
from sundog.daemon.operations import operator_actions
from sundog.resource import parameters
from sundog.solaris import rbac
from sundog.system.run import CommandResult
from unit.control.fake_daemon import UIDS, coordinator, install_users

ZONES = {"web": ["web1"], "web2": [], "pair": ["a", "b"]}
ANN = Rights(groups=frozenset({"web"}))
OPERATOR = Rights(True, True)
WEB1 = Rights(zones=frozenset({("web", "web1")}))
ALL_ZONES = Rights(zones=WEB1.zones | {("pair", "a"), ("pair", "b")})


@pytest.mark.parametrize(
    ("held", "rights"),
    [
        ("solaris.*", Rights(True, True, True)),
        ("solaris.sundog.configure", Rights(True, True, True)),
        ("solaris.smf.manage.sundog", OPERATOR),
        ("solaris.smf.manage.*", OPERATOR),
        ("solaris.sundog.read", Rights(True)),
        ("solaris.smf.manage.sundog/web", ANN),
        ("solaris.zone.manage/web1", WEB1),
        ("solaris.sundog.zone/web1", WEB1),
        ("solaris.sundog.zone/a", Rights(zones=frozenset({("pair", "a")}))),
        ("solaris.zone.*/web1", Rights()),
        ("solaris.zone.manage/*", ALL_ZONES),
        ("solaris.zone.manage/web*", WEB1),
        ("solaris.zone.manage/db*", Rights()),
        ("solaris.zone.manage", ALL_ZONES),
        ("solaris.zone.*", ALL_ZONES),
        ("solaris.sundog.configure/*", Rights()),
        ("solaris.smf.manage.sundog/*", Rights(groups=frozenset(ZONES))),
        ("solaris.zone.manage/a", Rights(zones=frozenset({("pair", "a")}))),
        ("solaris.zone.login/web1", Rights()),
        ("solaris.smf.manage.sundog/", Rights()),
        ("solaris.sundog.configure/web", Rights()),
        ("solaris.*.read", Rights()),
    ],
)
def test_authorisations_give_rights(held, rights):
    assert derive_rights([held], ZONES) == rights


@pytest.mark.parametrize(
    ("rights", "asked"),
    [
        (ANN, "stop-cluster"),
        (ANN, "move-anyway"),
        (ANN, "accept"),
        (Rights(True), "move"),
        (OPERATOR, "apply"),
        (OPERATOR, "fence-confirm"),
        (OPERATOR, "of-a-later-version"),
    ],
)
def test_request_requires_the_right_for_its_effect_whatever_group_it_names(rights, asked):
    with pytest.raises(Denied):
        check_permission("ann", rights, "request", {"request": asked, "group": "web", "node": ""})


@pytest.mark.parametrize("rights", [ANN, OPERATOR])
def test_accepting_data_loss_requires_the_configure_right(rights):
    check_permission("bob", Rights(True, True, True), "accept-loss", {"group": "web"})
    with pytest.raises(Denied):
        check_permission("ann", rights, "accept-loss", {"group": "web"})
    with pytest.raises(Denied):
        check_permission("ann", rights, "request", {"request": "accept-loss", "group": "web", "node": ""})


@pytest.mark.parametrize("right", [READ, MANAGE])
def test_a_new_operation_is_closed_to_the_administrator_of_a_group(monkeypatch, right):
    monkeypatch.setitem(OPERATIONS, "new", Operation(COMMAND, right, {"group": TEXT}, ""))
    check_permission("bob", OPERATOR, "new", {"group": "web"})
    with pytest.raises(Denied):
        check_permission("ann", ANN, "new", {"group": "web"})


@pytest.mark.parametrize(
    ("rights", "name", "fields"),
    [
        (ANN, "method-logs", {"group": "web2"}),
        (ANN, "drain-status", {"node": "n1"}),
        (ANN, "silent-nodes", {}),
        (ANN, "node-addresses", {}),
        (OPERATOR, "inventory", {}),
        (OPERATOR, "zone-edit", {"group": "web", "zone": "web1", "dry_run": True}),
        (ANN, "zone-edit", {"group": "web", "zone": "web1"}),
        (Rights(True, True, True), "zone-edit-here", {"group": "web", "zone": "web1"}),
        (Rights(True, True, True), "standby-readiness", {}),
    ],
)
def test_logs_drains_and_inventories_need_their_rights(rights, name, fields):
    with pytest.raises(Denied):
        check_permission("ann", rights, name, fields)


def test_group_administrator_gets_the_availability_of_that_group_only():
    reply = {"ok": True, "until": 1, "skipped": [], "groups": [{"group": "web"}, {"group": "web2"}]}
    assert filter_reply(ANN, "availability", reply) == {**reply, "groups": [{"group": "web"}]}


def test_operations_of_methods_and_monitord_require_root():
    assert {one.right for one in OPERATIONS.values() if one.who != COMMAND} == {ROOT}
    with pytest.raises(Denied, match="run it as root"):
        check_permission("bob", Rights(True, True, True), "permit", {"group": "web"})


@pytest.fixture
def shop(tmp_path, monkeypatch):
    def connect(user):
        monkeypatch.setattr(control_server, "peer_uid", lambda connection: {**UIDS, "root": 0}.get(user))
        return client.Control(made.path)

    with coordinator(tmp_path) as made:
        made.held = install_users(monkeypatch)
        made.called_by = connect
        yield made


def test_journal_names_the_user_that_the_kernel_reports(shop):
    ann = shop.called_by("ann")
    ann.ask(op="request", request="move", group="web", by="root")
    with pytest.raises(client.Refused, match="sundog allow ann payroll"):
        ann.ask(op="request", request="move", group="payroll")
    assert shop.requests == [("move", "web")]
    assert shop.said() == [
        "ann asks: move web",
        "ann may not ask for 'move payroll', which requires solaris.smf.manage.sundog/payroll",
    ]


def test_group_administrator_sees_only_that_group(shop):
    shop.becomes(
        later_field="payroll",
        maintenance=[
            {"scope": {"node": "", "group": "", "name": "", **scope}}
            for scope in (
                {},
                {"node": "n1"},
                {"group": "web"},
                {"group": "payroll"},
                {"group": "payroll", "name": "db"},
            )
        ],
    )
    for group in ("web", "payroll", ""):
        shop.log("NOTE", "notice", f"about {group or 'payroll'}", group)
    ann = shop.called_by("ann")
    status = ann.status()
    watched = next(ann.changes())
    entries = list(ann.log(10, False))
    assert "payroll" not in json.dumps([status, watched, entries])
    assert (list(watched["groups"]), len(status["maintenance"]), len(entries)) == (["web"], 3, 1)
    with pytest.raises(client.Refused, match="sundog allow guest --read"):
        shop.called_by("guest").status()


@pytest.mark.parametrize(
    ("rules", "refused", "accepted"),
    [
        (Rules(together=("payroll",)), "move", "offline"),
        (Rules(together=("payroll",)), "online", "clear"),
        (Rules(before=("payroll",)), "offline", "move"),
    ],
)
def test_request_that_affects_other_groups_requires_rights_to_them(shop, rules, refused, accepted):
    shop.cluster.groups["web"].rules, ann = rules, shop.called_by("ann")
    with pytest.raises(client.Refused, match="sundog allow ann payroll"):
        ann.request(refused, "web", "n2")
    ann.request(accepted, "web", "n2")
    shop.held["ann"] = [*shop.held["ann"], "solaris.smf.manage.sundog/payroll"]
    ann.request(refused, "web", "n2")
    assert shop.requests == [(accepted, "web"), (refused, "web")]


@pytest.fixture
def suspend(shop, monkeypatch):
    async def no_wait(daemon, group):
        pass

    monkeypatch.setattr(operator_actions, "await_owners", no_wait)
    request = {"op": "maintain", "request": "suspend", "group": "web", "reason": "patch", "for_s": 60}
    return lambda user, **changes: shop.called_by(user).ask(**{**request, **changes})


def test_group_administrator_suspends_and_resumes_that_group(shop, suspend):
    suspend("ann")
    shop.node.ledger.maintenance["group web"] = MaintenanceRecord("patch", "ann from 10.0.0.7 (console)", 1, 61)
    suspend("ann", request="resume", for_s=0)
    assert shop.requests == [("suspend", "web"), ("resume", "web")]


@pytest.mark.parametrize(
    "changes", [{"group": "payroll"}, {"group": ""}, {"node": "n1"}, {"node": "n1", "request": "resume"}, {"for_s": 0}]
)
def test_group_administrator_suspends_nothing_else_and_not_without_an_end(shop, suspend, changes):
    with pytest.raises(client.Refused, match="ann may not"):
        suspend("ann", **changes)
    assert shop.requests == []


@pytest.mark.parametrize("author", ["operator", "ann as root", "anna from 10.0.0.7"])
@pytest.mark.parametrize("request_", ["suspend", "resume"])
def test_group_administrator_neither_ends_nor_replaces_the_suspension_of_another(shop, suspend, author, request_):
    shop.node.ledger.maintenance["group web"] = MaintenanceRecord("new switches", author, 1, 61)
    with pytest.raises(client.Refused, match="by another user"):
        suspend("ann", request=request_)
    suspend("operator", request=request_)
    assert shop.requests == [(request_, "web")]


def test_group_administrator_ends_only_the_own_of_several_suspensions(shop, suspend):
    own = MaintenanceRecord("backup", "ann", 1, 61)
    shop.node.ledger.maintenance["group web"] = add_suspension(own, MaintenanceRecord("switches", "root", 1, 31))
    for changes in ({"request": "resume", "which": "all"}, {"request": "resume", "which": "reason"}, {}):
        with pytest.raises(client.Refused, match="by another user: root"):
            suspend("ann", **changes)
    suspend("ann", request="resume")
    assert shop.requests == [("resume", "web")]


@pytest.mark.parametrize("rules", [Rules(together=("payroll",)), Rules(before=("payroll",))])
def test_suspension_that_holds_other_groups_back_requires_rights_to_them(shop, suspend, rules):
    shop.cluster.groups["web"].rules = rules
    with pytest.raises(client.Refused, match="sundog allow ann payroll"):
        suspend("ann")


FREEZE = {"op": "freeze", "request": "suspend", "group": "web", "name": "app", "reason": "patch", "for_s": 60}
THAW = {**FREEZE, "request": "resume", "for_s": 0}
STOP = {"op": "resource-switch", "request": "stop", "group": "web", "resource": "disk"}
START = {**STOP, "request": "start"}
RESTART = {"op": "resource-restart", "group": "web", "resource": "app"}


@pytest.fixture
def is_allowed(shop):
    """Return a function that sends a request for a part of web. Its handler does nothing."""

    async def accept(call, **fields):
        return {"ok": True}

    def ask(user, request):
        try:
            return shop.called_by(user).ask(**request)["ok"]
        except client.Refused as refused:
            assert refused.code == "denied"
            return False

    shop.cluster.groups["web"].resources = [
        SimpleNamespace(name=name, params=(), needs=needs)
        for name, needs in (("disk", ()), ("app", ("disk",)), ("ip", ()))
    ]
    shop.control._handlers.update({request["op"]: accept for request in (FREEZE, STOP, RESTART)})
    return ask


@pytest.mark.parametrize(
    ("key", "refused"),
    [
        ("part web.app", [FREEZE, THAW, STOP]),
        ("part web.disk", [STOP, START]),
        ("part web.ip", []),
        ("group web", [STOP, START]),
        ("", [STOP, START]),
    ],
)
def test_group_administrator_overrides_no_suspension_of_another_through_a_resource(shop, is_allowed, key, refused):
    requests = [FREEZE, THAW, STOP, START]
    shop.node.ledger.maintenance[key] = MaintenanceRecord("work", "root", 1, 61)
    assert [request for request in requests if not is_allowed("ann", request)] == refused
    assert [request for request in requests if not is_allowed("sundogui", {**request, "as_user": "ann"})] == refused
    assert all(is_allowed("operator", request) for request in requests)
    shop.node.ledger.maintenance[key] = MaintenanceRecord("work", "ann", 1, 61)
    assert all(is_allowed("ann", request) for request in requests)


@pytest.mark.parametrize("tie", [{"rules": Rules(before=("payroll",))}, {"pool_users": ("payroll",)}])
def test_group_administrator_stops_no_resource_that_another_group_needs(shop, is_allowed, tie):
    requests = [FREEZE, THAW, STOP, START, RESTART]
    vars(shop.cluster.groups["web"]).update(tie)
    assert [request for request in requests if is_allowed("ann", request)] == [THAW, START]
    shop.held["ann"] = [*shop.held["ann"], "solaris.smf.manage.sundog/payroll"]
    assert all(is_allowed("ann", request) for request in requests)


@pytest.mark.parametrize(
    "asked", [{"request": name} for name in ("restart", "offline", "move")] + [{"request": "online", "node": "n2"}]
)
def test_group_administrator_stops_no_suspended_resource_through_its_group(shop, is_allowed, asked):
    request = {"op": "request", "group": "web", **asked}
    shop.node.ledger.maintenance["part web.app"] = MaintenanceRecord("work", "root", 1, 61)
    assert not is_allowed("ann", request) and is_allowed("ann", {**request, "request": "clear"})
    shop.node.ledger.maintenance["part web.app"] = MaintenanceRecord("work", "ann", 1, 61)
    check_request("ann", ANN, "request", {"node": "", **request}, shop.control._read_facts)


HOSTING = """
cluster: shop
mode: single
groups:
  web:
    resources:
      data: {type: zpool, pool: tank}
      www: {type: zone, zone: www.example.com, config: z.cfg, needs: [data]}
      httpd: {type: service, fmri: "svc:/site/httpd:default", zone: www.example.com, needs: [www]}
      wiki: {type: zone, zone: wiki, config: z.cfg, needs: [data]}
      db: {type: zone, zone: db, config: z.cfg, needs: [data]}
      shop: {type: zone, zone: shop, config: z.cfg, needs: [db]}
    monitors:
      www-port: {type: tcp, port: 80, resource: www}
      wiki-port: {type: tcp, port: 81, resource: wiki}
"""


@pytest.fixture
def hosting(shop, is_allowed):
    """The user guest administers the zones www.example.com and db. Somebody else's zone needs db."""
    cluster = parse(HOSTING, name="cluster.yaml", types=parameters(), files={"z.cfg": "create -b\n"})
    shop.cluster.groups["web"] = cluster.groups["web"]
    shop.held["guest"] = ["solaris.zone.manage/www.example.com", "solaris.zone.manage/db"]


@pytest.mark.parametrize(
    "request_, field, allowed",
    [
        (RESTART, "resource", "www httpd www-port"),
        (STOP, "resource", "www httpd www-port"),
        (FREEZE, "name", "www httpd db www-port"),
        (THAW, "name", "www httpd db www-port"),
    ],
)
def test_zone_administrator_acts_only_on_the_parts_in_that_zone(hosting, is_allowed, request_, field, allowed):
    names = ["", "data", "www", "httpd", "wiki", "db", "shop", "www-port", "wiki-port"]
    assert [name for name in names if is_allowed("guest", {**request_, field: name})] == allowed.split()
    assert not is_allowed("guest", {**request_, field: "www", "group": "payroll"})


@pytest.mark.parametrize("author, is_own", [("guest", True), ("guest from 192.0.2.7", True), ("root", False)])
def test_zone_administrator_cannot_end_or_replace_the_stop_of_another_user(shop, hosting, is_allowed, author, is_own):
    shop.node.ledger.groups["web"] = GroupEntry(stop_records={"www": StopRecord("compromised", author, 1)})
    assert [is_allowed("guest", {**request, "resource": "www"}) for request in (STOP, START)] == [is_own] * 2
    assert is_allowed("operator", {**START, "resource": "www"})


def test_zone_administrator_sees_the_state_of_the_group_but_cannot_operate_it(shop, hosting, is_allowed):
    requests = [{"op": "request", "request": name} for name in ("online", "offline", "move", "restart", "clear")]
    requests += [{"op": "maintain", "request": "suspend", "for_s": 60}, {"op": "timeline"}, {"op": "drill"}]
    assert not any(is_allowed("guest", {**request, "group": "web"}) for request in requests)
    assert list(shop.called_by("guest").status()["groups"]) == ["web"]
    rights = Rights.from_plain(shop.called_by("guest").ask(op="rights")["rights"])
    assert rights.zones == {("web", "www.example.com"), ("web", "db")}
    assert filter_reply(rights, "journal", {"ok": True, "entries": [{"group": "web"}]})["entries"] == []
    shop.node.ledger.maintenance["part web.www"] = MaintenanceRecord("work", "root", 1, 61)
    assert not is_allowed("guest", {**THAW, "name": "www"})


def test_only_a_node_may_skip_the_journal_entry_and_the_checks_of_a_start(shop, hosting, is_allowed):
    start = {**START, "resource": "www"}
    for user in ("guest", "ann", "operator"):
        assert is_allowed(user, start) and not is_allowed(user, {**start, "is_recorded": True})
    assert is_allowed("root", {**start, "is_recorded": True})


def test_every_change_that_a_group_administrator_may_request_has_been_judged():
    """A new operation that starts, stops or suspends anything needs an effect in daemon/_clients/authorisation.py."""
    with_effect = "request maintain freeze resource-restart resource-switch"
    harmless = (
        "note monitor-test drill drill-kept drill-abort drill-clear "
        "replica-sync replica-verify replica-pause replica-resume"
    )
    changes = {name for name, operation in OPERATIONS.items() if operation.by_group and operation.right == MANAGE}
    assert changes == {*with_effect.split(), *harmless.split()}


@pytest.mark.parametrize("user", ["ann", "operator", "root"])
def test_no_suspension_lasts_longer_than_a_year(shop, suspend, user):
    with pytest.raises(client.Refused, match="one year"):
        suspend(user, for_s=366 * 86400 + 1)
    suspend(user, for_s=366 * 86400)
    assert shop.requests == [("suspend", "web")]


def test_only_the_console_may_state_the_rights_of_a_person(shop):
    move = {"op": "request", "request": "move", "group": "web", "as_user": "sundogui", "as_person": "root"}
    shop.called_by("sundogui").ask(**move, person_groups=["web"])
    for user, request in (
        ("sundogui", move),
        ("sundogui", {**move, "person_right": "read", "person_groups": ["payroll"]}),
        ("sundogui", {**move, "person_right": "root"}),
        ("sundogui", {**move, "as_user": "guest", "person_right": "manage"}),
        ("reader", {**move, "person_right": "manage"}),
    ):
        with pytest.raises(client.Refused, match="may not|must be one of"):
            shop.called_by(user).ask(**request)
    assert (len(shop.requests), shop.said()[0]) == (1, "sso:root asks: move web")


def test_watch_ends_when_the_right_is_revoked(shop):
    changes = shop.called_by("reader").changes()
    next(changes)
    shop.held["reader"] = []
    shop.becomes(version=13)
    with pytest.raises(client.Refused, match="reader may not"):
        next(changes)


def test_only_the_console_may_act_for_another_user(shop):
    move = {"op": "request", "request": "move", "group": "web"}
    shop.called_by("sundogui").ask(**move, as_user="ann", origin="10.0.0.7")
    for user, request in (
        ("reader", {**move, "as_user": "root"}),
        ("sundogui", move),
        ("sundogui", {**move, "as_user": ""}),
        ("sundogui", {"op": "permit", "group": "web", "as_user": "root"}),
    ):
        with pytest.raises(client.Refused, match="may not|not a valid user name"):
            shop.called_by(user).ask(**request)
    assert (len(shop.requests), shop.said()[0]) == (1, "ann from 10.0.0.7 asks: move web")


def test_users_connections_and_line_sizes_are_limited_but_not_roots(shop):
    with pytest.raises(client.Refused, match="may not send more than"):
        shop.called_by("operator").ask(op="note", text="x" * 70_000)
    reader = shop.called_by("reader")
    with ExitStack() as stack:
        for _ in range(control_server.MAX_CONNECTIONS_PER_USER):
            stack.enter_context(reader.open(op="watch")).next(30)
        with pytest.raises(client.Refused, match="too many"):
            reader.status()
        assert shop.called_by("root").ask(op="note", text="x" * 700_000)["ok"]


def test_connection_counts_for_its_user_until_the_last_reply_is_sent(shop, monkeypatch):
    """A client has closed its sending side and does not read: the descriptor stays open in the coordinator."""

    def with_small_buffer(line):
        line.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
        return peer_uid(line)

    def noting_the_end(writer):
        close(writer)
        closing.set()

    reader = shop.called_by("reader")
    peer_uid = control_server.peer_uid
    close = asyncio.StreamWriter.close
    closing = threading.Event()
    monkeypatch.setattr(control_server, "peer_uid", with_small_buffer)
    monkeypatch.setattr(control_server, "MAX_CONNECTIONS_PER_USER", 1)
    monkeypatch.setattr(asyncio.StreamWriter, "close", noting_the_end)
    shop.becomes(cluster="x" * 40_000)
    with socket.socket(socket.AF_UNIX) as slow:
        slow.connect(shop.path)
        slow.sendall(b'{"op": "status"}\n')
        slow.shutdown(socket.SHUT_WR)
        assert closing.wait(30)
        with pytest.raises(client.Refused, match="too many"):
            reader.status()
        with slow.makefile("rb") as answer:
            assert json.loads(answer.read())["ok"]


@pytest.mark.parametrize("words", [{"node": "x" * 999}, {"node": "\ud800"}, {"for_s": 10**30}, {"for_s": -1}])
def test_out_of_bounds_field_does_not_reach_the_leader(shop, words):
    with pytest.raises(client.Refused, match="longer than|too large"):
        shop.called_by("operator").ask(op="maintain", request="suspend", reason="x", **words)
    assert shop.requests == []


def test_bug_in_a_users_request_does_not_end_the_daemon(shop):
    with pytest.raises(client.Refused, match="'links' of reader has failed: NotImplementedError"):
        shop.called_by("reader").links()


def test_a_watcher_that_leaves_without_reading_does_not_end_the_daemon(shop):
    reader = shop.called_by("reader")
    with socket.socket(socket.AF_UNIX) as hasty:
        hasty.connect(shop.path)
        hasty.sendall(b'{"op": "watch"}\n')
        hasty.recv(1)
    assert reader.status()


def test_caller_from_another_zone_is_refused(shop):
    def libc(zone):
        return SimpleNamespace(
            getpeerucred=lambda *_: 0,
            ucred_geteuid=lambda _: 0,
            ucred_getzoneid=lambda _: zone,
            getzoneid=lambda: 0,
            ucred_free=lambda _: None,
        )

    assert (rbac.ucred_uid(libc(0), 3), rbac.ucred_uid(libc(4), 3)) == (0, None)
    with pytest.raises(client.Refused, match="its own zone"):
        shop.called_by("of a zone").status()


def test_an_authorisation_is_added_to_those_that_a_role_has(tmp_path):
    (tmp_path / "attr").write_text("#dba::::auths=x.y\ndba::::type=role;auths=a.b,\\\nc.d;profiles=All\n")
    ran = []
    rbac.assign_authorisations(
        lambda argv, **_: ran.append(argv) or CommandResult((), 0, "", "", False, 0),
        "dba",
        ["e.f"],
        False,
        str(tmp_path / "attr"),
    )
    assert ran == [["/usr/sbin/rolemod", "-A", "a.b,c.d,e.f", "dba"]]


@pytest.mark.parametrize(
    ("request_", "burst"),
    [({"op": "note", "text": "\U0001f4a3" * 1000}, 60), ({"op": "request", "request": "clear"}, 200)],
    ids=["note", "clear"],
)
def test_a_user_who_floods_the_journal_is_refused_and_others_are_not(shop, request_, burst):
    ann = shop.called_by("ann")
    began = time.monotonic()
    taken = 0
    with pytest.raises(client.Refused) as refused:
        while taken < 800:
            ann.ask(**request_, group="web")
            taken += 1
    assert refused.value.code == "rate-limited" and refused.value.fields["wait_s"] > 0
    assert burst <= taken <= burst + 1 + (time.monotonic() - began) / 5
    assert shop.journal.last(1)[0]["fields"] == {"user": "ann", "op": request_["op"], "error": "rate-limited"}
    assert "web" in ann.status()["groups"] and shop.called_by("operator").ask(**request_, group="web")["ok"]


@pytest.mark.parametrize(
    ("action", "move_votes", "right"),
    [("switchover", False, "manage"), ("switchover", True, "configure"), ("takeover", False, "configure")],
)
def test_a_denied_plan_names_the_right_that_carries_it_out(action, move_votes, right):
    with pytest.raises(Denied, match=f"sundog allow ann --{right}"):
        check_permission("ann", ANN, "site-plan", {"site": "west", "request": action, "move_votes": move_votes})

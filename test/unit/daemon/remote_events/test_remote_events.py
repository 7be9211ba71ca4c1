"""Events between clusters, with real coordinators in virtual time."""

import asyncio
import base64
import os
from unittest.mock import Mock

import pytest

from lab.manual import commands
from sundog.cli.main import run
from sundog.clusterpro.commands import clprexec
from sundog.config.load import parse
from sundog.core.group.readiness import ERROR, USER_REQUIRED, Finding
from sundog.daemon.remote_events import outbox, protocol
from sundog.daemon.remote_events.event_store import EventRecord, EventStore
from sundog.errors import SundogError
from virtual.cluster import VirtualCluster, run_clusters
from virtual.resources import Task

pytestmark = pytest.mark.slow

KEY = bytes(range(32))
CLUSTER = """
cluster: {name}
key_file: {folder}/own
timing: {{timeout: 2s}}
nodes: {{n1: {{addresses: [{net}.1]}}, n2: {{addresses: [{net}.2]}}, n3: {{addresses: [{net}.3]}}}}
links: {{lan: {{type: lan, network: {net}.0/24, port: {port}}}}}
groups: {{web: {{nodes: [n1, n2, n3], resources: {{app: {{type: task, start: x}}}}}}}}
"""
SINGLE = """
cluster: {name}
mode: single
key_file: {folder}/own
groups: {{web: {{resources: {{app: {{type: task, start: x}}}}}}}}
"""


class Side(VirtualCluster):
    has_monitord = False
    restarts_coordinators = False


class ClusterPair:
    """Two clusters: `data` sends events to `shop`."""

    def __init__(self, folder, net):
        self.folder = folder
        self.net = f"127.0.{net}"
        self.port = 7500
        for name, key in (("own", os.urandom(32)), ("link", KEY)):
            (folder / name).write_bytes(base64.b64encode(key))
            (folder / name).chmod(0o600)
        (folder / "ran").touch()

    async def start(self, name, form, link):
        text = form.format(name=name, folder=self.folder, net=self.net, port=7400) + (
            f"cluster_links: {{{'shop' if name == 'data' else 'data'}: "
            f"{{key_file: {self.folder}/link, port: {self.port}, {link}}}}}\n"
        )
        side = Side(self.folder, text, {"task": Task})
        side.boot()
        machines = side.machines
        await side.until(
            lambda: all(
                side.entry(one.name).state == "online" and len(one.run.daemon.members()) == len(machines)
                for one in machines
            ),
            40,
        )
        return side

    def recorder(self):
        return f"{{groups: [web], run: '/bin/echo $SUNDOG_EVENT_ID >> {self.folder}/ran'}}"

    def ran(self):
        return (self.folder / "ran").read_text().split()

    async def send(self, host, name, number, key=KEY):
        return await protocol.send_event(
            f"{self.net}.{host}", self.port, key, protocol.RemoteEvent("data", "shop", name, number)
        )

    def play(self, scene):
        run_clusters(scene(), 100)


def logged_texts(side, code):
    return [one["text"] for machine in side.machines for one in machine.run.journal.last(1000) if one["code"] == code]


def test_owner_carries_out_event_once_whichever_node_receives_it(tmp_path, capsys, monkeypatch):
    sides = ClusterPair(tmp_path, 236)

    async def scene():
        shop = await sides.start(
            "shop",
            CLUSTER,
            "receive: {db-moved: {groups: [web], restart: app}, "
            f"note: {sides.recorder()}, bad: {{groups: [web], run: /bin/false}}}}",
        )
        owner = shop[shop.owner()]
        starts = []
        enable = owner.smf.start
        owner.smf.start = lambda units: (starts.append(units), enable(units))
        data = await sides.start(
            "data", SINGLE, f"addresses: [{sides.net}.9, {sides.net}.3], send: {{db-moved: {{group: web}}}}"
        )
        await data.until(lambda: logged_texts(data, "EVENT-SENT"), 40)
        assert len(starts) == 1 and owner.runs() and not logged_texts(shop, "RESOURCE-ILL")

        async def typed(line):
            return await asyncio.to_thread(run, ["--control", data["data"].control, *line.split()[1:]])

        assert [await typed(line) for line in commands("Send an event to another cluster")] == [0, 0]
        assert capsys.readouterr().out.count("the restart of web.app is done") == 3 and len(starts) == 2
        for words, error in (("shop bad", "status 1"), ("shop other", "has no other"), ("x y", "no remote cluster")):
            assert await typed(f"sundog event send {words}") == 1 and error in capsys.readouterr().err

        monkeypatch.setenv("SUNDOG_CONTROL", data["data"].control)
        for script, status in (("db.moved", 0), ("bad", 1)):
            assert await asyncio.to_thread(clprexec.main, ["--script", script, "-h", f"{sides.net}.3"]) == status
        assert len(starts) == 3 and "status 1" in capsys.readouterr().err

        results = await asyncio.gather(*(sides.send(host, "note", "one") for host in (1, 2, 3)))
        assert sorted(one.repeated for one in results) == [False, True, True]

        def broken(units):
            raise SundogError("it does not start")

        owner.smf.start = broken
        owner.smf.stop_directly = lambda group, name: None
        assert (await sides.send(3, "db-moved", "fails")).state == "failed"
        await shop.until(
            lambda: all(
                shop.entry(one.name).state == "online" and shop.entry(one.name).owner != owner.name
                for one in shop.machines
            ),
            40,
        )
        other = shop[shop.entry("n3").owner]
        other.run.daemon.remote_events.inbox.records = EventStore(str(tmp_path / "as if it had been away"))
        assert (await sides.send(3, "note", "one")).repeated
        with pytest.raises(SundogError, match="no signed answer"):
            await sides.send(3, "note", "two", bytes(32))
        assert "not signed" in logged_texts(shop, "EVENT-REFUSED")[0]

        await owner.ask(op="event-step", step="keep", link="data", event="note", id="cut", group="web", state="begun")
        assert "interrupted" in (await sides.send(3, "note", "cut")).text
        await other.ask(op="maintain", request="suspend", group="web", reason="test", for_s=600)
        await shop.until(lambda: other.run.node.ledger.maintenance, 40)
        assert (await sides.send(3, "note", "three"))[:2] == ("waiting", "group web is suspended")
        assert sides.ran() == ["one"]

    sides.play(scene)


def test_events_survive_their_node_while_receiver_is_down_and_arrive_in_order(tmp_path, monkeypatch):
    monkeypatch.setattr(outbox, "STANDBY_DELAY_S", 0.2)
    monkeypatch.setattr(outbox, "RETRY_DELAYS_S", (3600,))
    sides = ClusterPair(tmp_path, 237)

    async def scene():
        data = await sides.start("data", CLUSTER, f"addresses: [{sides.net}.9]")
        lost = next(one for one in data.machines if not one.runs() and one.name != one.run.node.leader)
        for number in "abc":
            assert (await lost.ask(op="event-send", link="shop", event="note", id=number))["ok"]
        await data.until(lambda: logged_texts(data, "EVENT-WAITS"), 40)
        lost.kill()
        rest = [one.run.daemon.remote_events.outbox for one in data.machines if one is not lost]
        await data.until(lambda: all(box.waiting("shop")[0].text for box in rest), 40)
        await sides.start("shop", SINGLE, f"listen: [{sides.net}.9], receive: {{note: {sides.recorder()}}}")
        monkeypatch.setattr(outbox, "RETRY_DELAYS_S", (0.1,))
        for box in rest:
            box.resume()  # Skip the rest of the retry delay.
        await data.until(lambda: not any(box.waiting("shop") for box in rest), 40)
        assert sides.ran() == list("abc")
        lost.start()
        await data.until(
            lambda: (
                hasattr(lost.run, "daemon")
                and [one.state for one in lost.run.daemon.remote_events.outbox.records.all()] == ["done"] * 3
            ),
            40,
        )
        assert sides.ran() == list("abc")

    sides.play(scene)


def test_signature_is_valid_for_one_connection_and_one_text():
    greeting = protocol.make_greeting()
    line = protocol.sign_message(KEY, greeting, {"name": "one"})
    assert protocol.is_signed(KEY, greeting, line) and not protocol.is_signed(KEY, protocol.make_greeting(), line)
    assert not protocol.is_signed(KEY, greeting, line.replace(b"one", b"two"))
    for wrong in (b"", b"GET / HTTP/1.1", b"x 1", b"x " + b"[" * 9000, line):
        with pytest.raises(ValueError):
            protocol.parse_event(wrong)


def test_old_records_are_removed(tmp_path):
    async def scene():
        records = EventStore(str(tmp_path))
        for name in "ab":
            await records.put(EventRecord("data", "note", name, "web", 0.0, "done"))
        return [one.id for one in EventStore(str(tmp_path)).all()]

    assert asyncio.run(scene()) == ["b"]


@pytest.mark.parametrize(
    ("keys", "error"),
    [
        ("key_file: /k/own, addresses: [127.0.0.1]", "the cluster's own key"),
        ("key_file: /k, send: {a: {group: web}}", "no addresses"),
        ("key_file: /k, addresses: [127.0.0.1], send: {a: {group: wbe}}", "no group 'wbe'"),
        ("key_file: /k, receive: {a: {groups: [web]}}", "one of restart and run"),
        ("key_file: /k, receive: {a: {groups: [web], restart: ap}}", "has no resource 'ap'"),
    ],
)
def test_invalid_cluster_link_is_refused_with_reason(keys, error):
    with pytest.raises(SundogError, match=error):
        parse(
            SINGLE.format(name="shop", folder="/k") + f"cluster_links: {{data: {{{keys}}}}}\n",
            name="x",
            types={"task": Task},
            files={},
        )


def test_queued_event_reports_why_earlier_event_waits(monkeypatch, capsys):
    rows = [
        {"direction": "to", "link": "shop", "state": "waiting", "event": event, "text": text}
        for event, text in (("first", "no key"), ("second", ""))
    ]
    monkeypatch.setattr(
        "sundog.cli.parts.command_context.Session.control",
        Mock(ask=lambda **_: {"id": "2", "events": rows, "changed": True}),
    )
    assert run(["event", "send", "shop", "second", "--timeout", "0"]) == 4
    assert "the earlier event first is held up: no key" in capsys.readouterr().err


def test_event_stops_no_server_that_needs_the_key_user(tmp_path):
    sides = ClusterPair(tmp_path, 236)

    async def scene():
        shop = await sides.start("shop", CLUSTER, "receive: {db-moved: {groups: [web], restart: app}}")
        smf = shop[shop.owner()].smf
        smf.stop = Mock(wraps=smf.stop)
        smf.check_readiness = Mock(return_value={"web": [Finding(USER_REQUIRED, "app", ERROR, "ann can change /shop")]})
        result = await sides.send(3, "db-moved", "one")
        assert result.state == "failed" and "ann can change /shop" in result.text
        smf.stop.assert_not_called()

    sides.play(scene)

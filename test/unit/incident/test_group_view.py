"""The administrator of a group sees that group's incidents through the control socket, and nothing of other groups."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.control import client
from sundog.daemon import control_server
from sundog.incident import history_files, queries
from unit.alert.test_incident import entry, lost
from unit.control.fake_daemon import UIDS, coordinator, install_users


def about(group, after_s, code, node, why, **more):
    return entry(after_s, code, node, f"group {group} changes: {why}", group=group, **more)


HISTORY = [
    entry(0, "LAST-WORDS", "n1", "payroll cannot stop"),
    lost(1),
    about("payroll", 2, "TAKEOVER", "n2", "n1 is down", was="n1"),
    about("web", 3, "TAKEOVER", "n3", "n1 is down", was="n1"),
    about("web", 4, "GROUP-ONLINE", "n3", ""),
    about("payroll", 5, "GROUP-ONLINE", "n2", ""),
    about("payroll", 200, "TAKEOVER", "n3", "payroll has failed", was="n2"),
    about("web", 201, "TAKEOVER", "n2", "its server has failed", was="n3"),
    about("web", 202, "GROUP-ONLINE", "n2", ""),
    about("payroll", 203, "GROUP-ONLINE", "n3", ""),
    about("payroll", 400, "TAKEOVER", "n2", "payroll has failed", was="n3"),
    about("payroll", 401, "GROUP-ONLINE", "n2", ""),
]


@pytest.fixture
def ask(tmp_path, monkeypatch):
    async def catch_up():
        pass

    async def call(name, **arguments):
        return queries.incidents(**arguments)

    def ask_as(user, **fields):
        monkeypatch.setattr(control_server, "peer_uid", lambda connection: UIDS[user])
        return client.Control(shop.path).ask(op="incidents", **fields)["incidents"]

    install_users(monkeypatch)
    with coordinator(tmp_path) as shop:
        shop.history_sync = SimpleNamespace(catch_up=catch_up)
        shop.child_runner = SimpleNamespace(call=call)
        Path(shop.journal.path).with_name(history_files.FILE).write_text(
            "".join(json.dumps(one) + "\n" for one in HISTORY)
        )
        yield ask_as


def test_a_shared_incident_is_cut_down_to_the_users_groups(ask):
    every = ask("reader")
    own = ask("ann")
    assert [len(one["groups"]) for one in every] == [2, 2, 1]
    assert [one["id"] for one in own] == [one["id"] for one in every[:2]]
    assert own[0]["headline"] == "web failed over to n3; n1 is down"
    assert all("payroll" in one["cause"] for one in every) and "payroll" not in json.dumps(own)
    assert ask("ann", lines=1) == ask("ann", id=own[1]["id"]) == own[1:]


def test_the_incident_of_another_group_is_found_neither_by_its_id_nor_by_its_group(ask):
    foreign = ask("reader")[-1]["id"]
    for group in ("payroll", "absent"):  # the refusal does not tell whether the group exists
        with pytest.raises(client.Refused, match=f"^ann may not ask for 'incidents {group}', which requires"):
            ask("ann", group=group)
    with pytest.raises(client.Refused, match="there is no incident"):
        ask("ann", id=foreign)
    with pytest.raises(client.Refused, match="guest may not"):
        ask("guest")

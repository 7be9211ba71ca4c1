"""Configurations are compared by meaning, not by notation."""

from collections.abc import Mapping
from typing import NamedTuple

import pytest

from sundog.config.diff import ConfigDiff, diff
from sundog.config.fields import FileName, PoolName, ZoneName
from sundog.config.load import parse
from sundog.config.model import Cluster


class Pool(NamedTuple):
    pool: PoolName


class Zone(NamedTuple):
    zone: ZoneName
    config: FileName


TEXT = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: web}, zone: {type: zone, zone: z, config: z.cfg}}}
  db: {nodes: [n1, n2], resources: {data: {type: zpool, pool: db}}}
"""
SERIAL = "com1: {type: serial, nodes: [n1, n2], device: /dev/cua/a}"
NOTHING = ConfigDiff((), (), (), (), (), ())


def read(text: str, config: str = "create\n") -> Cluster:
    types: Mapping[str, type] = {"zpool": Pool, "zone": Zone}
    return parse(text, name="c.yaml", types=types, files={"z.cfg": config})


def test_comments_and_key_order_are_ignored() -> None:
    other = "# new\n" + TEXT.replace("data: {type: zpool, pool: web}, ", "").replace(
        "config: z.cfg}}", "config: z.cfg}, data: {pool: web, type: zpool}}"
    )
    assert diff(read(TEXT), read(other)) == NOTHING
    assert str(diff(read(TEXT), read(other))) == "nothing changed"


@pytest.mark.parametrize(
    ("old", "new", "field", "names"),
    [
        ("pool: db", "pool: db2", "changed", ("db",)),
        ("  db:", "  db2:", "added", ("db2",)),
        ("  db:", "  db2:", "removed", ("db",)),
        ("db: {nodes: [n1, n2]", "db: {nodes: [n2, n1]", "preference", ("db",)),
        ("db: {nodes", "db: {failback: automatic, nodes", "preference", ("db",)),
        ("groups:", "recovery: {window: 2h}\ngroups:", "live", ("recovery",)),
        ("10.0.0.2", "10.0.0.3", "live", ("nodes",)),
        ("type: lan,", "type: lan, port: 9,", "live", ("links",)),
        ("groups:", "timing: {timeout: 3s}\ngroups:", "live", ("timing",)),
        ("groups:", "quorum: {holders: {d: {type: disk, device: /dev/x}}}\ngroups:", "live", ("quorum",)),
        ("[10.0.0.2]}", "[10.0.0.2], votes: 0}", "live", ("votes",)),
        ("shop", "shop2", "fixed", ("cluster",)),
    ],
)
def test_change_is_attributed_to_its_section(old: str, new: str, field: str, names: tuple) -> None:
    found = diff(read(TEXT), read(TEXT.replace(old, new)))
    assert getattr(found, field) == names


def test_changed_file_affects_only_the_group_that_references_it() -> None:
    assert diff(read(TEXT), read(TEXT, "create -b\n")) == ConfigDiff((), (), ("web",), (), (), ())


def test_adding_or_removing_a_node_with_its_serial_link_is_a_live_change() -> None:
    more = read(
        TEXT.replace("}}\nlinks", "}, n3: {addresses: [10.0.0.3]}}\nlinks").replace(
            "/24}}", "/24}, " + SERIAL.replace("n2", "n3") + "}"
        )
    )
    for old, new, told in ((read(TEXT), more, "nodes added: n3"), (more, read(TEXT), "nodes removed: n3")):
        assert str(diff(old, new)) == told and not diff(old, new).fixed
    assert diff(read(TEXT), read(TEXT.replace("/24}}", "/24}, " + SERIAL + "}"))).heartbeat_sections == ("links",)

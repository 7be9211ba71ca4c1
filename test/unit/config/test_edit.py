"""Adding or removing a quorum device or a node leaves the rest of the configuration's text unchanged."""

import re
from collections.abc import Mapping
from typing import NamedTuple

import pytest

from sundog.config.load import parse
from sundog.config.membership_edits import (
    CannotEdit,
    nodes_removed_by_step,
    with_node,
    with_node_retired,
    with_quorum_device,
    without_node,
    without_quorum_device,
)
from sundog.config.model import Cluster, NodeSpec

HEAD = """\
# the shop's cluster
cluster: shop   # its name
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links:
  lan: {type: lan, network: 10.0.0.0/24}   # only one
"""
TAIL = """\
# and the groups
groups: {}
"""
SPEC = "{type: disk, device: /dev/rdsk/c2}"
QUORUMS = {
    "none": "",
    "block": "quorum:\n  # third vote\n  holders:\n    disk1:   # old\n      type: disk\n"
    "      device: /dev/rdsk/c1   # here\n    # no more\n\n",
    "one line each": "quorum:\n  holders:\n    disk0: {type: disk, device: /dev/rdsk/c0}  # a\n"
    "    disk1: {type: disk, device: /dev/rdsk/c1}  # b\n",
    "flow": "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c1}}, arbiter: none}\n",
    "flow of two": "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c1},\n"
    "                   disk0: {type: disk, device: /dev/rdsk/c0}}}\n",
    "no holders": "quorum:\n  arbiter: none   # none\n",
    "empty holders": "quorum:\n  holders: {}\n  arbiter: none\n",
    "flow without holders": "quorum: {arbiter: none}\n",
    "holders in between": "quorum:\n  holders:\n    disk1: {type: disk, device: /dev/rdsk/c1}\n  arbiter: none\n",
}
WITH_DISK1 = [name for name, text in QUORUMS.items() if "disk1" in text]


def read(text: str) -> Cluster:
    types: Mapping[str, type] = {}
    return parse(text, name="c.yaml", types=types, files={})


@pytest.mark.parametrize("quorum", QUORUMS)
@pytest.mark.parametrize("tail", ["", TAIL])
def test_adding_a_quorum_device_preserves_the_existing_text(quorum: str, tail: str) -> None:
    text = HEAD + QUORUMS[quorum] + tail
    new = with_quorum_device(text, "disk2", SPEC)
    before = read(text)
    after = read(new)
    assert dict(after.holders).pop("disk2").device == "/dev/rdsk/c2"
    assert {name: one for name, one in after.holders.items() if name != "disk2"} == before.holders
    assert set(re.findall(r"[\w./'-]+", text)) <= set(re.findall(r"[\w./'-]+", new))
    assert new.count("#") == text.count("#")


@pytest.mark.parametrize("quorum", WITH_DISK1)
def test_removing_a_quorum_device_keeps_the_others(quorum: str) -> None:
    text = HEAD + QUORUMS[quorum] + TAIL
    new = without_quorum_device(text, "disk1")
    assert set(read(new).holders) == set(read(text).holders) - {"disk1"}
    assert new.startswith(HEAD) and new.endswith(TAIL)


@pytest.mark.parametrize("quorum", QUORUMS)
def test_added_quorum_device_can_be_removed_again(quorum: str) -> None:
    text = HEAD + QUORUMS[quorum] + TAIL
    assert read(without_quorum_device(with_quorum_device(text, "disk2", SPEC), "disk2")).holders == read(text).holders


def test_unknown_quorum_device_cannot_be_removed() -> None:
    with pytest.raises(CannotEdit, match="no quorum device disk9"):
        without_quorum_device(HEAD + TAIL, "disk9")


NODES = {
    "flow": "nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}\n",
    "one line each": "nodes:\n  n1: {addresses: [10.0.0.1]}   # first\n"
    "  n2: {addresses: [10.0.0.2]}   # second\n\n# end\n",
    "block": "nodes:\n  n1:\n    addresses: [10.0.0.1]\n  n2:\n    addresses:\n    - 10.0.0.2   # last\n",
}


@pytest.mark.parametrize("nodes", NODES)
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_a_node_is_added_after_the_others(nodes: str, newline: str) -> None:
    text = HEAD.replace(NODES["flow"], NODES[nodes]).replace("\n", newline)
    new = with_node(text, "n3", "{addresses: [10.0.0.3]}", "in the cellar")
    assert read(new).nodes == {**read(text).nodes, "n3": NodeSpec("n3", ("10.0.0.3",))}
    assert list(read(new).nodes) == ["n1", "n2", "n3"]
    assert ("# in the cellar" in new) == (nodes != "flow")
    added = [line for line in new.split("\n") if line not in text.split("\n")]
    assert len(added) == 1 and new.count("#") == text.count("#") + (nodes != "flow")


SITE = """\
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2], votes: 1}    # the old one
  n3:
    addresses: [10.0.0.3]
links:
  lan: {type: lan, network: 10.0.0.0/24}
  com1: {type: serial, nodes: [n1, n2], device: /dev/cua/a}
quorum:
  holders:
    disk1: {type: disk, devices: {n1: /dev/rdsk/c1, n2: /dev/rdsk/c2, n3: /dev/rdsk/c3}}
fence:
  n2: [{type: manual}]
groups:
  web: {nodes: [n1, n2, n3], resources: {app: {type: task}}}
  db:
    nodes:
      - n2
      - n3    # stays
    resources: {app: {type: task}}
  old: {nodes: [n2], resources: {app: {type: task}}}
"""


class Task(NamedTuple):
    """A resource type without parameters."""


def site(text: str) -> Cluster:
    return parse(text, name="c.yaml", types={"task": Task}, files={})


def test_retired_node_loses_its_vote_and_the_groups_that_others_can_run() -> None:
    found = site(with_node_retired(SITE, "n2"))
    assert {name: node.votes for name, node in found.nodes.items()} == {"n1": 1, "n2": 0, "n3": 1}
    assert [group.nodes for group in found.groups.values()] == [("n1", "n3"), ("n3",), ("n2",)]
    assert found.fence and "com1" in found.links and site(with_node_retired(SITE, "n3")).nodes["n3"].votes == 0


def test_removing_a_node_removes_all_references_and_nothing_else() -> None:
    text = without_node(SITE.replace("  old: {nodes: [n2], resources: {app: {type: task}}}\n", ""), "n2")
    found = site(text)
    assert set(found.nodes) == {"n1", "n3"} and set(found.links) == {"lan"} and not found.fence
    assert found.holders["disk1"].devices == {"n1": "/dev/rdsk/c1", "n3": "/dev/rdsk/c3"}
    assert "n2" not in text and "# stays" in text
    with pytest.raises(CannotEdit):
        without_node(SITE, "n9")


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_removing_a_node_removes_several_serial_links_from_one_flow_mapping(newline: str) -> None:
    serial = "{type: serial, nodes: [n1, n2], device: /dev/cua/a}"
    text = f"nodes: {{n2: {{}},\n  n1: {{}}}}\nlinks: {{lan: {{type: lan}}, a: {serial}, b: {serial}}}  # all\n"
    expected = "nodes: {n1: {}}\nlinks: {lan: {type: lan}}  # all\n"
    assert without_node(text.replace("\n", newline), "n2") == expected.replace("\n", newline)


def test_a_removal_step_is_recognised_with_the_spacing_of_an_earlier_version() -> None:
    before = SITE.replace("votes: 1", "votes:   1")
    assert nodes_removed_by_step(before, with_node_retired(SITE, "n2"), without_node(SITE, "n2")) == ["n2"]
    assert nodes_removed_by_step(before, SITE, without_node(SITE, "n2")) == []

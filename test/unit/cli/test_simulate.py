"""`sundog simulate` on a configuration file: quorum, links and placement."""

import json

import pytest

from sundog.cli.main import run
from unit.config.test_docs import TOP
from unit.config.test_placement import SHOP
from unit.two_nodes import TWO

WEB = "groups: {web: {nodes: any, resources: {ip: {type: floating-ip, address: 10.0.0.9/24}}}}\n"
DISK = TWO + WEB + "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t1d0s6}}}\n"


@pytest.fixture
def simulate(tmp_path, capsys):
    def typed(text, *words):
        (tmp_path / "cluster.yaml").write_text(text)
        return run(["simulate", "--config", str(tmp_path / "cluster.yaml"), *words]), "".join(capsys.readouterr())

    return typed


def test_the_manual_shows_what_is_printed(simulate):
    status, said = simulate(SHOP, "--fail", "n1")
    assert status == 1 and f"--fail n1\n{said}```" in (TOP / "docs/reference/placement.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    "fail, states, home",
    [
        ("disk1", ["up", "up"], "n1"),
        ("b", ["up", "up"], "n1"),
        ("n1", ["failed", "up"], "n2"),
        ("n1,disk1", ["failed", "no-quorum"], None),
        ("n1, n2:disk1", ["failed", "no-quorum"], None),
        ("n2:a,b", ["up", "up"], "n1"),
        ("n2:a,b,n2:disk1", ["up", "cut-off"], "n1"),
        ("n1:a,n2:b,n1:disk1", ["cut-off", "up"], "n2"),
        ("n1:a", ["up", "up"], "n2"),
        ("n2:a", ["up", "up"], "n1"),
        ("a", ["up", "up"], None),
        ("n1,n2:a", ["failed", "up"], None),
    ],
)
def test_two_nodes_and_a_disk(simulate, fail, states, home):
    status, said = simulate(DISK, "--json", "--fail", fail)
    answer = json.loads(said)
    assert [one["state"] for one in answer["nodes"].values()] == states
    assert (status, answer["groups"]["web"]["to"]) == (int(home is None), home)


def test_a_group_leaves_with_its_partner_when_the_link_of_its_address_fails(simulate):
    more = "".join(
        f"{name}: {{nodes: [n1, n2], {rule}resources: {{app: {{type: exec, start: /opt/{name}}}}}}}, "
        for name, rule in (("db", "together: [web], "), ("mail", ""))
    )
    text = DISK.replace("groups: {web: {nodes: any", f"groups: {{{more}web: {{nodes: [n1, n2]")
    groups = json.loads(simulate(text, "--json", "--fail", "n1:a")[1])["groups"]
    assert {name: one["outcome"] for name, one in groups.items()} == {"web": "moves", "db": "moves", "mail": "stays"}
    assert "10.0.0.9 is on link a, which has failed" in groups["web"]["why"]


@pytest.mark.parametrize(
    "text, fail",
    [(DISK, "a"), (DISK.replace("0.9/24", "0.9/24, watch: off"), "n1:a"), (DISK + "recovery: {moves: 0}\n", "n1:a")],
)
def test_group_that_no_client_can_reach_counts_as_unplaced(simulate, text, fail):
    answer = json.loads(simulate(text, "--json", "--fail", fail)[1])
    assert answer["homeless"] == answer["nodes"]["n1"]["groups"] == ["web"]
    assert "it stays on n1" in answer["groups"]["web"]["why"]


def test_partition_that_ping_targets_cannot_decide_gets_a_warning(simulate):
    assert "split brain" in simulate(TWO + WEB + "quorum: {arbiter: ping, targets: [10.0.0.254]}\n", "--fail", "a,b")[1]


def test_misspelt_name_is_a_usage_error(simulate):
    status, said = simulate(DISK, "--fail", "Disk1")
    assert status == 2 and "did you mean 'disk1'" in said


@pytest.mark.parametrize("fail, is_reset", [("n1,disk1", True), ("n1,n2", False)])
def test_only_a_surviving_node_is_said_to_reset_itself(simulate, fail, is_reset):
    assert ("resets itself" in simulate(DISK, "--fail", fail)[1].split("\n\n")[0]) == is_reset

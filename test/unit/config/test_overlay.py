"""An overlay adapts a configuration to another cluster."""

import pytest

from sundog.cli.main import run
from sundog.config.rename_overlay import Overlay
from sundog.errors import ConfigProblem
from unit.two_nodes import WITNESS


def test_whole_names_and_the_narrowest_network_are_replaced_in_one_pass():
    overlay = Overlay(
        "cluster: next\nnames: {n1: n2, n2: n1, tank: vat}\n"
        "addresses: {10.0.0.0/24: 10.2.0.0/24, 10.0.0.9: 10.2.0.77, 'fd00::/64': 'fd02::/64'}",
        "o.yaml",
    )
    made = overlay.apply_to(
        "cluster: shop # n1 n2 n10 n1-a 10.0.0.9/24 10.0.0.90:80 [FD00::5]:1 10.9.0.9 02:00:30",
        {"tank.cfg": "set zonepath=/tank/shop"},
    )
    assert made == (
        "cluster: next # n2 n1 n10 n1-a 10.2.0.77/24 10.2.0.90:80 [fd02::5]:1 10.9.0.9 02:00:30",
        {"vat.cfg": "set zonepath=/vat/shop"},
        ["10.9.0.9"],
    )


@pytest.mark.parametrize(
    "text, said",
    [
        ("names:\n  n9: m9", "o.yaml:2: the configuration does not contain n9"),
        ("nodes: {}", "unknown key"),
        ("[a]", "a mapping"),
        ("names: {n1: 'a, b'}", "a single word"),
        ("names: {n1: a, n1: b}", "twice"),
        ("", "empty"),
        ("addresses: {10.0.0.0/24: 10.0.0.0/8}", "differ in size"),
        ("addresses: {10.0.0.1/24: 10.2.0.1/24}", "host bits"),
    ],
)
def test_invalid_overlay_is_reported(text, said):
    with pytest.raises(ConfigProblem, match=said):
        Overlay(text, "o.yaml").apply_to(WITNESS, {})


@pytest.mark.parametrize("name, status", [("m1", 0), ("n2", 2)])
def test_only_a_valid_result_is_written(tmp_path, monkeypatch, name, status):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "c.yaml").write_text(WITNESS)
    (tmp_path / "o.yaml").write_bytes(f"\ufeffnames:\r\n  n1: {name}\r\n".encode())
    assert run(["export", "next", "--from", "c.yaml", "--overlay", "o.yaml"]) == status
    assert [file.read_text() for file in tmp_path.glob("next/*")] == [WITNESS.replace("n1", "m1")] * (not status)


def test_address_in_a_comment_is_not_reported_as_shared():
    source = "cluster: shop\n#  n1: [{type: ipmi, address: 10.9.0.1}]\nnodes: {n1: {addresses: [10.0.0.1]}}\n"
    assert Overlay("cluster: shop2", "next.yaml").apply_to(source, {}).kept == ["10.0.0.1"]

"""The configuration builder's API: checks, merges, imports and exports."""

import base64

import pytest

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from sunlab.demo.shop import PARTS
from unit.console.console_server import serve

MAIN = "cluster.yaml"
SHOP = {name: (PARTS / name).read_text() for name in (MAIN, "zones/web1.cfg")}


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    socket = tmp_path_factory.mktemp("console") / "control"
    with (
        fake_coordinator_at(socket, healthy_status("shop", ["n1"], [])),
        serve({"shop": [socket]}, socket.parent) as served,
    ):
        yield served


@pytest.fixture(scope="module")
def ask(console):
    client = console.browser()
    return lambda work, **words: client.post(f"/api/v1/builder/{work}", words).json


def encoded(raw):
    return base64.b64encode(raw).decode()


def test_builder_requires_a_session(console):
    assert console.stranger().post("/api/v1/builder/schema", {}).status == 401


def test_a_problem_comes_with_its_path_and_a_missing_file_by_name(ask):
    assert ask("check", draft=SHOP)["usable"]
    answer = ask("check", draft={MAIN: SHOP[MAIN].replace("timeout: 1s", "timeout: soon")}, base=SHOP)
    assert not answer["usable"] and answer["missing"] == ["zones/web1.cfg"]
    assert ["timing", "timeout"] in [one["path"] for one in answer["problems"]]
    assert "+timing: {timeout: soon}" in answer["difference"]


@pytest.mark.parametrize(
    "mine, theirs, merged",
    [
        ("A b c", "a B c", "A B c"),
        ("a c", "a b c d", "a c d"),
        ("a X c", "a X c", "a X c"),
        ("a X c", "a Y c", "a <<<<<<< your draft X ======= Y >>>>>>> active configuration c"),
        ("a c", "a Y c", "a <<<<<<< your draft ======= Y >>>>>>> active configuration c"),
    ],
)
def test_merge_keeps_the_changes_of_both_sides(ask, mine, theirs, merged):
    base, draft, other = ({MAIN: text.replace(" ", "\n")} for text in ("a b c", mine, theirs))
    answer = ask("merge", base=base, draft=draft, theirs=other)
    assert answer["draft"][MAIN].split() == merged.split() and answer["conflicts"] == merged.count("=======")


def test_removed_node_leaves_its_groups_and_a_witness_can_be_added_and_removed(ask):
    two = ask("member", draft=SHOP, kind="node", name="n3")
    assert "n3" not in two["source"] and two["warnings"]
    source = ask(
        "member",
        draft={**SHOP, MAIN: two["source"]},
        kind="quorum",
        name="w1",
        value={"type": "witness", "address": "10.9.0.9", "port": "4000"},
    )["source"]
    assert "10.9.0.9" in source
    assert "10.9.0.9" not in ask("member", draft={**SHOP, MAIN: source}, kind="quorum", name="w1")["source"]


def test_an_export_can_be_imported(ask):
    assert ask("import", name="shop.tar", content=ask("export", draft=SHOP)["content"])["files"] == SHOP


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_from_windows_is_read(ask, encoding):
    content = encoded("# 店\r\ncluster: a\r\n".encode(encoding))
    assert ask("import", name="Shop.YML", content=content)["files"] == {MAIN: "# 店\ncluster: a\n"}


@pytest.mark.parametrize(
    "work, words, error",
    [
        ("import", {"name": "a.yaml", "content": encoded("\n# 店".encode("shift_jis"))}, "not UTF-8 on line 2"),
        ("import", {"name": "a.yaml", "content": encoded(b"#" * (7 << 20))}, "larger than 4 MiB"),
        ("import", {"name": "a.tar", "content": encoded(b"text")}, "not a tar archive"),
        ("export", {"draft": {**SHOP, "../x": ""}}, "not a path inside"),
        ("member", {"draft": SHOP, "kind": "node", "name": "n1", "value": {"addresses": ["10.77.0.9"]}}, "already"),
        ("member", {"draft": SHOP, "kind": "node", "name": "n4", "value": {"addresses": ["10.77.0"]}}, "10.77.0"),
        ("member", {"draft": SHOP, "kind": "quorum", "name": "n1"}, "no quorum device n1"),
        ("check", {"draft": {}}, "no cluster.yaml"),
        ("edit", {"source": "a: [", "path": ["a"], "value": "b"}, "cluster.yaml:1"),
        ("edit", {"source": "a: b", "path": [], "value": "b"}, "cannot be edited automatically"),
        ("edit", {"source": "a: b", "path": ["a"], "value": [1]}, "must consist of strings"),
    ],
)
def test_bad_input_is_explained(ask, work, words, error):
    assert error in ask(work, **words)["error"]

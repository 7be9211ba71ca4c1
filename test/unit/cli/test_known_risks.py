"""`diff` and `apply` state a risk once, and only for the change that brings it."""

from types import SimpleNamespace

import pytest

from sundog.cli.local import config_file
from sundog.cli.parts import config_change
from sundog.errors import SundogError

HEAD = """
cluster: shop
nodes: {n1: {addresses: [192.0.2.1]}, n2: {addresses: [192.0.2.2]}, n3: {addresses: [192.0.2.3]}}
links: {lan: {type: lan, network: 192.0.2.0/24}}
groups:
"""


def with_replicas(*names):
    return HEAD + "".join(
        f"  {one}: {{nodes: [n1, n2], resources: {{data: {{type: zfs-replica, dataset: tank/{one}}}}}}}\n"
        for one in names
    )


@pytest.mark.parametrize(
    "active, named",
    [
        (None, ["erp", "web", "wiki"]),
        (with_replicas("erp"), ["web", "wiki"]),
        (with_replicas("erp", "web", "wiki"), []),
    ],
    ids=["no coordinator", "two new groups", "no new group"],
)
def test_a_risk_is_one_line_about_the_new_groups(active, named, tmp_path, capsys):
    def ask(op):
        if active is None:
            raise SundogError("no coordinator")
        return {"source": active, "files": {}}

    file = tmp_path / "cluster.yaml"
    file.write_text(with_replicas("erp", "web", "wiki"))
    config_change.load_file(SimpleNamespace(control=SimpleNamespace(ask=ask)), str(file))
    lines = [line for line in capsys.readouterr().err.splitlines() if "max_loss" in line]
    assert len(lines) == bool(named)
    assert all(f"group {named[0]} " in line and line.endswith(f"({len(named) - 1} more like this)") for line in lines)


def test_commands_open_a_stored_file_that_would_be_refused_as_a_change(tmp_path, monkeypatch):
    (tmp_path / "cluster.yaml").write_text(
        HEAD.replace(", n3: {addresses: [192.0.2.3]}", "")
        + "  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}\n"
        + "quorum: {arbiter: ping, targets: [192.0.2.254]}\n"
    )
    monkeypatch.setattr(config_file, "DIRECTORY", str(tmp_path))
    stored = config_file.load_from_disk()
    with pytest.raises(SundogError, match="with ping targets"):
        config_file.parse_with_nodes(stored, stored.source, {"n1", "n2"})

"""A type of one's own, with a beginner's mistakes: each is named, and harms no other group."""
import sys
from pathlib import Path
from typing import Any, Iterator

import pytest

from sundog import method, resource
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.daemon.groups.host import ThisHost
from sundog.errors import ConfigProblem, SundogError
from sundog.words import made
from unit.scripted import host

OWN = """from __future__ import annotations
from typing import Annotated, NamedTuple
class Params(NamedTuple):
    port: Annotated[int, "its port"]
def stop(*_):
    return {}["pid"]
preflight = came_up = end = holders = stop
"""
SITE = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups:
  web: {nodes: [n1, n2], resources: {app: {type: own, port: 80}}}
  net: {nodes: [n1, n2], resources: {nic: {type: vnic, vnic: shop0, over: net0}}}
"""


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    (tmp_path / "own.py").write_text(OWN)
    monkeypatch.setattr(resource, "__path__", [*resource.__path__, str(tmp_path)])
    yield parse(SITE, name="x", types=resource.parameters(), files={})
    del sys.modules["sundog.resource.own"]


def test_annotations_may_be_postponed(cluster: Cluster) -> None:
    assert made(resource.module("own").Params, {"port": "80"}) == (80,)


def test_a_method_names_the_line_of_a_defect(cluster: Cluster, tmp_path: Path, capfd: Any) -> None:
    assert method.main(["own", "stop", "port=80"], str(tmp_path / "control")) == method.AGAIN
    assert f"KeyError: 'pid'; see {tmp_path}/own.py, line 6" in capfd.readouterr().err


def test_the_coordinator_outlives_a_defect_and_looks_at_the_other_groups(cluster: Cluster) -> None:
    here = ThisHost()
    here._looks = host(dladm=(0, "net0:phys:down:\n", ""))[0]
    assert here.came_up(cluster) == ()
    unfit = here.unfit(cluster, "n1", ())
    assert "type own is defective" in unfit["web"] and "net0 is down" in unfit["net"]
    assert here.cut_off(cluster, "n1", ()) == {"net": unfit["net"]}
    for asked in (here.stop_directly, here.holders):
        with pytest.raises(SundogError, match="line 6"):
            asked(cluster.groups["web"], "app")


def test_a_file_that_is_no_type_is_named(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(resource.module("own"), "Params")
    with pytest.raises(ConfigProblem, match=r"own\.py .* has no Params"):
        resource.parameters()

"""A custom type with beginner's mistakes: each is reported, and harms no other group."""

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog import alert, fence, method, monitor, resource
from sundog.config import json_schema, schema
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.errors import ConfigProblem, SundogError
from sundog.method_args import build_params
from unit.readiness_checks import find_groups_without_network, find_unready_groups
from unit.scripted import host

pytestmark = pytest.mark.slow

OWN = """from __future__ import annotations
from typing import Annotated, NamedTuple
class Params(NamedTuple):
    port: Annotated[int, "its port"]
def stop(*_):
    return {}["pid"]
preflight = recover_after_boot = stop_directly = list_holders = stop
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
    assert build_params(resource.module("own").Params, {"port": "80"}) == (80,)


def test_a_method_names_the_line_of_a_defect(cluster: Cluster, tmp_path: Path, capfd: Any) -> None:
    assert method.main(["own", "stop", "port=80"], str(tmp_path / "control")) == method.RETRY
    assert f"KeyError: 'pid'; see {tmp_path}/own.py, line 6" in capfd.readouterr().err


def test_coordinator_survives_a_defect_and_checks_the_other_groups(cluster: Cluster) -> None:
    here = LocalHostOperations()
    here._check_host = host(dladm=(0, "net0:phys:down:\n", ""))[0]
    assert here.came_up(cluster) == ()
    unfit = find_unready_groups(here, cluster, "n1", ())
    assert "type own is defective" in unfit["web"] and "link net0, which shop0 needs, is down" in unfit["net"]
    assert find_groups_without_network(here, cluster, "n1", ()) == {"net": unfit["net"]}
    for asked in (here.stop_directly, here.holders):
        with pytest.raises(SundogError, match="line 6"):
            asked(cluster.groups["web"], "app")


def test_file_without_params_is_reported(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(resource.module("own"), "Params")
    with pytest.raises(ConfigProblem, match=r"own\.py .* defines no Params"):
        resource.module("own")


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("import no_such_driver", r"no_such_driver.*own\.py, line 1"),
        ("\ndef start(:", r"see \S*own\.py, line 2"),
        ("raise SystemExit(1)", "SystemExit"),
        ("", "defines no Params"),
        (OWN.replace("[int", "[bool"), "Params.port"),
        (OWN.replace("[int", "[Port"), "'Port' is not defined"),
        (OWN.replace("port:", "type:"), "name is reserved"),
    ],
    ids=["import", "syntax", "exit", "empty", "kind", "annotation", "key"],
)
@pytest.mark.parametrize(
    ("package", "use"),
    [
        (resource, "  app: {nodes: [n1, n2], resources: {app: {type: own}}}"),
        (monitor, "monitors: {m: {type: own}}"),
        (alert, "alerts: {a: {type: own}}"),
        (fence, "fence: {n1: [{type: own}]}"),
    ],
    ids=["resource", "monitor", "alert", "fence"],
)
def test_unloadable_type_affects_only_configurations_that_use_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, package: Any, use: str, text: str, said: str
) -> None:
    (tmp_path / "own.py").write_text(text)
    monkeypatch.setattr(package, "__path__", [*package.__path__, str(tmp_path)])
    site = SITE.replace("own, port: 80", "zpool, pool: tank")
    types = resource.parameters()
    try:
        assert "web" in parse(site, name="x", types=types, files={}).groups
        assert resource.RESOURCES.having("pool") == ("zpool",)
        assert "'own'" not in str(json_schema.schema_document(schema.cluster_shape(types), ""))
        with pytest.raises(SundogError, match=f"(?s)x:8:.*{said}.*did you mean 'timing'"):
            parse(f"{site}{use}\ntimming: 1", name="x", types=types, files={})
    finally:
        sys.modules.pop(f"{package.__name__}.own", None)


@pytest.mark.parametrize(
    ("typed", "said"),
    [
        ("nas, source: 'filer:/a', mountpoint: /a, options: rw,hard", "commas in quotes"),
        ("nfs-share, options: rw=@10.0.0.0/24,root=10.0.0.5, path: /a", "commas in quotes"),
        ("nfs-share, path: /a, option: ", "did you mean 'options'"),
        ("iscsi-target, target: iqn.2026-01.com.example, volumes: [/dev/zvol/rdsk/tank/a]", "not POOL/NAME"),
        ("filesystem, device: /dev/dsk/c0t5d0s6, mountpoint: /a", "partition of quorum.holders.disk1"),
    ],
)
def test_a_beginners_mistake_in_the_keys_is_explained(typed: str, said: str) -> None:
    site = SITE.replace("own, port: 80", typed) + "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}"
    with pytest.raises(SundogError, match=said):
        parse(site, name="x", types=resource.parameters(), files={})

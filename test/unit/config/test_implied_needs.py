"""An application resource depends on its zone and its storage without `needs`."""

import pytest

from sundog.config.load import validate
from sundog.config.validation_errors import RISK
from sundog.resource import RESOURCES

CLUSTER = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  shop:
    nodes: [n1, n2]
    resources:
"""
POOLS = ("data: {type: zpool, pool: shop}", "other: {type: zpool, pool: shopping}")
ZONES = (
    "one: {type: zone, zone: z1, config: z1.cfg, needs: [data]}",
    "two: {type: zone, zone: z2, config: z2.cfg, needs: [data]}",
)


def read(*resources, more=""):
    text = CLUSTER + "".join(f"      {line}\n" for line in resources) + more
    return validate(text, name="x", types=RESOURCES.parameters(), fetch=lambda _: "create -b\nset zonepath=/shop/z\n")


def remarks(result):
    return [str(problem) for problem in result.problems if problem.severity != RISK and "shop." in str(problem)]


@pytest.mark.parametrize(
    ("application", "more", "needs"),
    [
        ("postgresql, data: /shop/pg", (), {"data"}),
        ("postgresql, data: /shop//pg/", (), {"data"}),
        ("postgresql, data: /shop/pg, needs: [other]", (), {"data", "other"}),
        ("postgresql, data: /shop/pg, bin: /shopping/bin", (), {"data", "other"}),
        ("postgresql, data: /shop/pg, bin: /opt/local/bin", (), {"data"}),
        (
            "postgresql, data: /shop/pg",
            ("wal: {type: nas, source: 'filer:/wal', mountpoint: /shop/pg/wal, needs: [data]}",),
            {"data", "wal"},
        ),
        (
            "mysql, data: /srv/db",
            ("db: {type: dataset, dataset: shop/db, mountpoint: /srv/db, needs: [data]}",),
            {"db"},
        ),
        ("mysql, data: /tank/db/my", ("copy: {type: zfs-replica, dataset: tank/db}",), {"copy"}),
        ("mysql, data: /mounted/elsewhere", (), {"data", "other"}),
        ("nginx, config: /shop/nginx.conf", (), {"data", "other"}),
        ("oracle, home: /u01/home, sid: SHOP", (), {"data", "other"}),
        ("postgresql, data: /shop/pg, zone: z2", ZONES, {"two"}),
    ],
)
def test_needs_are_implied(application, more, needs):
    result = read(*POOLS, *more, f"app: {{type: {application}}}")
    assert remarks(result) == []
    assert set(result.cluster.groups["shop"].resources[-1].needs) == needs


def test_storage_that_needs_the_application_causes_no_cycle():
    result = read("app: {type: nginx, config: /etc/nginx.conf}", "data: {type: zpool, pool: shop, needs: [app]}")
    assert result.cluster.groups["shop"].resources[0].needs == ()


def test_data_on_the_storage_of_another_group_is_a_warning():
    more = "  files: {nodes: [n1, n2], resources: {data: {type: zpool, pool: shop}}}\n"
    result = read("app: {type: postgresql, data: /shop/pg}", more=more)
    assert result.cluster is not None and "may stop or move without it" in remarks(result)[0]


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        (["a: {type: nginx, config: /n.conf, zone: z3}"], "not in group shop"),
        (["a: {type: mysql, data: /db}", "b: {type: mysql, data: /db/}"], "already used by shop.a"),
        (
            ["a: {type: oracle, home: /o, listener: L}", "b: {type: oracle, home: /o, listener: l}"],
            "already used by shop.a",
        ),
    ],
)
def test_unknown_zone_and_shared_server_are_errors(resources, expected):
    result = read(*resources)
    assert result.cluster is None and expected in remarks(result)[0]


def test_two_zones_may_use_the_same_path():
    result = read(*POOLS, *ZONES, "a: {type: mysql, data: /db, zone: z1}", "b: {type: mysql, data: /db, zone: z2}")
    assert result.cluster is not None

"""The resources without which a group still serves, and may go online."""

import pytest

from sundog.config.load import parse
from sundog.core.recovery._applications import can_start_without, list_optional_resources
from sundog.core.recovery.retries import has_working_part
from sundog.resource import parameters

_HEAD = "cluster: n1\nmode: single\ngroups:\n  web:\n    resources:\n"
_RESOURCES = {
    "data": "{type: zpool, pool: tank}",
    "login": "{type: exec, start: /opt/login}",
    "san": "{type: zpool, pool: san, needs: [login]}",
    "ip": "{type: floating-ip, address: 192.0.2.100/24}",
    "ip2": "{type: floating-ip, address: 192.0.2.101/24}",
    "db": "{type: exec, start: /opt/db, needs: [data]}",
    "app": "{type: exec, start: /opt/app, probe: /opt/check, needs: [db]}",
    "extra": "{type: exec, start: /opt/extra, critical: false}",
    "shop": "{type: zone, zone: shop, config: shop.cfg}",
    "wiki": "{type: zone, zone: wiki, config: wiki.cfg}",
    "wiki-ip": "{type: floating-ip, address: 192.0.2.102/24, zone: wiki, needs: [wiki]}",
    "httpd": "{type: service, fmri: 'svc:/site/httpd:default', zone: wiki, needs: [wiki]}",
}
_FILES = {f"{zone}.cfg": f"create -b\nset zonepath=/zones/{zone}\n" for zone in ("shop", "wiki")}


def build(names):
    text = _HEAD + "".join(f"      {name}: {_RESOURCES[name]}\n" for name in names.split())
    return parse(text, name="cluster.yaml", types=parameters(), files=_FILES).groups["web"]


@pytest.mark.parametrize(
    "failed, others, serves",
    [
        ("db", "data ip", False),
        ("db", "data app", False),
        ("app", "data db", True),
        ("ip", "data db", False),
        ("ip", "data db ip2", True),
        ("httpd", "wiki", False),
        ("httpd", "wiki shop", True),
        ("wiki-ip", "wiki httpd", False),
        ("wiki-ip", "wiki shop", True),
    ],
)
def test_group_serves_without_a_resource(failed, others, serves):
    group = build(f"{failed} {others}")
    assert has_working_part(group, [failed]) == can_start_without(group, [failed]) == serves


def test_resource_that_is_not_critical_never_fails_a_start():
    group = build("data db extra")
    assert can_start_without(build("data extra"), ["extra"])
    assert not can_start_without(group, ["db", "extra"])


def test_start_must_take_over_its_storage():
    assert list_optional_resources(build("login san data ip db")) == ("ip", "db")

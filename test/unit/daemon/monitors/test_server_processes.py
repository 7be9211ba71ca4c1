"""A hang is inferred only from processes that are known to be those of the monitor's server."""

import pytest

from sundog.config.load import validate
from sundog.daemon.monitors.specs_and_status_rows import locate_processes, monitor_spec
from sundog.monitord.check_order import parse_spec
from sundog.resource import parameters
from unit.daemon.fake_manager import FakeManager
from unit.two_nodes import TWO

POOL = "data: {type: zpool, pool: tank}"
SERVER = "server: {type: exec, start: /opt/server}"
HELPER = "helper: {type: exec, start: /opt/helper}"
DATABASE = "db: {type: postgresql, data: /tank/pg}"
ADDRESS = "ip: {type: floating-ip, address: 10.0.0.9/24}"
PAGE = "type: http, url: 'http://127.0.0.1/'"


@pytest.mark.parametrize(
    ("resources", "monitor", "is_located"),
    [
        pytest.param([POOL, SERVER], PAGE, True, id="the only program"),
        pytest.param([SERVER, HELPER], f"{PAGE}, resource: server", True, id="named"),
        pytest.param([SERVER, HELPER], PAGE, False, id="the last of two programs"),
        pytest.param([POOL, DATABASE, HELPER], PAGE, False, id="beside an application"),
        pytest.param(["db: {type: ocf, agent: 'heartbeat:pgsql'}", HELPER], PAGE, False, id="beside an agent"),
        pytest.param([POOL, SERVER], "type: disk, write: /tank, resource: server", False, id="disk"),
        pytest.param([ADDRESS, SERVER], "type: http, url: 'http://10.0.0.9/'", True, id="address of the group"),
        pytest.param([ADDRESS, SERVER], "type: http, url: 'http://10.0.0.77/'", False, id="another host"),
        pytest.param([SERVER], "type: tcp, host: localhost, port: 1", True, id="localhost"),
        pytest.param([SERVER], "type: tcp, port: 1, zone: other", False, id="loopback of another zone"),
        pytest.param([SERVER], "type: postgresql, user: u, socket: /tmp/.s.PGSQL.5432", True, id="socket"),
        pytest.param([SERVER], "type: odbc, source: billing", False, id="ODBC source"),
        pytest.param([SERVER], "type: nfs", False, id="server in the kernel"),
    ],
)
def test_processes_are_located_only_if_they_are_the_servers(resources, monitor, is_located):
    group = read_group(resources, monitor)
    expected = {"resource_instance": "svc:/system/sundog/resource/exec:web,server"} if is_located else {}
    assert locate_processes(FakeManager(), group, group.monitors[0]) == expected


@pytest.mark.parametrize(
    ("keys", "addresses", "is_own"),
    [
        ("", ["10.0.0.9"], True),
        ("", ["127.0.1.1", "::1"], True),
        ("", ["10.0.0.77"], False),
        ("", ["10.0.0.9", "10.0.0.77"], False),
        ("", [], False),
        ("", ["1.2"], False),
        (", zone: other", ["10.0.0.9"], True),
        (", zone: other", ["127.0.0.1"], False),
    ],
)
def test_host_name_counts_as_the_address_to_which_it_has_led(keys, addresses, is_own):
    group = read_group([ADDRESS, SERVER], f"type: tcp, host: db.example.com, port: 1, resource: server{keys}")
    location = locate_processes(FakeManager(), group, group.monitors[0])
    assert list(location) == ["named_server"]
    spec = parse_spec({**monitor_spec(group.monitors[0]), **location})
    assert spec.can_be_inspected and spec.is_own_server(addresses) == is_own


def read_group(resources, monitor):
    text = f"""{TWO}groups:
  web:
    nodes: [n1, n2]
    resources: {{{", ".join(resources)}}}
    monitors: {{check: {{{monitor}}}}}
"""
    found = validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "")
    assert found.cluster is not None, found.problems
    return found.cluster.groups["web"]

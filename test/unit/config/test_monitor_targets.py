"""A monitor without `resource` belongs to the resource that it checks, and never restarts a neighbour by a guess."""

import pytest

from sundog.config.load import validate
from sundog.config.model import Monitor
from sundog.resource import parameters
from unit.two_nodes import TWO

ZONE = "create -b\nset zonepath=/tank/{name}\nset ip-type={ip_type}\n{net}"
FILES = {
    "shared.cfg": ZONE.format(
        name="shared", ip_type="shared", net="add net\nset physical=net0\nset address=10.0.0.101/24\nend\n"
    ),
    "own.cfg": ZONE.format(
        name="own",
        ip_type="exclusive",
        net='add net\nset physical=own0\nset allowed-address="10.0.0.102/24,fd00:0::2/64"\nend\n',
    ),
    "float.cfg": ZONE.format(name="float", ip_type="shared", net=""),
    "last.cfg": ZONE.format(name="last", ip_type="shared", net=""),
}
ZONES = """
      data: {type: zpool, pool: tank}
      shared: {type: zone, zone: shared, config: shared.cfg, needs: [data]}
      own: {type: zone, zone: www.example.com, config: own.cfg, needs: [data]}
      float: {type: zone, zone: float, config: float.cfg, needs: [data]}
      ip: {type: floating-ip, address: 10.0.0.103/24, zone: float, needs: [float]}
      dns: {type: hostname, name: shop.example.com, server: 10.0.0.53, needs: [ip]}
      last: {type: zone, zone: last, config: last.cfg, needs: [data]}
"""
APPLICATIONS = """
      ip1: {type: floating-ip, address: 10.0.0.101/24}
      ip2: {type: floating-ip, address: 10.0.0.102/24}
      shop: {type: exec, start: /opt/shop, needs: [ip1]}
      wiki: {type: exec, start: /opt/wiki, needs: [ip2]}
"""
STACK = """
      db: {type: postgresql, data: /var/db, port: 5433}
      shop: {type: exec, start: /opt/shop, needs: [db]}
"""
IN_ZONE = ZONES + "      app: {type: exec, start: /opt/app, zone: shared}\n"


def read(resources: str, monitors: str) -> tuple[Monitor, list[str]]:
    """Return the last monitor, and the warnings about it."""
    text = f"{TWO}groups:\n  web:\n    nodes: [n1, n2]\n    resources:{resources}    monitors: {{{monitors}}}\n"
    result = validate(text, name="c.yaml", types=parameters(), fetch=FILES.__getitem__)
    assert result.cluster is not None, [str(one) for one in result.problems]
    warnings = [str(one) for one in result.problems if "may check any" in str(one)]
    return result.cluster.groups["web"].monitors[-1], warnings


@pytest.mark.parametrize(
    ("resources", "monitor", "expected"),
    [
        (ZONES, "{type: http, url: 'http://10.0.0.101/'}", "shared"),
        (ZONES, "{type: tcp, host: 10.0.0.102, port: 22}", "own"),
        (ZONES, "{type: http, url: 'http://[fd00::2]:8080/'}", "own"),
        (ZONES, "{type: http, url: 'http://WWW.example.com/'}", "own"),
        (ZONES, "{type: smtp, host: 10.0.0.103}", "float"),
        (ZONES, "{type: http, url: 'http://shop.example.com/'}", "float"),
        (ZONES, "{type: tcp, port: 80, zone: shared}", "shared"),
        (ZONES, "{type: tcp, host: 10.0.0.103, port: 80, zone: shared}", "float"),
        (ZONES, "{type: tcp, host: 10.0.0.103, port: 80, resource: last}", "last"),
        (IN_ZONE, "{type: tcp, host: 10.0.0.101, port: 80}", "app"),
        (IN_ZONE, "{type: tcp, host: 10.0.0.102, port: 80}", "own"),
        ("\n      proxy: {type: exec, start: /opt/proxy}" + ZONES, "{type: tcp, port: 80}", "proxy"),
        (APPLICATIONS, "{type: http, url: 'http://10.0.0.101/'}", "shop"),
        (STACK, "{type: postgresql, user: app}", "db"),
        (STACK, "{type: tcp, port: 5433}", "db"),
    ],
)
def test_monitor_belongs_to_the_resource_that_it_checks(resources: str, monitor: str, expected: str) -> None:
    found, warnings = read(resources, f"page: {monitor}")
    assert (found.resource, found.steps.restarts, found.steps.moves, warnings) == (expected, 2, 1, [])


@pytest.mark.parametrize(
    ("resources", "monitors"),
    [
        (ZONES, "page: {type: http, url: 'http://intranet.example.com/'}"),
        (ZONES, "page: {type: tcp, host: 10.0.0.200, port: 80, recovery: {restarts: 3}}"),
        (ZONES, "page: {type: tcp, port: 80, zone: foreign}"),
        (ZONES, "page: {type: command, run: /opt/check}"),
        (APPLICATIONS, "page: {type: tcp, port: 80}"),
        (ZONES, "a: {type: smtp, host: 10.0.0.101}, b: {type: smtp, host: 10.0.0.102}, page: {type: any, of: [a, b]}"),
    ],
)
def test_monitor_that_may_check_a_neighbour_only_reports(resources: str, monitors: str) -> None:
    found, (warning,) = read(resources, monitors)
    assert (found.steps.restarts, found.steps.moves, found.steps.final) == (0, 0, "nothing")
    assert "monitor page of group web" in warning and "restarts nothing" in warning


def test_ambiguous_monitor_keeps_the_actions_on_the_group_that_it_asks_for() -> None:
    assert read(ZONES, "page: {type: command, run: /opt/check, recovery: {moves: 2}}")[0].steps.moves == 2
    found, warnings = read(ZONES, "page: {type: command, run: /opt/check, recovery: {restart_scope: group}}")
    assert (found.steps.restarts, warnings) == (2, [])


def test_monitor_of_the_hosts_network_still_moves_a_group_of_neighbours() -> None:
    found, warnings = read(ZONES, "gateway: {type: ping, targets: [10.0.0.254]}")
    assert (found.steps.restarts, found.steps.moves, warnings) == (0, 1, [])
    optional = ZONES.replace("config: last.cfg", "config: last.cfg, critical: false")
    assert read(optional, "gateway: {type: ping, targets: [10.0.0.254]}")[0].resource == "float"


def test_monitor_of_one_service_in_layers_restarts_the_last_with_a_warning() -> None:
    found, (warning,) = read(STACK, "page: {type: tcp, port: 80}")
    assert (found.resource, found.steps.restarts) == ("shop", 2)
    assert "its failure restarts shop" in warning


LOGIN = "user: monitor, password_file: /etc/sundog/password"


@pytest.mark.parametrize(
    ("keys", "is_refused"),
    [
        ("type: http, url: 'https://10.9.0.1/'", True),
        ("type: imap, host: 10.9.0.1", True),
        ("type: imap, host: 10.9.0.1, certificate: trusted", True),
        ("type: ldap, host: ldap.example.com, tls: direct", True),
        ("type: mysql, host: 10.9.0.1", True),
        ("type: http, url: 'https://10.9.0.1/', certificate: trusted", False),
        ("type: http, url: 'http://10.9.0.1/'", False),
        ("type: imap, host: 10.9.0.1, certificate: any", False),
        ("type: imap, host: 10.9.0.1, tls: direct, certificate: trusted", False),
        ("type: mysql, host: 10.9.0.1, socket: /tmp/mysql.sock", False),
        ("type: imap", False),
        ("type: imap, host: 10.0.0.102", False),
        ("type: imap, host: 10.0.0.103", False),
        ("type: imap, host: shop.example.com", False),
    ],
)
def test_password_goes_to_an_unverified_host_only_with_consent(keys: str, is_refused: bool) -> None:
    text = f"{TWO}groups:\n  web:\n    nodes: [n1, n2]\n    resources:{ZONES}    monitors: {{m: {{{keys}, {LOGIN}}}}}\n"
    new, active = (
        validate(text, name="c.yaml", types=parameters(), fetch=FILES.__getitem__, in_force=in_force)
        for in_force in (False, True)
    )
    assert active.cluster is not None, active.problems
    assert (new.cluster is None) == is_refused


def test_password_of_a_host_monitor_needs_that_consent_too() -> None:
    text = f"{TWO}monitors: {{m: {{type: ldap, host: 10.9.0.1, {LOGIN}}}}}\n"
    remote, local = (
        validate(text.replace("10.9.0.1", host), name="c.yaml", types=parameters(), fetch=FILES.__getitem__)
        for host in ("10.9.0.1", "127.0.0.1")
    )
    assert remote.cluster is None and local.cluster is not None

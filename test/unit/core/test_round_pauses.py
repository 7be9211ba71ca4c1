"""Rounds over the nodes pause for long only if they would interrupt another application's clients."""

import pytest

from sundog.config.load import parse
from sundog.core.recovery.retries import first_round_pause_s
from sundog.resource import parameters

_HEAD = "cluster: n1\nmode: single\ngroups:\n  web:\n    resources:\n"
_RESOURCES = {
    "data": "{type: zpool, pool: tank}",
    "logs": "{type: zpool, pool: logs}",
    "ip": "{type: floating-ip, address: 192.0.2.100/24}",
    "ip2": "{type: floating-ip, address: 192.0.2.101/24}",
    "db": "{type: exec, start: /opt/db, needs: [data]}",
    "app": "{type: exec, start: /opt/app, probe: /opt/check, needs: [db]}",
    "shipper": "{type: exec, start: /opt/shipper, needs: [db]}",
    "side": "{type: exec, start: /opt/side, needs: []}",
    "proxy": "{type: exec, start: /opt/proxy, needs: [ip, ip2]}",
}


@pytest.mark.parametrize(
    "failed, others, pause_s",
    [
        ("db", "data ip", 40),
        ("db", "data app", 40),
        ("app", "data db", 40),
        ("data", "db side", 40),
        ("ip", "data db", 40),
        ("app", "data db side", 900),
        ("shipper", "data db", 900),
        ("logs", "data db", 900),
        ("ip", "ip2 proxy", 900),
    ],
)
def test_first_pause(failed, others, pause_s):
    text = _HEAD + "".join(f"      {name}: {_RESOURCES[name]}\n" for name in [*others.split(), failed])
    group = parse(text, name="cluster.yaml", types=parameters(), files={}).groups["web"]
    assert first_round_pause_s(group, failed, has_working_follower=False) == pause_s
    assert first_round_pause_s(group, failed, has_working_follower=True) == 900

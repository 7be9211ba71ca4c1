"""Another spelling of a parameter, or a default that is written out, restarts nothing."""

import pytest

from sundog import resource
from sundog.config.diff import diff, resources_to_stop
from sundog.config.load import parse
from sundog.daemon.config_changes.impact import changed_resources

TEXT = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1, 'fd00::1']}, n2: {addresses: [10.0.0.2, 'fd00::2']}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
networks: {six: 'fd00::/64'}
groups:
  web: {nodes: [n1, n2], resources: {one: {type: %s, %s}}}
"""
EXEC = "exec, start: /bin/app"
UFS = "filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /web"


def read(common, keys):
    return parse(TEXT % (common, keys), name="c.yaml", types=resource.parameters(), files={})


@pytest.mark.parametrize(
    "common, written, same, other",
    [
        (EXEC, "timeout: 1m", "timeout: 60s", "timeout: 61s"),
        (EXEC, "", "timeout: 1m, user: root, oneshot: no, background: false, environment: sundog", "user: web"),
        (f"{EXEC}, environment: clusterpro", "", "oneshot: true", "oneshot: false"),
        (UFS, "", "fstype: ufs, repair: safe", "repair: all"),
        ("postgresql, data: /db", "", "timeout: 300s", "timeout: 30s"),
        ("nfs-share, path: /web", "", "clients: /web/.nfs-clients", "clients: /web/a/.nfs-clients"),
        ("floating-ip", "address: 'fd00::a/64'", "address: 'FD00:0::A/64'", "address: 'fd00::b/64'"),
        ("hostname, server: 10.0.0.53", "name: a.test", "name: A.test., ttl: 0.5m", "name: b.test"),
        ("zfs-replica", "dataset: tank/a", "dataset: tank/a, every: 1s, max_loss: 5s", "dataset: tank/b"),
        ("ocf, agent: 'ocf:heartbeat:Dummy'", "params: {a: 1, b: 2}", "params: {b: 2, a: 1}", "params: {a: 2, b: 1}"),
    ],
)
def test_only_another_meaning_restarts_a_resource(common, written, same, other):
    old = read(common, written)
    for keys, restarted in ((same, []), (other, ["one"])):
        new = read(common, keys)
        assert resources_to_stop(old, new, "web") == changed_resources(old, new, new.groups["web"]) == restarted
        assert bool(diff(old, new).changed) is bool(restarted)

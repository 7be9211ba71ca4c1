"""The clusters on which the client judges. Frequent checks keep a sequence short, and the tolerances small."""

import re

from virtual import shapes
from virtual.alerts import ALERTS

CHECK_INTERVAL_S = 2.0
CHECK_TIMEOUT_S = 1.0
START_WAIT_S = 4.0
_EVERY = f"every: {CHECK_INTERVAL_S:g}s, within: {CHECK_TIMEOUT_S:g}s"
_PING = "quorum: {arbiter: ping, targets: [192.0.2.254]}\n"
_LOCAL_DATA = "exec, start: /opt/data 0, stop: /opt/data stop"  # without fencing, ping targets move no pool


def _add_after(source):
    return source.replace("  web:\n", "  web:\n    after: [db]\n")


def _add_replica(source):
    source = source.replace("/opt/db stop", "/opt/db stop, needs: [copy]").replace("    failback: automatic\n", "")
    source = re.sub(r"\[(n3, )?n2, n1\]", lambda found: "[n1, n2, n3]" if found[1] else "[n1, n2]", source)
    return source + "      copy: {type: zfs-replica, dataset: local/db, max_loss: 30s}\n"


def _build_sites():
    """Return a cluster whose third node is remote, has no vote, and can run only db."""
    source = _add_replica(shapes.build_source(3, shapes.WITNESS).replace("[n1, n2, n3]", "[n1, n2]"))
    source = re.sub(r"(192\.0\.2\.[129]\]?)}", r"\1, site: east}", source)
    return source.replace("192.0.2.3]", "192.0.2.3], site: west, votes: 0")


def _add_addresses(source):
    """Give db an address too. A failback would hide the needless stops after a network has returned."""
    source = source.replace("/opt/db stop", "/opt/db stop, needs: [ip]").replace("    failback: automatic\n", "")
    return source + "      ip: {type: floating-ip, address: 192.0.2.101/24}\n"


#: These have cables and a router. web begins on the first node, and db on the last.
CABLED_SHAPES = {
    "cabled pair": _add_addresses(shapes.build_source(2, shapes.DISK)),
    "cabled pair with fencing": _add_addresses(shapes.build_source(2, shapes.DISK, has_fencing=True)),
    "cabled pair with a witness": _add_addresses(shapes.build_source(2, shapes.WITNESS)),
    "three cabled nodes": _add_addresses(shapes.build_source(3)),
}
_OTHER_SHAPES = {
    **shapes.SHAPES,
    "after": _add_after(shapes.build_source(2, shapes.DISK)),
    "replica": _add_replica(shapes.build_source(2, shapes.WITNESS)),
    "ping targets": shapes.build_source(2, _PING).replace("zpool, pool: tank", _LOCAL_DATA),
    "sites": _build_sites(),
    "after a replica": _add_after(_add_replica(shapes.build_source(2, shapes.WITNESS))),
}
SHAPES = {**_OTHER_SHAPES, **CABLED_SHAPES}


def choose_shape(seed):
    """Odd seeds have cables, and most of those a pair with a quorum disk."""
    names = [*CABLED_SHAPES, "cabled pair"] if seed % 2 else list(_OTHER_SHAPES)
    return names[seed // 2 % len(names)]


def add_frequent_checks(source):
    return re.sub(r"(type: (zpool|floating-ip|exec|zfs-replica),)", rf"\1 watch: {{{_EVERY}}},", source)


def build_source(shape, timeout_s):
    source = add_frequent_checks(SHAPES[shape]).replace("timeout: 4s", f"timeout: {timeout_s:g}s")
    source = source.replace("stop: /opt/db stop", "stop: /opt/db stop, probe: /opt/db ping")
    return ALERTS + source.replace("resource: app", f"resource: app, {_EVERY}, start_wait: {START_WAIT_S:g}s")

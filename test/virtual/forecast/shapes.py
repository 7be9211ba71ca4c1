"""The clusters on which forecasts are judged. Groups web and db begin on n1, and each has a resource `app`."""

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from virtual.shapes import DISK, WITNESS, Shape

SECRET = "password"
_REPLICA = "copy: {type: zfs-replica, dataset: local/db, max_loss: 30s}"


def _build(size, quorum="", has_fencing=False, web="", db="", storage=""):
    groups = f"""
groups:
  db:
    nodes: [NODES]
    {db}
    resources:
      app: {{type: exec, start: /opt/db SECRET_FILES, stop: /opt/stop}}
      {storage}
  web:
    nodes: [NODES]
    {web}
    resources:
      ip: {{type: floating-ip, address: 192.0.2.100/24}}
      app: {{type: exec, start: /opt/web 1, stop: /opt/stop}}
"""
    source = Shape(size, quorum, has_fencing).build(groups, NEW_CLUSTER_TIMEOUT_S)
    return source.replace("ipmi,", "ipmi, timeout: 5s,")


def _add_to_nodes(source, *settings):
    for number, setting in enumerate(settings, 1):
        source = source.replace(f"192.0.2.{number}]", f"192.0.2.{number}], {setting}")
    return source


SHAPES = {
    "three nodes": _build(3),
    "a disk and fencing": _build(2, DISK, has_fencing=True),
    "three nodes and fencing": _build(3, has_fencing=True),
    "after": _build(2, WITNESS, web="after: [db]"),
    "together": _build(3, web="together: [db]"),
    "capacity": _add_to_nodes(
        _build(3, web="uses: {cpu: 1}", db="uses: {cpu: 1}"), *(f"capacity: {{cpu: {count}}}" for count in (2, 1, 1))
    ),
    "reservations": _build(2, WITNESS, has_fencing=True).replace(
        "/bmc}]", "/bmc}, {type: scsi, timeout: 5s, disks: [/dev/rdsk/c0t1d0s0]}]"
    ),
    "after a replica": _build(2, WITNESS, web="after: [db]", storage=_REPLICA),
    "failback": _build(2, DISK, web="failback: automatic"),
    "sites": _add_to_nodes(
        _build(3, WITNESS.replace("2.9}", "2.9, site: east}"), storage=_REPLICA),
        *("site: east", "site: east", "site: west, votes: 0"),
    ),
}


def add_secret_files(source, folder):
    """Each virtual machine has its own path for the same secret."""
    return source.replace("SECRET_FILES", " ".join(str(folder / node / "etc" / SECRET) for node in ("n1", "n2", "n3")))

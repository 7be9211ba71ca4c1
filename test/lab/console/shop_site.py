"""The demo cluster "shop" with a monitor and an alert, for a console outside the lab."""

import os
from contextlib import contextmanager

from lab.site import Site
from sunlab.demo import shop
from sunlab.lab import Lab

MONITOR = """\
    monitors:
      orders: {type: http, url: "http://10.77.0.101:5432/", resource: server, every: 1s}
"""
ALERT = "alerts:\n  log: {type: syslog}\n"


@contextmanager
def running_shop(folder, timeout="3s", more=MONITOR + ALERT):
    """Start the cluster. The default timeout lets the nodes survive a browser that uses all processors."""
    description = shop.copy_files(folder)
    configuration = folder / "cluster.yaml"
    description.write_text(description.read_text().replace("lab: demo", f"lab: ui{os.getpid()}"))
    configuration.write_text(configuration.read_text().replace("timeout: 1s", f"timeout: {timeout}") + more)
    with Lab.up(description) as lab:
        for node in shop.NODES:
            lab.wait_booted(node, 120)
        shop.make_pools(lab)
        shop.start_cluster(lab)
        for group in shop.ADDRESSES:
            wait_for_owner(lab, group)
        yield lab


def wait_for_owner(lab, group):
    """Wait until all nodes agree that the group is online, and return its owner."""
    site = Site(lab, shop.NODES, group)
    return site.until(
        f"{group} is online", lambda: len(said := set(map(site.owner, site.nodes))) == 1 and said.pop(), 120
    )


def control_sockets(lab):
    return [f"/proc/{lab.pid(node)}/root/run/sundog/control" for node in shop.NODES]

"""The demonstration's shop with a monitor and an alert, for a console outside of the lab."""
import os
from contextlib import contextmanager

from sunlab.demo import shop
from sunlab.lab import Lab

MORE = """\
    monitors:
      orders: {type: http, url: "http://10.77.0.101:5432/", resource: server, every: 1s}
alerts:
  log: {type: syslog}
"""


@contextmanager
def running(folder, timeout="3s"):
    """The default time-out lets the hosts live through a browser that takes all processors."""
    description, configuration = shop.lay_out(folder), folder / "cluster.yaml"
    description.write_text(description.read_text().replace("lab: demo", f"lab: ui{os.getpid()}"))
    configuration.write_text(configuration.read_text().replace("timeout: 1s", f"timeout: {timeout}") + MORE)
    with Lab.up(description) as lab:
        for node in shop.NODES:
            lab.wait_booted(node, 120)
        shop.make_pools(lab)
        shop.start_cluster(lab)
        shop.wait_for("both groups online", lambda: len(shop.groups_online(lab, "n1")) == 2, 120)
        yield lab


def sockets(lab):
    return [f"/proc/{lab.pid(node)}/root/run/sundog/control" for node in shop.NODES]

"""The lab hosts that the conformance cases run on by default."""

import os
from pathlib import Path

from conformance.target import PREFIX, LabTarget, Target
from sunlab.lab import Lab
from sunlab.smf.client import call


class build:
    """A context manager that starts a lab of two hosts, and returns the first as the target."""

    def __init__(self, platform: str) -> None:
        self.platform = platform

    def __enter__(self) -> Target:
        self.lab = Lab.up(
            {
                "lab": f"c{'s' if self.platform.startswith('sol') else 'i'}{os.getpid()}",
                "networks": {"public": {"subnet": "10.86.0.0/24"}},
                "disks": {
                    "c0t1d0s0": {"size": "64M", "faults": True},
                    "c0t2d0s0": {"size": "64M"},
                    "c0t2d0s6": {"size": "4M"},
                    "c0t3d0s6": {"size": "4M", "faults": True},
                    "c4t1d0s6": {"size": "4M"},
                },
                "nodes": {
                    "n1": {"addresses": {"public": "10.86.0.1/24"}, "platform": self.platform},
                    "n2": {
                        "addresses": {"public": "10.86.0.2/24"},
                        "platform": self.platform,
                        "controllers": {"c4": "c7"},
                    },
                },
            }
        )
        try:
            for node in ("n1", "n2"):
                self.lab.wait_booted(node)
        except BaseException:
            self.lab.down()
            raise
        return LabTarget(self.lab, "n1", self.platform)

    def __exit__(self, *_: object) -> None:
        self.lab.down()


def is_clean(lab: Lab) -> bool:
    """Return whether every host is running, with no disk fault, test service or mounted pool. No command is run."""
    for node in lab.status()["nodes"].values():
        if node["power"] != "on" or node["frozen"] or node["faults"]:
            return False
        try:
            services = call("svcs", ["-aHo", "fmri"], door=f"/proc/{node['pid']}/root/run/svc/door")
            mounts = Path(f"/proc/{node['pid']}/mounts").read_text()
        except (OSError, ValueError):  # the host is shutting down
            return False
        if services is None or any(PREFIX in text for _, text in services) or " fuse.zfs " in mounts:
            return False
    return True

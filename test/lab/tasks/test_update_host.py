"""test/update-host updates a host through ssh, and returns only after its reboot."""

import os
import subprocess
import sys

import pytest

from lab import system_packages
from lab.checkout import TOP
from lab.site import Site
from sunlab.lab import Lab

pytestmark = pytest.mark.lab

#: Takes the place of ssh, and fails as that does while the host is off.
SSH = """#!{python}
import sys
from sunlab.lab import Lab, LabError
try:
    result = Lab({lab!r}).exec(sys.argv[-2], ["/bin/sh", "-c", sys.argv[-1]], check=False)
except LabError:
    sys.exit(255)
print(result.stdout, result.stderr)
sys.exit(result.returncode)
"""


def test_host_is_rebooted_only_for_an_update_and_never_in_a_cluster(tmp_path):
    spec = {
        "lab": f"upd{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "disks": {"c0t1d0s0": {"size": "128M"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    (tmp_path / "ssh").write_text(SSH.format(python=sys.executable, lab=spec["lab"]))
    (tmp_path / "ssh").chmod(0o755)

    def update_host():
        environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
        return subprocess.run([TOP / "test/update-host", "n1"], env=environment, capture_output=True, text=True)

    with Lab.up(spec) as lab:
        lab.wait_booted("n1", 120)
        site = Site(lab, ("n1",))
        system_packages.prepare_hosts(site, ["c0t1d0s0"])
        first_boot = lab.pid("n1")
        assert update_host().returncode == 0
        system_packages.publish(site, 2)
        site.sh("n1", "touch /etc/sundog/cluster.yaml")
        assert update_host().returncode == 2
        assert lab.pid("n1") == first_boot
        site.sh("n1", "rm /etc/sundog/cluster.yaml")
        done = update_host()
        assert done.returncode == 0 and "VERSION_ID=r15" in done.stdout, done
        assert lab.pid("n1") != first_boot and site.sh("n1", "cat /etc/core") == "2\n"

"""A single host is changed while Sundog is disabled, and then imports its pool from the disks that it knows."""

from pathlib import Path

import pytest

from lab.groups.test_stale_mirror import A, B, start_site, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

SOURCE = """cluster: site
mode: single
groups:
  tcp:
    resources:
      data: {type: zpool, pool: tank}
      server: {type: exec, start: "/usr/bin/sleep 100001 &"}
"""


def test_change_takes_effect_and_the_disks_keep_their_names(tmp_path: Path) -> None:
    file = write_lab_files(tmp_path, "sto", ("n1",), {disk: {"size": "72M"} for disk in (A, B)})
    (tmp_path / "cluster.yaml").write_text(SOURCE)
    with Lab.up(file) as lab:
        site = start_site(lab, ("n1",), f"mirror {A} {B}")
        site.until("the disks are known", lambda: site.sh("n1", f"ls /var/sundog/pools/*/{B}", False))
        site.sh("n1", "svcadm disable -s sundog/coordinator")
        site.sh("n1", "sed s/100001/100002/ /etc/sundog/cluster.yaml > /tmp/new.yaml && sundog apply /tmp/new.yaml")
        site.sh("n1", "svcadm enable -r sundog/coordinator")
        site.until("the change is active", lambda: site.status("n1").get("config_version") == 2 and site.owner("n1"))
        site.sh("n1", "pgrep -f '^/usr/bin/sleep 100002' && cmp /tmp/new.yaml /etc/sundog/cluster.yaml")

        site.until("the disks have their names", lambda: "/var/sundog" not in site.sh("n1", "zpool status tank"))
        site.sh("n1", f"zpool offline tank {B}")

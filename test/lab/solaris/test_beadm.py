"""The lab's boot environments, and the adapter that reads them."""

import os

import pytest

from lab.site import Site
from lab.system_packages import REPOSITORY, prepare_hosts, publish
from sundog.errors import SundogError
from sundog.solaris._system_update import has_updates, read_boot_environments, update
from sundog.system.run import CommandResult
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]


def test_an_update_changes_only_a_clone_which_lacks_later_writes():
    spec = {
        "lab": f"be{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "disks": {"c1t1d0s0": {"size": "128M"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    with Lab.up(spec) as lab:

        def run(argv, **options):
            done = lab.exec("n1", argv, check=False)
            return CommandResult(tuple(argv), done.returncode, done.stdout, done.stderr, False, 0.0)

        def reboot():
            lab.kill("n1")
            lab.boot("n1")
            lab.wait_booted("n1", 120)

        lab.wait_booted("n1", 120)
        site = Site(lab, ("n1",))
        prepare_hosts(site, ["c1t1d0"])
        assert "sunlab-disk" not in site.sh("n1", "mount -p; df -k")
        assert not has_updates(run, [])
        publish(site, 2)
        site.sh("n1", f"mv {REPOSITORY} {REPOSITORY}.away")
        assert run(["pkg", "update", "-n", "-I"]).rc == 4
        with pytest.raises(SundogError, match=REPOSITORY):
            has_updates(run, [])
        site.sh("n1", f"mv {REPOSITORY}.away {REPOSITORY}")
        assert has_updates(run, [])
        update(run, [])
        assert read_boot_environments(run) == ("initial", "initial-1")
        site.sh("n1", "echo late | tee /etc/late > /var/sundog/late; zfs snapshot rpool/sundog@sync")
        assert site.sh("n1", "cat /etc/core") == "1\n"
        reboot()
        assert site.sh("n1", "cat /etc/core /var/sundog/late; test ! -f /etc/late") == "2\nlate\n"
        assert not has_updates(run, [])
        site.sh("n1", "beadm activate -t initial; beadm activate initial-1")
        assert read_boot_environments(run) == ("initial-1", "initial")
        reboot()
        assert site.sh("n1", "cat /etc/core /etc/late") == "1\nlate\n"
        assert read_boot_environments(run) == ("initial", "initial-1")

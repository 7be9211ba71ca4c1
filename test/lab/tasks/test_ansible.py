"""The real ansible-core runs the playbooks of examples/ansible against two hosts that have no Sundog yet.

Both platforms are built. The later runs are on Solaris, because test_patching.py patches illumos.
"""

import re
import shutil
import subprocess
import sys

import pytest

from lab.example import PASSWORD, TOP, WITHIN_S, Example, on_platform
from lab.example_hosts import ExampleSite, describe_host, describe_lab
from lab.system_packages import REPOSITORY, publish
from sundog.version import VERSION
from sunlab import image, layer_cache
from sunlab.host_python import DISTRIBUTION_PYTHON
from sunlab.ips.manifest import Action, Manifest
from sunlab.ips.repository import Repository
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

ANSIBLE = Example("ansible")
NODES = ("n1", "n2")
SHARED_DISKS = {"c0t1d0s0": "96M", "c0t2d0s0": "96M", "c0t5d0s6": "8M"}
ROOT_DISKS = {"n1": "c1t1d0s0", "n2": "c1t2d0s0"}
#: Lab hosts run no sshd. Like ssh, this program exits with 255 if the host is off, or goes down meanwhile.
SSH = """#!/bin/sh
for word; do host=$command; command=$word; done
sunlab="{top}/bin/sunlab --lab {lab} exec $host --"
$sunlab /bin/sh -c "$command" && exit
status=$?
[ $status -lt 128 ] && $sunlab true && exit $status
exit 255
"""


def build_package(target, folder):
    """Write the package as pkg/build does, with the byte code that the lab has compiled already."""
    with image._build_tools() as (layout, wheels), layer_cache.locked(image.CACHE):
        release = layout.Release(VERSION, "lab", "2020-01-01")
        source = layout.Source(TOP, TOP / "lib")
        actions = layout.lay_out(source, release, wheels.fetch(), [sys.executable], image.PROTO)
        Repository.create(str(folder))
        repository = Repository(str(folder))
        repository.set_publisher("sundog")
        repository.publish(Manifest(Action(*action) for action in actions), [image.PROTO])
        repository.publish(Manifest.parse((TOP / "pkg/state.p5m").read_text(encoding="utf-8")), [])
    repository.archive(repository.fmris(), target)


class Admin:
    """The machine that runs Ansible, with its copy of the example."""

    def __init__(self, folder, lab):
        self.folder = folder / "ansible"
        shutil.copytree(ANSIBLE.folder, self.folder)
        build_package(self.folder / "sundog.p5p", folder / "repository")
        (self.folder / "bmc-password").write_text(PASSWORD)
        image.write_script(folder / "ssh", SSH.format(top=TOP, lab=lab.spec.lab))
        self.environment = {
            "PATH": "/usr/sbin:/usr/bin",
            "HOME": str(folder),
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_SSH_EXECUTABLE": str(folder / "ssh"),
            "ANSIBLE_SSH_ARGS": "-C",
            "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
            "ANSIBLE_PIPELINING": "true",
        }

    def run(self, heading, options="", succeeds=True):
        """Run the page's command under this heading. Return the number of changed tasks, and the output."""
        ((_, line),) = ANSIBLE.steps(heading)
        done = subprocess.run(
            # Debian's Ansible sends modules that do not run on the latest Python.
            f"{line} -e ansible_python_interpreter={DISTRIBUTION_PYTHON} {options}",
            shell=True,
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        assert (done.returncode == 0) == succeeds, done.stdout
        assert PASSWORD not in done.stdout
        return sum(map(int, re.findall(r" changed=(\d+) ", done.stdout))), done.stdout


@pytest.fixture
def site(example_platform):
    subprocess.run([TOP / "lib/sunlab/packages", "none", "ansible-core"], check=True)
    hosts = {
        node: describe_host(number, [*SHARED_DISKS, ROOT_DISKS[node]], has_bmc=True)
        for number, node in enumerate(NODES, 1)
    }
    plan = describe_lab("ans", hosts, {**SHARED_DISKS, **dict.fromkeys(ROOT_DISKS.values(), "256M")})
    with Lab.up({**on_platform(example_platform, plan), "preinstalled": False}) as lab:
        site = ExampleSite(lab, NODES, "data")
        for node, disk in ROOT_DISKS.items():
            lab.wait_booted(node, WITHIN_S)
            site.sh(node, f"zpool create rpool {disk} && zfs create -p rpool/ROOT/be")
            site.sh(node, "echo rpool/ROOT/be >/etc/sunlab-root-dataset")
        site.sh("n1", f"pkgrepo create {REPOSITORY}")
        publish(site, 1)
        for node in NODES:
            site.sh(node, f"pkg set-publisher -g {REPOSITORY} omnios && pkg install SUNWcs")
        yield site


def read_store_ids(site):
    return {name: voter["life"] for name, voter in site.control("n2").quorum()["holders"].items()}


@pytest.mark.only_on("illumos")
def test_playbook_builds_a_pair(site, tmp_path):
    assert Admin(tmp_path, site.lab).run("Build the pair")[0]
    site.sh("n1", "sundog group serves-here data")


@pytest.mark.only_on("solaris11.4")
def test_playbooks_build_a_pair_change_nothing_the_second_time_and_patch_it(site, tmp_path):
    admin = Admin(tmp_path, site.lab)
    assert admin.run("Build the pair")[0]
    site.sh("n1", "sundog group serves-here data && echo kept >/tank/file")
    before = site.status("n1")
    changed, output = admin.run("Build the pair")
    assert not changed, output
    assert site.status("n1")["config_version"] == before["config_version"]

    config = admin.folder / "cluster.yaml"
    config.write_text(config.read_text().replace("10.0.0.100", "10.0.0.101"))
    assert "--yes" in admin.run("Build the pair", "--start-at-task 'Copy the configuration'", succeeds=False)[1]
    assert site.status("n1")["groups"]["data"]["epoch"] == before["groups"]["data"]["epoch"]

    store_ids = read_store_ids(site)
    publish(site, 2)
    assert admin.run("Patch the pair")[0]
    assert [site.sh(node, "cat /etc/core; zfs list -H -o name /var/sundog") for node in NODES] == [
        "2\nrpool/sundog\n"
    ] * 2
    assert site.sh("n2", "sundog group serves-here -q data && cat /tank/file") == "kept\n"
    assert read_store_ids(site) == store_ids
    changed, output = admin.run("Patch the pair")
    assert not changed, output

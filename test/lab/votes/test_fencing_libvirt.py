"""Follows docs/virtual-machines.md from `sundog init` to a fenced guest, with real libvirtd, QEMU and sshd.

Each node has a QEMU guest with its UUID, which stands for it on the hypervisor.
"""

import json
import re
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

import pytest

from lab.fresh_hosts import fresh_hosts
from lab.site import layout
from lab.terminal import CODE
from sunlab import linux
from unit.fence.real_libvirt import GUEST, Hypervisor, create_shared_files, wait_for

pytestmark = [pytest.mark.full, pytest.mark.lab, pytest.mark.timeout(900)]

NET = 119
ADDRESS = f"10.{NET}.0.50"
OTHER_ADDRESS = f"10.{NET}.0.51"
DRAFT = "/root/cluster.yaml"
GROUPS = "groups:\n  web: {nodes: [n2, n1], resources: {data: {type: zpool, pool: shopweb}}}\n"


@pytest.fixture
def site(tmp_path):
    disks = {"c0t1d0s0": {"size": "128M"}, "c0t2d0s0": {"size": "16M"}}
    lab_file = layout(tmp_path, "virt", NET, ("n1", "n2"), disks=disks)
    plan = json.loads(lab_file.read_text())
    for node in plan["nodes"].values():
        node["hypervisor"] = "kvm"
    plan["clients"] = {
        "kvm1": {"addresses": {"public": f"{ADDRESS}/24"}},
        "kvm2": {"addresses": {"public": f"{OTHER_ADDRESS}/24"}},
    }
    lab_file.write_text(json.dumps(plan))
    with fresh_hosts(lab_file, "web") as hosts:
        yield hosts


@pytest.fixture
def kvm(site):
    with tempfile.TemporaryDirectory() as directory:  # short enough for the path of a socket
        create_shared_files(Path(directory))
        with linux.in_network(f"/run/netns/{site.lab.places.client_netns('kvm1')}"):
            hypervisor = Hypervisor(Path(directory), ADDRESS)
        with closing(hypervisor):
            wait_for(hypervisor.is_listening)
            yield hypervisor


@pytest.fixture
def other_kvm(site, kvm):
    with linux.in_network(f"/run/netns/{site.lab.places.client_netns('kvm2')}"):
        hypervisor = Hypervisor(kvm.directory.parent, OTHER_ADDRESS)
    with closing(hypervisor):
        wait_for(hypervisor.is_listening)
        yield hypervisor


def run(site, line, status=0, node="n1", input=""):
    result = site.run(node, line, input)
    output = result.stdout + result.stderr
    assert result.returncode == status, f"{node}: {line}\n{output}"
    return output


def create_cluster(site):
    """Return the output of `init` and `join`."""
    output = run(site, "sundog init --name shop --vote-disk /dev/rdsk/c0t2d0s0")
    invite = site.lab.popen("n1", ["sundog", "invite"], stdout=subprocess.PIPE, text=True)
    try:
        code = next(filter(None, map(CODE.match, invite.stdout)))[1]
        output += run(site, f"sundog join 10.{NET}.0.1 --code-file - --yes", node="n2", input=code)
        assert invite.wait(60) == 0
    finally:
        invite.terminate()
        invite.communicate()
    for node in site.nodes:
        run(site, "svcadm enable -r sundog", node=node)
    site.until("both nodes have joined", lambda: all(site.status(node).get("lease_s") for node in site.nodes))
    return output


def apply(site, text):
    run(site, f"cat > {DRAFT}; sundog apply --yes {DRAFT}", input=text)


def key_from_windows(site):
    return "\ufeff" + site.sh("n1", "cat /root/kvm-key").strip().replace("\n", "\r\n")


def distribute_keys(site, hypervisors, uuids):
    run(site, "ssh-keygen -q -t ed25519 -N '' -f /root/kvm-key")
    run(site, f"ssh-keyscan -t ed25519 {' '.join(kvm.address for kvm in hypervisors)} > /root/kvm-hosts")
    run(site, "sundog secret set kvm-hosts --file /root/kvm-hosts")
    options = f'restrict,command="/usr/local/bin/fence-guests {" ".join(uuids)}"'
    for kvm in hypervisors:
        (kvm.directory / "etc/authorized_keys").write_text(f"{options} {site.sh('n1', 'cat /root/kvm-key.pub')}")
    run(site, "sundog secret set kvm-key", input=key_from_windows(site))


def test_offered_entries_fence_a_paused_owner(site, kvm):
    offers = re.findall(r"^ +n\d: \[\{type: libvirt.*\n", create_cluster(site), re.M)
    fence = "fence:\n" + "".join(offers).replace("<HOSTS>", ADDRESS)
    first, second = uuids = re.findall(r"uuid: ([\w-]+)", fence)
    for uuid in uuids:
        kvm.boot(uuid)
    run(site, "zpool create shopweb /dev/dsk/c0t1d0s0; zpool export shopweb")
    config = run(site, "cat /etc/sundog/cluster.yaml") + GROUPS
    apply(site, config)
    site.until_owner("n1", "n2")
    assert "[warning] vm-unfenced" in run(site, "sundog health", 1)
    apply(site, config.replace("unfenced_vms: warn", "unfenced_vms: accept"))
    site.until("the risk is accepted", lambda: site.run("n1", "sundog health").returncode == 0)

    assert "secret set kvm-key" in run(site, f"cat > {DRAFT}; sundog diff {DRAFT}", input=config + fence)
    distribute_keys(site, [kvm], uuids)
    apply(site, config + fence.replace(first, GUEST).replace(second, first))
    assert f"has the UUID {first}, but n2 has {second}" in run(site, "sundog fence test", 1)
    assert f"does not find guest {GUEST}" in run(site, "sundog fence test", 1, node="n2")
    assert json.loads(run(site, "sundog fence test --json", 1))["n2"][0]["guest"] == "mismatch"
    site.until("health shows it", lambda: "fence-device-failed" in site.run("n1", "sundog health").stdout)

    apply(site, config + fence.replace(second, second.upper()))
    run(site, "cat > /etc/sundog/kvm-key", input=key_from_windows(site))
    assert "cannot read a private key" in run(site, "sundog fence test", 1)
    run(site, "sundog secret set kvm-key --file /etc/sundog/kvm-key")
    assert "early_failover" not in run(site, "sundog fence test")
    assert json.loads(run(site, "sundog fence test --json", node="n2"))["n1"][0]["guest"] == "match"
    site.until("the cluster is healthy", lambda: site.run("n1", "sundog health").returncode == 0)

    bystander = kvm.virsh(f"domid {first}")
    paused = kvm.virsh(f"domid {second}")
    kvm.virsh(f"suspend {second}")
    site.lab.freeze("n2")
    site.until_owner("n1", "n1")
    assert kvm.virsh(f"domid {second}") != paused
    site.lab.kill("n2")
    site.until("the guest has booted again", lambda: kvm.state(second) == "running (booted)")
    assert kvm.virsh(f"domid {first}") == bystander
    assert "FENCED" in run(site, "sundog log --local -n 40")


def test_a_guest_that_is_saved_on_a_silent_hypervisor_is_not_off(site, kvm, other_kvm):
    offers = re.findall(r"^ +n\d: \[\{type: libvirt.*\n", create_cluster(site), re.M)
    first, second = uuids = re.findall(r"uuid: ([\w-]+)", "".join(offers))
    other_kvm.boot(first)
    other_kvm.boot(second)
    other_kvm.virsh(f"destroy {second}")
    kvm.boot(second)
    distribute_keys(site, [kvm, other_kvm], uuids)
    run(site, "zpool create shopweb /dev/dsk/c0t1d0s0; zpool export shopweb")
    config = run(site, "cat /etc/sundog/cluster.yaml") + GROUPS + "fence:\n" + "".join(offers)
    config = config.replace("type: libvirt,", "type: libvirt, timeout: 60s,")  # virsh is slow on a busy machine
    apply(site, config.replace("<HOSTS>", f"{ADDRESS}, {OTHER_ADDRESS}"))
    site.until_owner("n1", "n2")
    run(site, "sundog fence test")
    run(site, "echo paid | dd of=/shopweb/order conv=fsync", node="n2")

    def wait_for_advice(text):
        refusal = re.compile(f"FENCE-FAILED.*{re.escape(text)}")
        site.until(text, lambda: refusal.search(site.run("n1", "sundog log --local -n 40").stdout))
        assert "shopweb" not in run(site, "zpool list")

    kvm.virsh(f"managedsave {second}")
    network = site.lab.places.client_netns("kvm1")
    subprocess.run(["ip", "-n", network, "address", "flush", "to", ADDRESS], check=True)
    site.lab.freeze("n2")
    wait_for_advice("keep it in 'hosts' while a node may run or be saved there")

    # Earlier releases advised this.
    apply(site, config.replace("<HOSTS>", OTHER_ADDRESS))
    wait_for_advice(f"n2 last ran on {ADDRESS}")
    wait_for_advice("neither runs nor is saved there, and run 'sundog fence confirm n2'")
    kvm.virsh(f"managedsave-remove {second}")
    site.lab.kill("n2")
    run(site, "sundog fence confirm n2 --yes")
    site.until_owner("n1", "n1")
    assert run(site, "cat /shopweb/order") == "paid\n"

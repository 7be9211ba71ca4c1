"""NFS mounts of a lab NAS on two hosts: shared data, an unresponsive NAS, and a group of all storage types."""

import base64
import os
import subprocess
from collections.abc import Iterator

import pytest

from lab.machines.test_down import traces
from lab.site import Site
from lab.two_hosts import ensure_on, plan, until
from sunlab.lab import CommandFailed, Lab
from sunlab.nfs import nas

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("nas")]
MOUNT = "mount -F nfs filer:/export/home /far"


def build(name: str) -> Lab:
    facts = plan(name)
    facts["nas"] = {"filer": {"addresses": {"public": "10.0.0.50/24"}, "exports": ["/export/home", "/export/db"]}}
    lab = Lab.up(facts)
    try:
        for node in lab.spec.nodes:
            lab.wait_booted(node)
    except BaseException:
        lab.down()
        raise
    return lab


@pytest.fixture(scope="module")
def hosts() -> Iterator[Lab]:
    with build("na") as lab:
        yield lab


@pytest.fixture
def lab(hosts: Lab) -> Iterator[Lab]:
    """Both hosts and the NAS on and connected; n1 has the NAS mounted at /far."""
    ensure_on(hosts)
    if hosts.status()["nas"]["filer"]["power"] == "off":
        hosts.boot("filer")
    for node in hosts.spec.nodes:
        hosts.exec(node, ["sh", "-c", "umount -f /far; mkdir -p /far"], check=False)
    sh(hosts, "n1", MOUNT)
    yield hosts


def sh(lab: Lab, node: str, line: str, status: int = 0) -> str:
    """Run a shell command that must exit with `status`. Return its stdout and stderr."""
    result = lab.exec(node, ["/bin/sh", "-c", line], check=False)
    assert result.returncode == status, result
    return result.stdout + result.stderr


def is_blocked_in_file_system(lab: Lab, node: str, pattern: str) -> bool:
    """Return whether a process that matches `pattern` is waiting in the kernel for a file system."""
    found = sh(lab, node, f"cat /proc/$(pgrep -f -o '{pattern}')/wchan 2>/dev/null || true")
    return "fuse" in found or "request_wait" in found


def test_closed_file_is_visible_on_the_other_host(lab: Lab) -> None:
    sh(lab, "n2", MOUNT)
    for text in ("paid", "shipped"):
        sh(lab, "n1", f"printf {text} >>/far/order")
        assert sh(lab, "n2", "cat /far/order").endswith(text)
    assert nas.export_directory(lab.places, "filer", "/export/home/order").read_text() == "paidshipped"
    assert "filer:/export/home - /far nfs - no rw,xattr\n" in sh(lab, "n1", "mount -p")
    assert "/far on filer:/export/home remote/read/write/setuid/devices/xattr/dev=" in sh(lab, "n1", "mount")
    sh(lab, "n1", "rm /far/order")


def test_files_are_made_changed_and_removed(lab: Lab) -> None:
    sh(
        lab,
        "n1",
        """set -e
        cd /far; mkdir -p d/e; cp /etc/passwd d/one; cmp /etc/passwd d/one; mv d/one d/e/two; ln -s two d/e/three
        cmp /etc/passwd d/e/three; ln d/e/two d/four; chmod 600 d/four; chown 3:4 d/four; truncate -s 10 d/four
        [ "$(stat -c '%a %u %g %s %h' d/e/two)" = "600 3 4 10 2" ]; mkfifo d/pipe; [ -p d/pipe ]
        i=0; while [ $i -lt 300 ]; do : >d/e/$i; i=$((i + 1)); done; [ $(ls d/e | wc -l) = 302 ]
        ! rmdir d 2>/dev/null; ! mkdir d 2>/dev/null; rm -r d; [ -z "$(ls -A)" ]""",
    )


def test_large_file_arrives_unchanged(lab: Lab) -> None:
    sent = sh(lab, "n1", "dd if=/dev/urandom of=/far/big bs=1M count=6 2>/dev/null; md5sum </far/big")
    sh(lab, "n2", MOUNT)
    assert sh(lab, "n2", "md5sum </far/big") == sent
    sh(lab, "n1", "rm /far/big")


def test_removed_open_file_exists_until_it_is_closed(lab: Lab) -> None:
    sh(lab, "n1", "exec 3<>/far/log; echo x >&3; rm /far/log; ls -A /far | grep -q '^[.]nfs'; echo y >&3; exec 3>&-")
    assert sh(lab, "n1", "ls -A /far") == ""


def test_a_hard_mount_waits_until_the_network_is_healed(lab: Lab) -> None:
    lab.cut("filer")
    with lab.popen("n1", ["sh", "-c", "echo paid >/far/order && echo done"], stdout=subprocess.PIPE) as writer:
        until(lambda: is_blocked_in_file_system(lab, "n1", "echo paid"), "the write to wait for the NAS")
        lab.heal()
        assert writer.stdout is not None
        assert writer.stdout.read() == b"done\n"
    assert sh(lab, "n1", "cat /far/order; rm /far/order") == "paid\n"


def test_a_hard_mount_goes_on_after_a_power_cut_of_the_nas(lab: Lab) -> None:
    sh(lab, "n1", "echo before >/far/order")
    lab.kill("filer")
    assert lab.status()["nas"]["filer"]["power"] == "off"
    with lab.popen("n1", ["sh", "-c", "cat /far/order; rm /far/order"], stdout=subprocess.PIPE) as reader:
        until(lambda: is_blocked_in_file_system(lab, "n1", "^cat /far/order"), "the read to wait for the NAS")
        lab.boot("filer")
        assert reader.stdout is not None
        assert reader.stdout.read() == b"before\n"


def test_a_soft_mount_gives_up(lab: Lab) -> None:
    sh(lab, "n1", "umount /far; mount -F nfs -o soft,timeo=5,retrans=1 filer:/export/home /far")
    lab.kill("filer")
    assert "timed out" in sh(lab, "n1", "echo x >/far/order", 1)


def test_a_process_that_waits_can_be_killed_unless_the_mount_is_nointr(lab: Lab) -> None:
    sh(lab, "n1", "mount -F nfs -o nointr filer:/export/db /mnt")
    lab.kill("filer")
    with (
        lab.popen("n1", ["ls", "/far"], stderr=subprocess.DEVNULL) as lister,
        lab.popen("n1", ["ls", "/mnt"], stderr=subprocess.DEVNULL),
    ):
        for place in ("/far", "/mnt"):
            until(lambda place=place: is_blocked_in_file_system(lab, "n1", f"^ls {place}"), "ls to wait for the NAS")  # type: ignore[misc]
        sh(lab, "n1", "pkill -9 -x ls")
        lister.wait(20)
        assert is_blocked_in_file_system(lab, "n1", "^ls /mnt")
        lab.kill("n1")
    assert "n1" not in lab.init_pids()


def test_a_forced_unmount_needs_no_nas_and_leaves_no_process(lab: Lab) -> None:
    lab.kill("filer")
    sh(lab, "n1", "umount -f /far")
    until(lambda: sh(lab, "n1", "pgrep sunlab-nfs || true") == "", "the client to end")


def test_the_client_belongs_to_the_host_not_to_the_service_that_mounts(lab: Lab) -> None:
    assert sh(lab, "n1", "cat /proc/$(pgrep sunlab-nfs)/cgroup").rstrip().endswith("/contracts/nfs")
    with lab.popen("n1", ["sh", "-c", "cd /far; echo there; exec sleep 1000"], stdout=subprocess.PIPE) as user:
        assert user.stdout is not None
        assert user.stdout.readline() == b"there\n"
        assert sh(lab, "n1", "umount /far", 32) == "nfs umount: /far: is busy\n"
        user.kill()


REFUSED = [
    ("mount -F nfs nobody:/x /mnt", "nfs mount: nobody: Unknown host\n"),
    ("mount -F nfs filer:/export/none /mnt", "nfs mount: filer:/export/none: Permission denied\n"),
    (MOUNT, "nfs mount: mount: /far: Device busy\n"),
    ("mount -F nfs -o retrans=x filer:/export/db /mnt", 'nfs mount: invalid option: "retrans=x"\n'),
    (
        "mount -F nfs -o vers=4 filer:/export/db /mnt",
        "nfs mount: sunlab: version 4 is not modelled in this lab; 3 is\n",
    ),
    ("mount -F nfs /export/db /mnt", "nfs mount: nfs file system; use [host:]path\n"),
]


def test_invalid_mounts_print_errors(lab: Lab) -> None:
    assert [(command, sh(lab, "n1", command, 33)) for command, _ in REFUSED] == REFUSED


def test_a_mount_of_a_nas_that_is_off_is_tried_again(lab: Lab) -> None:
    lab.kill("filer")
    output = sh(lab, "n2", "mount -F nfs -o retry=1 filer:/export/home /far", 33)
    assert output.endswith("nfs mount: giving up on: /far\n")
    with lab.popen("n2", ["sh", "-c", MOUNT], stderr=subprocess.PIPE) as mount:
        assert mount.stderr is not None
        assert b"RPC: Rpcbind failure" in mount.stderr.readline()
        assert mount.stderr.readline() == b"nfs mount: retrying: /far\n"
        lab.boot("filer")
        assert mount.stderr.read().endswith(b"nfs mount: /far: mounted OK\n")


def test_a_nas_is_no_node(lab: Lab) -> None:
    with pytest.raises(CommandFailed):
        lab.exec("filer", ["false"])
    assert lab.exec("filer", ["ip", "-br", "address", "show", "net0"]).stdout.split()[2] == "10.0.0.50/24"


def test_down_leaves_nothing_of_a_lab_with_a_nas_that_does_not_answer() -> None:
    lab = build("nd")
    name = lab.spec.lab
    sh(lab, "n1", f"mkdir /far; {MOUNT}")
    lab.cut("filer")
    with lab.popen("n1", ["ls", "/far"], stderr=subprocess.DEVNULL):
        until(lambda: is_blocked_in_file_system(lab, "n1", "^ls /far"), "ls to wait for the NAS")
        lab.down()
    assert traces(name) == []


CLUSTER = """
cluster: site
key_file: /etc/sundog/key
timing: {timeout: 3s}
nodes: {n1: {addresses: [10.0.0.1, 192.168.7.1]}, n2: {addresses: [10.0.0.2, 192.168.7.2]}}
links: {private: {type: lan, network: 192.168.7.0/24}, public: {type: lan, network: 10.0.0.0/24}}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  shop:
    nodes: [n1, n2]
    resources:
      disk:   {type: filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /shop, options: nologging}
      filer:  {type: nas, source: 'filer:/export/db', mountpoint: /shop/db, needs: [disk]}
      pool:   {type: zpool, pool: tank}
      orders: {type: dataset, dataset: tank/orders, mountpoint: /orders, quota: 16M, needs: [pool]}
      files:  {type: nfs-share, path: /orders, options: 'rw=@10.0.0.0/24', needs: [orders]}
      win:    {type: smb-share, path: /shop, name: shop, access: all, needs: [disk]}
      nic:    {type: vnic, vnic: shop0, over: net0, mac: '2:8:20:1:2:3'}
      ip:     {type: floating-ip, address: 10.0.0.100/24, interface: shop0, needs: [nic, files, win]}
"""
HAS = """cat /shop/paid /shop/db/paid /orders/paid; cut -f 1-3 /etc/dfs/sharetab | sort
    dladm show-vnic -p -o link,macaddress; zfs get -H -o value quota tank/orders"""


def test_group_of_all_mount_and_share_types_survives_switchover_and_failover(lab: Lab) -> None:
    site = Site(lab, ("n1", "n2"), "shop")
    sh(
        lab,
        "n1",
        """set -e; umount /far; newfs /dev/rdsk/c0t1d0s0; zpool create -o cachefile=none tank c0t2d0s0
        zfs create tank/orders; zpool export tank""",
    )
    key = base64.b64encode(os.urandom(32)).decode()
    for node in site.nodes:
        lab.exec(
            node,
            [
                "sh",
                "-c",
                f"umask 077; mkdir -p /etc/sundog; echo {key} >/etc/sundog/key; cat >/etc/sundog/cluster.yaml",
            ],
            input=CLUSTER,
        )
    site.start()
    site.until("the group is online on n1", lambda: site.owner("n2") == "n1")
    sh(lab, "n1", "for place in /shop /shop/db /orders; do echo yes >$place/paid; done; sync")
    has = sh(lab, "n1", HAS)
    assert has == "yes\n" * 3 + "/orders\t-\tnfs\n/shop\t-@smb\tsmb\nshop0:2\\:8\\:20\\:1\\:2\\:3\n16M\n"
    site.bring("n2", "n1", 30)
    assert sh(lab, "n2", HAS) == has
    assert sh(lab, "n1", "mount -p | grep -c -e /shop -e /orders; cat /etc/dfs/sharetab; dladm show-vnic", 0) == "0\n"
    assert lab.exec("client", ["ping", "-c", "1", "-w", "5", "10.0.0.100"]).returncode == 0
    # Without a log the other host has to check the disk first.
    lab.kill("n2")
    site.until("the group is online on n1", lambda: site.owner("n1") == "n1")
    assert sh(lab, "n1", HAS) == has

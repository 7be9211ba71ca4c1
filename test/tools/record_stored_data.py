"""Run a release in the lab, and save what it has stored in test/data/released, for test_released_files.py.

    PYTHONPATH=lib:test .venv/bin/python test/tools/record_stored_data.py COMMIT [--services]

COMMIT.tar.gz has the files of one host of a pair, and its quorum disk. With --services, COMMIT-services.tar.gz has a
witness's store, a znode, the records of both copies of a replica, a backup, and an alert that was not delivered.
"""

import argparse
import io
import json
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from lab import witness_site
from lab.released_package import installing_release
from lab.replica_site import replica_lab
from lab.site import COORDINATOR, Site, layout
from source_tree import TOP
from sunlab.lab import Lab

NODES = ("n1", "n2")
NET = 97
DISK = "c0t5d0s6"
DISK_BYTES = 160 << 10
PASSPHRASE = "a passphrase for tests"
#: Nothing listens at the alert's address, which is that of the lab's witness.
GROUPS = f"""  shop:
    nodes: [n1, n2]
    resources:
      data: {{type: zfs-replica, dataset: tank/shop, link: data, max_loss: 60s}}
alerts:
  pager: {{type: webhook, url: 'http://10.{NET}.0.9:9/'}}
"""
#: Prints the znode that the release's client writes for the blocks of n1's vote file.
ENCODE_ZNODE = """
import sys
sys.path.insert(0, sys.argv[1])
from sundog.config.model import ZooKeeperHolder
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.net.key_files import load_key
from sundog.quorum.zookeeper import ZooKeeperClient
client = ZooKeeperClient(ZooKeeperHolder("zookeeper", ("localhost:1",), "/site"), "site", load_key(sys.argv[3]), 1.0)
sys.stdout.buffer.write(client._encode_blocks(dict(VoteStore(sys.argv[2]).load().blocks)))
"""


def read_files(root: Path, *directories: str) -> dict[str, bytes]:
    paths = (path for directory in directories for path in sorted((root / directory).rglob("*")))
    return {
        str(path.relative_to(root)): path.read_bytes()
        for path in paths
        if path.is_file() and not path.name.startswith("reserve")
    }


def record_host(folder: Path) -> dict[str, bytes]:
    quorum = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"
    options = {"disks": {DISK: {"size": "8M"}}, "timeout_s": 10, "platform": "solaris11.4"}
    with Lab.up(layout(folder, "stored", NET, NODES, quorum, **options)) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 60)
        site.sh("n1", f"sundog quorum init-disk /dev/rdsk/{DISK}")
        site.start_led_by_others("n2", 90)
        site.until_fit("n2", "n1", 60)
        for command in ("move tcp --node n2", "offline tcp", "online tcp --node n1"):
            site.sh("n1", f"sundog group {command}")
        site.sh("n1", f"svcadm disable -s {COORDINATOR}")
        site.until("the group is on n2", lambda: site.owner("n2") == "n2", 60)
        site.sh("n1", f"dd if=/dev/rdsk/{DISK} of=/var/tmp/disk bs={DISK_BYTES} count=1")
        root = Path(f"/proc/{lab.pid('n1')}/root")
        return {**read_files(root, "etc/sundog", "var/sundog"), "disk": (root / "var/tmp/disk").read_bytes()}


def record_services(folder: Path, library: Path) -> dict[str, bytes]:
    witness_site.LIB = str(library)
    with replica_lab(folder, "stored", NET, GROUPS, timeout_s=10) as site:
        root = Path(f"/proc/{site.lab.pid('n1')}/root")
        site.sh("n1", "zfs create tank/shop && zfs create tank/shop/db")
        site.start()
        site.until_in_step("n1")
        site.sh("n1", f"umask 077; echo '{PASSPHRASE}' > /var/tmp/passphrase")
        site.run("n1", "backup /var/tmp/backup --passphrase-file /var/tmp/passphrase")
        files = {name: (root / "var/tmp" / name).read_bytes() for name in ("backup", "passphrase")}
        for node in NODES:
            rows = site.sh(node, "zfs get -H -r -s local -o name,property,value all tank").splitlines()
            files[f"replica-{node}.json"] = json.dumps([row.split("\t") for row in rows], indent=1).encode()
        site.lab.kill("n2")
        site.until("an alert waits", lambda: list((root / "var/sundog/alerts").glob("*-*.json")))
        files.update(read_files(root, "etc/sundog", "var/sundog/alerts"))
        (folder / "votes").write_bytes((root / "var/sundog/ledger").read_bytes())
    command = [sys.executable, "-I", "-c", ENCODE_ZNODE, library, folder / "votes", folder / "key"]
    return {**files, **read_files(folder, "witness"), "znode": subprocess.check_output(command)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("--services", action="store_true")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, installing_release(arguments.commit, Path(folder)) as library:
        files = record_services(Path(folder), library) if arguments.services else record_host(Path(folder))
    name = arguments.commit + "-services" * arguments.services
    with tarfile.open(TOP / f"test/data/released/{name}.tar.gz", "w:gz") as archive:
        for path, data in files.items():
            member = tarfile.TarInfo(path)
            member.size = len(data)
            member.mode = 0o600
            archive.addfile(member, io.BytesIO(data))


if __name__ == "__main__":
    main()

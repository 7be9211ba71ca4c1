"""A cluster of two nodes and a quorum disk, with one group for each of several subjects."""

import functools
import os
import shlex
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest import mock

from lab.claims.hosts import PATIENCE_S, Hosts
from lab.claims.observer import HostView, Watcher
from lab.claims.subject import DATA, NODES, RUN, Subject
from lab.example_hosts import install_cluster
from lab.site import Site
from source_tree import extract_release
from sundog.errors import SundogError
from sunlab import image
from sunlab.lab import Lab, LabError

TIMEOUT_S = 15
QUORUM_DISK = "c0t5d0s6"
ADDRESSES = {"n1": "10.0.0.1", "n2": "10.0.0.2"}
NAME_SERVER = "10.0.0.53"
DOMAIN = "example.test"
KEY_FILE = "/etc/sundog/dns.key"
#: The hosts' links net0 to net3. No heartbeat uses the last two, so a subject may take one of them away.
NETWORKS = {"public": "10.0.0", "private": "192.168.7", "clients": "10.2.0", "guests": "10.3.0"}
_NAMED = """include "{folder}/dns.key";
options {{ directory "{folder}"; listen-on {{ {server}; }}; listen-on-v6 {{ none; }}; pid-file none;
          session-keyfile none; recursion no; notify no; dnssec-validation no; }};
controls {{ }};
zone "{domain}" {{ type primary; file "zone"; update-policy {{ grant claims zonesub ANY; }}; }};
"""


class Cluster(Site, Hosts):
    probe_trust_fact = "local"

    def __init__(self, lab: Lab, subjects: Sequence[Subject], watcher: Watcher) -> None:
        Site.__init__(self, lab, NODES)
        Hosts.__init__(self)
        self.subjects = subjects
        self.watcher = watcher
        self._boots = lab.init_pids()
        self._disabled: set[str] = set()  # the nodes that run without their coordinator

    def execute(self, where: str, argv: list[str], text: str | None = None) -> "subprocess.CompletedProcess[str]":
        return self.lab.exec(where, argv, input=text, check=False, timeout=2 * PATIENCE_S)

    def read_file(self, node: str, path: str) -> str:
        return self.lab.path(node, path).read_text()

    def was_hit(self, node: str, subject: Subject) -> bool:
        return HostView(self.lab.pid(node)).has_file(f"{RUN.removeprefix('/var')}/{subject.name}.hit")

    def observe(self, node: str, subject: Subject) -> list[str]:
        return subject.find_traces(HostView(self.lab.pid(node)))

    def take_double_runs(self, group: str) -> list[str]:
        return self.watcher.take_double_runs(group)

    def is_ready(self, node: str, group: str) -> bool:
        with suppress(LabError, SundogError):
            explanation = self.control(node).explain(group)
            verdicts = {row["node"]: row["verdict"] for row in explanation["candidates"]}
            return bool(explanation["seen_by"]) and verdicts[node] in ("fits", "chosen")
        return False

    def use(self, node: str, subject: Subject) -> bool:
        where = "client" if subject.use.is_on_client else node
        return self.run(where, subject.use.line, ADDRESSES[node]).returncode == 0

    # ---- the hosts' power

    @property
    def live_nodes(self) -> list[str]:
        return sorted(self._boots.keys() - self._disabled)

    def list_reset_nodes(self) -> list[str]:
        boots = self.lab.init_pids()
        return [node for node, pid in self._boots.items() if boots.get(node) != pid]

    def cut_power(self, node: str) -> None:
        self._boots = {other: pid for other, pid in self._boots.items() if other != node}
        # A real share table is in the kernel. The lab's is a file, which the observer would see until init removes it.
        directory = os.open(f"/proc/{self.lab.pid(node)}/root/etc/dfs", os.O_RDONLY)
        try:
            self.lab.kill(node)
            with suppress(FileNotFoundError):
                os.unlink("sharetab", dir_fd=directory)
        finally:
            os.close(directory)

    def disable_coordinator(self, node: str) -> None:
        self._disabled.add(node)
        self.must(node, "svcadm disable -s sundog/coordinator")

    def power_on(self) -> None:
        while self._disabled:
            self.must(self._disabled.pop(), "svcadm enable sundog/coordinator")
        for node in set(NODES) - set(self._boots):
            self.lab.boot(node)
            self.lab.wait_booted(node, PATIENCE_S)
            self._boots = {**self._boots, node: self.lab.pid(node)}
            self.must(node, f"mkdir -m 1777 {RUN}")
        for node in NODES:
            self.until(f"{node} is a member", lambda node=node: self.status(node).get("lease_s"), PATIENCE_S)

    # ---- the first start

    def _copy_program(self, node: str, program: str) -> str:
        real = f"/opt/claims/real{program}"
        self.must(node, f"mkdir -p {os.path.dirname(real)} && cp -p {program} {real}")
        return real

    def _prepare_host(self, node: str) -> None:
        self.lab.wait_booted(node, PATIENCE_S)
        self.must(node, f"mkdir -m 1777 {RUN}")
        for subject in self.subjects:
            for path, text in subject.files.items():
                self.write(node, path, text)
            self.must(node, subject.install or ":")
        for program, real in {fault.program: fault.real for each in self.subjects for fault in each.faults}.items():
            self.wrap(node, program, real or self._copy_program(node, program))

    def _create_data(self, subject: Subject) -> None:
        name = subject.name
        if subject.has_pool:
            self.must("n1", f"zpool create -o cachefile=none {name} {subject.slot.disk()} && echo {DATA} >/{name}/data")
        self.must("n1", subject.populate or ":")
        if subject.has_pool:
            self.must("n1", f"zpool export {name}")

    def set_up(self) -> None:
        with ThreadPoolExecutor() as threads:
            list(threads.map(self._prepare_host, NODES))
            list(threads.map(self._create_data, self.subjects))
        install_cluster(self, _build_configuration(self.subjects))
        self.must("n1", "sundog check")
        self.start()
        self.power_on()


def _build_configuration(subjects: Sequence[Subject]) -> dict[str, Any]:
    stems = [NETWORKS[name] for name in ("public", "private", "clients")]
    return {
        "cluster": "claims",
        "timing": {"timeout": f"{TIMEOUT_S}s"},
        "nodes": {node: {"addresses": [f"{stem}.{node[1]}" for stem in stems]} for node in NODES},
        "networks": {"clients": f"{NETWORKS['clients']}.0/24"},
        "links": {name: {"type": "lan", "network": f"{NETWORKS[name]}.0/24"} for name in ("public", "private")},
        "quorum": {"holders": {"disk1": {"type": "disk", "device": f"/dev/rdsk/{QUORUM_DISK}"}}},
        "groups": {
            subject.name: {"nodes": list(NODES), "resources": subject.build_resources()} for subject in subjects
        },
    }


def _describe_lab(subjects: Sequence[Subject]) -> dict[str, Any]:
    sizes = {QUORUM_DISK: "8M", **{subject.slot.disk(): subject.pool_size for subject in subjects if subject.has_pool}}
    seen_by = dict.fromkeys(sizes, NODES)
    for subject in subjects:
        sizes.update(dict.fromkeys(subject.disks, "96M"))
        seen_by.update(subject.disks)
    plan: dict[str, Any] = {
        "lab": f"claim{os.getpid() % 100000}",
        "networks": {name: {"subnet": f"{stem}.0/24"} for name, stem in NETWORKS.items()},
        "disks": {disk: {"size": size} for disk, size in sizes.items()},
        "nodes": {
            node: {
                "addresses": {name: f"{stem}.{node[1]}/24" for name, stem in NETWORKS.items()},
                "disks": [disk for disk, nodes in seen_by.items() if node in nodes],
            }
            for node in NODES
        },
        "clients": {
            "client": {"addresses": {name: f"{NETWORKS[name]}.200/24" for name in ("public", "clients")}},
            "dns": {"addresses": {"public": f"{NAME_SERVER}/24"}},
        },
    }
    if any("nas" in subject.servers for subject in subjects):
        plan["nas"] = {"filer": {"addresses": {"public": "10.0.0.50/24"}, "exports": ["/export/own", "/export/other"]}}
    return plan


@contextmanager
def _serve_names(cluster: Cluster) -> Iterator[None]:
    """Run BIND on the client `dns`, and give the nodes its key."""
    with tempfile.TemporaryDirectory() as folder:
        key = subprocess.check_output(["/usr/sbin/tsig-keygen", "claims"], text=True)
        Path(folder, "dns.key").write_text(key)
        Path(folder, "named.conf").write_text(_NAMED.format(folder=folder, server=NAME_SERVER, domain=DOMAIN))
        Path(folder, "zone").write_text(f"$TTL 60\n@ SOA ns root 1 60 60 600 60\n@ NS ns\nns A {NAME_SERVER}\n")
        for node in NODES:
            cluster.write(node, KEY_FILE, key, "600")
        argv = shlex.split(f"/usr/sbin/named -g -4 -n 1 -c {folder}/named.conf")
        with cluster.lab.popen("dns", argv, stderr=subprocess.DEVNULL) as named:
            try:
                query = f"dig -r +short @{NAME_SERVER} ns.{DOMAIN} | grep -x {NAME_SERVER}"
                cluster.until("the name server answers", lambda: not cluster.run("dns", query).returncode, PATIENCE_S)
                yield
            finally:
                named.kill()


@functools.cache
def _choose_installer(release: str) -> Callable[[Path], None]:
    """Return the function that puts Sundog into a lab's image: that of the commit `release`, or else of this tree."""
    install_product = image.install_product

    def install_release(target: Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            tree = extract_release(Path(folder), release, ":!test", ":!lib/sunlab")
            with mock.patch.multiple(image, HERE=tree / "lib/sunlab", PARTS=tree, PACKAGE=tree / "pkg/sundog.p5m"):
                install_product(target)

    return install_release if release else install_product


@contextmanager
def run_cluster(subjects: Sequence[Subject], release: str = "") -> Iterator[Cluster]:
    with ExitStack() as stack:
        with mock.patch.object(image, "install_product", _choose_installer(release)):
            lab = stack.enter_context(Lab.up(_describe_lab(subjects)))
        watcher = Watcher(lab, {subject.name: subject.find_traces for subject in subjects})
        cluster = Cluster(lab, subjects, watcher)
        if any("dns" in subject.servers for subject in subjects):
            stack.enter_context(_serve_names(cluster))
        cluster.set_up()
        stack.enter_context(watcher.run())
        yield cluster

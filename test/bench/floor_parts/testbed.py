"""The hosts of floor.py: checks that they are spare, creates the groups and a cluster, and removes them again."""

import base64
import contextlib
import ipaddress
import secrets
import shlex
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

PARTS = Path(__file__).parent
#: Names the cluster, and begins the name of each group, which its pool and its zone share.
PREFIX = "sdfloor"
FOLDER = f"/var/{PREFIX}"
#: In the order in which they are stopped.
SERVICES = " ".join(f"svc:/system/sundog{name}:default" for name in ("", "/monitor", "/coordinator", "/failfast"))
DISABLE_SUNDOG = f"for service in {SERVICES}; do svcadm disable -st $service; done"
#: A coordinator with a blocked group never exits.
DISABLE_TIMEOUT_S = 600
STATE_FILES = "/etc/sundog/* /var/sundog/* /var/sundog/*/* /var/run/sundog/*"
ZONE = "create -b\nset zonepath=/{0}/{0}\nset brand={1}\nset autoboot=false\nset ip-type=shared\n"


class BenchFailed(Exception):
    """A host is not suitable, or a command on it has failed."""


class BenchHost:
    """`shell` is a command that runs its last argument as a shell line on the host, as ssh does."""

    def __init__(self, shell: Sequence[str], environment: Mapping[str, str] | None = None) -> None:
        self._shell = shell
        self._environment = environment
        self.name = self.run("uname -n").partition(".")[0]

    def run(self, line: str, text: str = "", timeout_s: float | None = None) -> str:
        argv = [*self._shell, f"set -e; export PATH=/usr/sbin:/usr/bin:/sbin LC_ALL=C; {line}"]
        try:
            done = subprocess.run(
                argv, input=text, capture_output=True, text=True, env=self._environment, timeout=timeout_s, check=False
            )
        except subprocess.TimeoutExpired:
            raise BenchFailed(f"'{line}' did not end within {timeout_s} s") from None
        if done.returncode:
            problem = f"'{line}' failed with status {done.returncode} through '{' '.join(self._shell)}'"
            raise BenchFailed(f"{problem}: {done.stderr.strip() or 'no error output'}")
        return done.stdout.strip()

    def find_interface(self, cidr: str) -> tuple[str, str]:
        """Return the host's interface and address in the network of `cidr`."""
        network = ipaddress.IPv4Interface(cidr).network
        for line in self.run("ipadm show-addr -p -o addrobj,addr").splitlines():
            name, _, address = line.partition(":")
            with contextlib.suppress(ValueError):
                if ipaddress.IPv4Interface(address).network == network:
                    return name.partition("/")[0], address.partition("/")[0]
        raise BenchFailed(f"{self.name} has no address in {network}")


class BenchGroup(NamedTuple):
    name: str
    disk: str
    cidr: str


def define_groups(disks: Sequence[str], first: ipaddress.IPv4Interface) -> list[BenchGroup]:
    return [
        BenchGroup(f"{PREFIX}{index + 1}", disk, f"{first.ip + index}/{first.network.prefixlen}")
        for index, disk in enumerate(disks)
    ]


def check_spare(host: BenchHost, groups: Sequence[BenchGroup]) -> None:
    """Raise BenchFailed if the benchmark could harm anything on the host. Changes nothing."""
    if host.run("ls -d /etc/sundog/cluster.yaml /etc/sundog/key /var/sundog/ledger 2>/dev/null || :"):
        raise BenchFailed(f"{host.name} belongs to a cluster; use a spare host")
    if set(host.run(f"svcs -H -o state {SERVICES}").split()) != {"disabled"}:
        raise BenchFailed(f"Sundog's services are not disabled on {host.name}")
    if PREFIX in host.run("zpool list -H -o name; zoneadm list -c; ls / /var"):
        raise BenchFailed(f"{host.name} already has a pool, a zone or a directory named {PREFIX}*")
    for group in groups:
        host.find_interface(group.cidr)
        # od prints a line of zeros, a star for its repetitions, and the length.
        first_mib = host.run(f"dd if=/dev/rdsk/{group.disk} bs=1024k count=1 | od -b | sed -n 1,4p").split()
        if first_mib != ["0000000", *["000"] * 16, "*", "4000000"]:
            raise BenchFailed(f"{group.disk} is not a blank slice on {host.name}")
        if "is alive" in host.run(f"ping {group.cidr.partition('/')[0]} 1 || :"):
            raise BenchFailed(f"address {group.cidr} is in use")


def write_configuration(hosts: Sequence[BenchHost], groups: Sequence[BenchGroup]) -> str:
    """Return cluster.yaml. One host is in single mode, which has no lease and so never resets the host."""
    lines = [
        f"cluster: {PREFIX}",
        "timing: {timeout: 60s}",
        "protection: {processes: {action: report}, root_disk: {action: report}, shutdown: 23h}",
        "recovery: {on_stop_failed: block}",
    ]
    if len(hosts) == 1:
        lines.append("mode: single")
    else:
        cidr = groups[0].cidr
        lines += [f"links: {{lan: {{type: lan, network: {ipaddress.IPv4Interface(cidr).network}}}}}", "nodes:"]
        lines += [f"  {host.name}: {{addresses: [{host.find_interface(cidr)[1]}]}}" for host in hosts]
    lines.append("groups:")
    for name, _, cidr in groups:
        lines += [
            f"  {name}:",
            *([f"    nodes: [{', '.join(host.name for host in hosts)}]"] if len(hosts) > 1 else []),
            "    start: manual",
            "    resources:",
            f"      pool: {{type: zpool, pool: {name}}}",
            f"      zone: {{type: zone, zone: {name}, config: {name}.cfg, needs: [pool]}}",
            f"      address: {{type: floating-ip, address: {cidr}, zone: {name}, needs: [zone]}}",
        ]
    return "".join(f"{line}\n" for line in lines)


@contextlib.contextmanager
def set_up(hosts: Sequence[BenchHost], groups: Sequence[BenchGroup], brand: str) -> Iterator[None]:
    """Create everything, and remove it afterwards, also after a failure or Ctrl-C."""
    for host in hosts:
        check_spare(host, groups)
    files = {name: (PARTS / name).read_text(encoding="utf-8") for name in ("plain.sh", "on_host.py")}
    files.update({f"{group.name}.cfg": ZONE.format(group.name, brand) for group in groups})
    files["cluster.yaml"] = write_configuration(hosts, groups)
    key = base64.b64encode(secrets.token_bytes(32)).decode()
    existing = {host: list_state_files(host) for host in hosts}
    created: list[BenchGroup] = []
    try:
        for host in hosts:
            host.run(f"mkdir -m 700 {FOLDER}; umask 077; cat > /etc/sundog/key", f"{key}\n")
            for name, text in files.items():
                host.run(f"cat > {FOLDER}/{name}", text)
            for name, disk, _ in groups:
                host.run(f"mkdir {FOLDER}/{name}.disks; ln -s /dev/dsk/{disk} {FOLDER}/{name}.disks")
            host.run(f"sundog apply {FOLDER}/cluster.yaml")
        for group in groups:
            hosts[0].run(f"zpool create -o cachefile=none {group.name} /dev/dsk/{group.disk}")
            created.append(group)
            install_zone(hosts[0], group.name)
        yield
    except BenchFailed as failed:
        print(f"{failed}\ncleaning up", flush=True)
        raise
    finally:
        remove_all(existing, created)


def install_zone(host: BenchHost, name: str) -> None:
    host.run(
        f"""zonecfg -z {name} -f {FOLDER}/{name}.cfg
        zoneadm -z {name} install
        zoneadm -z {name} detach
        zonecfg -z {name} delete -F
        zpool export {name}"""
    )


def list_state_files(host: BenchHost) -> set[str]:
    return set(host.run(f"ls -d {STATE_FILES} 2>/dev/null || :").splitlines())


def remove_all(existing: Mapping[BenchHost, set[str]], groups: Sequence[BenchGroup]) -> None:
    """Remove what `set_up` and the turns have added. If a step fails, the later ones are not safe, and are left out."""
    first = next(iter(existing))
    for host in existing:
        host.run(DISABLE_SUNDOG, timeout_s=DISABLE_TIMEOUT_S)
    for name, disk, cidr in groups:
        for host in existing:
            host.run(
                f"""ipadm delete-addr {host.find_interface(cidr)[0]}/{name} || :
                zoneadm -z {name} halt || :
                zoneadm -z {name} detach || :
                zonecfg -z {name} delete -F || :
                if zpool list {name}; then zpool export {name}; fi"""
            )
        first.run(
            f"""zpool import -o cachefile=none -d {FOLDER}/{name}.disks {name}
            zpool destroy {name}
            dd if=/dev/zero of=/dev/rdsk/{disk} bs=1024k count=1 conv=notrunc"""
        )
    for host, files in existing.items():
        host.run(f"for fmri in $(svcs -H -o fmri 'svc:/system/sundog/*:{PREFIX}*'); do svccfg delete -f $fmri; done")
        added = sorted(list_state_files(host) - files)
        host.run(f"rm -rf {FOLDER} {shlex.join(added)}; rmdir /{PREFIX}* || :")

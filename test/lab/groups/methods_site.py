"""Lab hosts on which a test runs the SMF methods of resources itself."""

from collections.abc import Callable, Sequence
from pathlib import Path

from lab.two_hosts import until
from sundog.solaris.smf import SVCCFG
from sundog.system.run import CommandResult
from sunlab.lab import Lab

METHOD = "/lib/svc/method/sundog-resource"
COORDINATOR = "svc:/system/sundog/coordinator:default"
PERMITS = "/usr/bin/python3 /opt/permits.py /var/run/sundog/control /var/run/sundog/force /var/tmp/asked"


class Site:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab

    def sh(self, node: str, line: str) -> str:
        return self.lab.exec(node, ["/bin/sh", "-c", line], timeout=60).stdout.strip()

    def method(self, node: str, words: str) -> int:
        """Run a method, and return its exit status as svc.startd would see it."""
        return self.lab.exec(
            node, ["/bin/sh", "-c", f"SMF_FMRI=svc:/test {METHOD} {words}"], check=False, timeout=90
        ).returncode

    def run_on_n2(self, argv: Sequence[str], *, timeout_s: float = 60, input: str | None = None) -> CommandResult:
        return self.run_on("n2", argv, timeout_s=timeout_s, input=input)

    def run_on(
        self, node: str, argv: Sequence[str], *, timeout_s: float = 60, input: str | None = None
    ) -> CommandResult:
        """Run a command on the node, like `run` in system/run.py. An input file of svccfg is copied to the node."""
        if argv[0] == SVCCFG:
            text = input if argv[2] == "-" else Path(argv[2]).read_text()
            argv = ["/bin/sh", "-c", "cat > /var/tmp/b && svccfg -f /var/tmp/b"]
            input = text
        done = self.lab.exec(node, argv, check=False, timeout=timeout_s, input=input)
        return CommandResult(tuple(argv), done.returncode, done.stdout, done.stderr, False, 0.0)

    def until(self, claim: Callable[[], bool], within_s: float = 20.0) -> None:
        until(claim, "the expected state", within_s)

    def leave(self, node: str, zone: str) -> None:
        """Stop the zone and its pool."""
        for words in (f"zone stop group=g resource=z {zone}", "zpool stop group=g resource=d pool=tank"):
            assert self.method(node, words) == 0, self.sh(node, "tail -1 /var/tmp/asked")

    def crash(self, node: str) -> None:
        self.lab.kill(node)
        self.lab.boot(node)
        self.wait_back(node)

    def wait_back(self, node: str) -> None:
        self.lab.wait_booted(node, 60)
        self.until(lambda: self.gives_permits(node))

    def gives_permits(self, node: str) -> bool:
        return Path(f"/proc/{self.lab.pid(node)}/root/run/sundog/control").is_socket()

    def install(self, node: str, zone: str) -> None:
        """Install the zone unless an earlier test has done so, and export the pool."""
        self.sh(
            node,
            f"zpool import -f -o cachefile=none tank && {{ test -d /tank/{zone} || {{ zonecfg -z {zone} -f "
            f"/etc/sundog/files/{zone}.cfg && zoneadm -z {zone} install && zoneadm -z {zone} detach; }}; }} "
            "&& zpool export tank",
        )

    def take(self, node: str, zone: str) -> None:
        """Start the pool with force, and then the zone on it."""
        self.sh(node, "touch /var/run/sundog/force")
        for words in ("zpool start group=g resource=d pool=tank", f"zone start group=g resource=z {zone}"):
            assert self.method(node, words) == 0, self.sh(node, "tail -1 /var/tmp/asked")
        assert self.method(node, f"zone probe {zone}") == 0

    def permits(self, node: str) -> None:
        """Run the stand-in permit server under SMF, in place of the coordinator."""
        self.sh(
            node,
            f"""mkdir -p /var/run/sundog
svccfg -s {COORDINATOR.rpartition(":")[0]} setprop start/exec = astring: '"{PERMITS}"'
svccfg -s {COORDINATOR.rpartition(":")[0]} delpg failfast
svcadm refresh {COORDINATOR}
svcadm enable {COORDINATOR}""",
        )
        self.until(lambda: self.gives_permits(node))

"""The clusters of troubles.py, which run the same application and an address, with the default recovery settings."""

import json
import shutil
from pathlib import Path
from typing import Any

import yaml
from contestants import PLAIN, Pacemaker, Sundog, host_addresses, primitive, wait_for
from peers import Host
from pool_contestants import CHECK_INTERVAL_S
from troubled_application import PORT

from sunlab.demo import shop

SOURCE = Path(__file__).with_name("troubled_application.py")


class OneService:
    address: str
    service: str

    def list_services(self) -> dict[str, tuple[str, int]]:
        """Return the address and the port of each service that the client polls."""
        return {self.service: (self.address, PORT)}


class SundogApplication(OneService, Sundog):
    program = "/opt/application"

    def configuration(self) -> dict[str, Any]:
        cluster = super().configuration()
        server = {"type": "exec", "start": f"{self.program} start", "probe": f"{self.program} monitor"}
        cluster["groups"]["tcp"]["resources"]["server"] = server
        return cluster

    def run(self, host: str, *argv: str) -> None:
        self.lab.exec(host, list(argv))

    def find_leader(self) -> str:
        return str(shop.status(self.lab, self.hosts[0])["leader"])

    def move_group(self, host: str) -> None:
        self.run(host, "sundog", "group", "move", self.group, "--node", host)


class PacemakerApplication(OneService, Pacemaker):
    name = "Pacemaker"
    #: In each host's own mount namespace, the application takes the place of this agent.
    program = "/usr/lib/ocf/resource.d/heartbeat/anything"

    def machine(self, number: int, name: str) -> Host:
        host = super().machine(number, name)
        host.start = [f"mount --bind {Path(self.store).with_name(SOURCE.name)} {self.program}", *host.start]
        return host

    def configure(self) -> None:
        super().configure()
        self.ignore_machine_load()

    def configuration(self) -> "list[tuple[str, str]]":
        address = {"ip": self.address, "cidr_netmask": "24", "nic": "net0"}
        members = primitive("ip", "IPaddr2", address, CHECK_INTERVAL_S)
        members += primitive("server", "anything", {}, CHECK_INTERVAL_S)
        return [("resources", f'<group id="tcp">{members}</group>')]

    def run(self, host: str, *argv: str) -> None:
        self.machines[host].run(list(argv)).check_returncode()

    def find_leader(self) -> str:
        return self.machines[self.hosts[0]].run(["crmadmin", "--dc_lookup", "--quiet"]).stdout.strip()

    def move_group(self, host: str) -> None:
        """Move the group, and remove the constraint, so that only the stickiness keeps it there."""
        self.tell(["crm_resource", "--resource", "tcp", "--move", "--node", host])
        locate = ["crm_resource", "--resource", "server", "--locate", "--quiet"]
        wait_for(f"the group on {host}", lambda: self.machines[host].run(locate).stdout.split() == [host])
        self.tell(["crm_resource", "--resource", "tcp", "--clear"])


class RetryingPacemaker(PacemakerApplication):
    """By default Pacemaker never returns to a node where a start has failed. This cluster does, after a minute."""

    name = "Pacemaker, failure-timeout=60s"
    service = "retrying"
    address = "10.78.0.120"
    hosts = ("r1", "r2", "r3")
    first_host_number = 21

    def configure(self) -> None:
        super().configure()
        self.tell(["crm_attribute", "-t", "rsc_defaults", "-n", "failure-timeout", "-v", "60s"])


def lay_out(folder: Path) -> Path:
    """Write the lab file for the three clusters."""
    shop.copy_files(folder)
    shutil.copy(SOURCE, folder)
    lab = yaml.safe_load((PLAIN / "lab.yaml").read_text())
    lab["lab"] = "troubles"
    lab["files"][SundogApplication.program] = {"from": SOURCE.name, "mode": "0755"}
    for cluster in (PacemakerApplication, RetryingPacemaker):
        for number, host in enumerate(cluster.hosts, cluster.first_host_number):
            lab["clients"][host] = {"addresses": host_addresses(number)}
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"

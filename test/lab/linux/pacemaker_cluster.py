"""A real Pacemaker cluster on Linux hosts of the lab, started by Debian's own systemd units."""

import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any
from xml.etree import ElementTree

from lab.linux.hosts import LinuxSite, linux_hosts

#: Corosync's default. With a shorter time, a busy machine would split the cluster.
TOKEN_MS = 3000


def corosync_conf(name: str, rings: Mapping[str, Sequence[str]], token_ms: int, log_file: str = "") -> str:
    """Return a corosync.conf. `rings` has the addresses of each node. Without `log_file`, Corosync uses syslog."""
    nodes = ""
    for number, (node, addresses) in enumerate(rings.items(), 1):
        links = "".join(f" ring{ring}_addr: {address}\n" for ring, address in enumerate(addresses))
        nodes += f"node {{\n name: {node}\n nodeid: {number}\n{links}}}\n"
    two_node = " two_node: 1\n" if len(rings) == 2 else ""
    log = f" to_syslog: no\n to_logfile: yes\n logfile: {log_file}\n" if log_file else " to_syslog: yes\n"
    return (
        f"totem {{\n version: 2\n cluster_name: {name}\n transport: knet\n"
        f" token: {token_ms}\n token_coefficient: 0\n"
        " crypto_cipher: none\n crypto_hash: sha256\n}\n"
        f"nodelist {{\n{nodes}}}\n"
        f"quorum {{\n provider: corosync_votequorum\n{two_node}}}\n"
        f"logging {{\n to_stderr: no\n{log}}}\n"
    )


def new_authkey() -> str:
    return secrets.token_hex(64)  # 128 bytes, as corosync-keygen makes at least


def name_value_pairs(owner: str, element: str, values: Mapping[str, str]) -> str:
    """Return a set of attributes in the CIB, such as the element instance_attributes of the resource `owner`."""
    rows = "".join(f'<nvpair id="{owner}-{key}" name="{key}" value="{value}"/>' for key, value in values.items())
    return f'<{element} id="{owner}-{element}">{rows}</{element}>'


def primitive(name: str, agent: str, values: Mapping[str, str] | None = None, interval: str = "5s") -> str:
    """Return a resource in the CIB. `agent` is a name such as ocf:pacemaker:Dummy or systemd:nginx."""
    standard, *provider, kind = agent.split(":")
    attributes = f'class="{standard}" type="{kind}"' + "".join(f' provider="{one}"' for one in provider)
    parameters = name_value_pairs(name, "instance_attributes", values) if values else ""
    monitor = f'<op id="{name}-mon" name="monitor" interval="{interval}" timeout="60s"/>'
    return f'<primitive id="{name}" {attributes}>{parameters}<operations>{monitor}</operations></primitive>'


def group(name: str, *primitives: str) -> str:
    return f'<group id="{name}">{"".join(primitives)}</group>'


#: The default resources: the group `web`, with two resources that only keep a state file.
DUMMY_GROUP = group("web", primitive("web-data", "ocf:pacemaker:Dummy"), primitive("web-app", "ocf:pacemaker:Dummy"))


class PacemakerSite(LinuxSite):
    """A Pacemaker cluster without fencing. Its queries use Pacemaker's own commands, never Sundog."""

    def start_pacemaker(self, name: str = "legacy", resources: str = DUMMY_GROUP) -> None:
        """Configure Corosync and Pacemaker, and enable their units. This does not wait for the cluster to form."""
        configuration = corosync_conf(name, {node: [self.address(node)] for node in self.nodes}, TOKEN_MS)
        key = new_authkey()
        for node in self.nodes:
            self.put(node, "/etc/corosync/corosync.conf", configuration)
            self.put(node, "/etc/corosync/authkey", key, "400")
            self.put(node, "/var/lib/pacemaker/cib/cib.xml", _first_cib(name, resources), "600")
            self.sh(node, "chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml")
        for node in self.nodes:
            self.sh(node, "systemctl add-wants multi-user.target corosync pacemaker")
            self.sh(node, "systemctl start --no-block pacemaker")

    def crm_mon(self, ask: str) -> ElementTree.Element:
        """Return the cluster's state as `ask` sees it. The element is empty if Pacemaker does not answer there."""
        return ElementTree.fromstring(self.sh(ask, "crm_mon --output-as=xml", check=False) or "<none/>")

    def runs_on(self, ask: str, name: str) -> str | None:
        """Return the node on which all resources of a group are started, or None."""
        nodes = set()
        for resource in self.crm_mon(ask).findall(f"resources/group[@id='{name}']/resource"):
            node = resource.find("node")
            if node is None or resource.get("role") != "Started" or resource.get("pending"):
                return None
            nodes.add(node.get("name"))
        return nodes.pop() if len(nodes) == 1 else None

    def until_formed(self) -> None:
        """Wait until every node sees all nodes online, and the site's group started."""
        for node in self.nodes:
            self.until(f"{node} sees all nodes online", lambda node=node: self._count_online(node) == len(self.nodes))
            self.until(f"{node} sees the group started", lambda node=node: self.runs_on(node, self.group))

    def _count_online(self, ask: str) -> int:
        return len(self.crm_mon(ask).findall("nodes/node[@online='true']"))

    def told(self, node: str) -> str:
        return super().told(node) + self.sh(node, "crm_mon -1rf", check=False)


def _first_cib(name: str, resources: str) -> str:
    # The nodes start together, so they need not wait the default 20 s for an existing designated controller.
    options = {"cluster-name": name, "stonith-enabled": "false", "dc-deadtime": "2s"}
    defaults = {"resource-stickiness": "100"}
    return (
        '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>'
        f"<crm_config>{name_value_pairs('options', 'cluster_property_set', options)}</crm_config>"
        f"<nodes/><resources>{resources}</resources><constraints/>"
        f"<rsc_defaults>{name_value_pairs('defaults', 'meta_attributes', defaults)}</rsc_defaults>"
        "</configuration><status/></cib>"
    )


@contextmanager
def pacemaker_cluster(name: str, resources: str = DUMMY_GROUP, **more: Any) -> Iterator[PacemakerSite]:
    """Yield the cluster `legacy` of the nodes pm1 and pm2, once its group `web` is started."""
    with linux_hosts(name, ("pm1", "pm2"), **more) as hosts:
        site = PacemakerSite(hosts.lab, hosts.nodes, "web")
        site.start_pacemaker(resources=resources)
        site.until_formed()
        yield site

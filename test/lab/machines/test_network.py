"""The lab's networks: cutting a host off, cutting one direction or one pair of hosts, and healing the cut."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from lab.two_hosts import answers, build
from sunlab.lab import Lab, LabError

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("lab-network")]

COUNT = """
import socket, sys
heard = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
heard.bind((sys.argv[1], 9999))
heard.settimeout(1)
print("listening", flush=True)
sys.stdin.read()
try:
    print(heard.recv(100).decode())
except OSError:
    print("nothing")
"""
SEND = "import socket, sys; socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b'word', (sys.argv[1], 9999))"


@pytest.fixture(scope="module")
def hosts() -> Iterator[Lab]:
    with build("nw") as lab:
        yield lab


@pytest.fixture
def lab(hosts: Lab) -> Lab:
    hosts.heal()
    for node, other in (("n1", "2"), ("n2", "1")):  # so that no test waits for an address to be resolved
        assert answers(hosts, node, f"192.168.7.{other}")
        assert answers(hosts, node, f"10.0.0.{other}")
    return hosts


def send_datagram(lab: Lab, source: str, target: str, address: str) -> str:
    """Send one datagram from `source` to an address of `target`, and return what `target` receives."""
    python = ["/usr/bin/python3", "-IS", "-c"]
    with lab.popen(target, [*python, COUNT, address], stdin=-1, stdout=-1) as listener:
        assert listener.stdin is not None and listener.stdout is not None
        assert listener.stdout.readline() == b"listening\n"
        lab.exec(source, [*python, SEND, address])
        listener.stdin.close()  # this starts the listener's timeout; a busy machine is slow to start the sender
        return str(listener.stdout.readline().decode().strip())


@contextmanager
def static_arp_entry(lab: Lab, node: str, address: str) -> Iterator[None]:
    """Within seconds, a host forgets a neighbour that does not answer ARP, and then sends nothing to it."""
    neighbour = ["nsenter", "-t", str(lab.pid(node)), "-n", "ip", "neigh"]
    subprocess.run([*neighbour, "change", address, "dev", "net1", "nud", "permanent"], check=True)
    try:
        yield
    finally:
        subprocess.run([*neighbour, "del", address, "dev", "net1"], check=True)


def test_a_client_reaches_the_hosts_on_its_network_only(lab: Lab) -> None:
    assert answers(lab, "client", "10.0.0.1")
    assert answers(lab, "client", "10.0.0.2")
    assert not answers(lab, "client", "192.168.7.1")


def test_one_network_cut_leaves_the_other(lab: Lab) -> None:
    lab.cut("n1", "private")
    assert not answers(lab, "n1", "192.168.7.2")
    assert answers(lab, "n1", "10.0.0.2")


def test_isolated_host_is_unreachable_until_healed(lab: Lab) -> None:
    lab.cut("n1")
    assert not answers(lab, "client", "10.0.0.1")
    assert not answers(lab, "n1", "10.0.0.2")
    assert answers(lab, "client", "10.0.0.2")
    lab.heal()
    assert answers(lab, "client", "10.0.0.1")


def test_two_hosts_cut_from_each_other_still_reach_the_client(lab: Lab) -> None:
    lab.cut("n1", peer="n2")
    assert not answers(lab, "n1", "10.0.0.2")
    assert answers(lab, "client", "10.0.0.1")
    assert answers(lab, "client", "10.0.0.2")


def test_one_way_cut_lets_a_host_receive_but_not_send(lab: Lab) -> None:
    with static_arp_entry(lab, "n2", "192.168.7.1"), static_arp_entry(lab, "n1", "192.168.7.2"):
        lab.cut("n1", "private", one_way=True)
        assert send_datagram(lab, "n2", "n1", "192.168.7.1") == "word"
        assert send_datagram(lab, "n1", "n2", "192.168.7.2") == "nothing"


def test_a_cut_outlives_a_boot(lab: Lab) -> None:
    lab.cut("n1", "private")
    lab.kill("n1")
    lab.boot("n1")
    lab.wait_booted("n1")
    assert not answers(lab, "n2", "192.168.7.1")
    assert answers(lab, "n2", "10.0.0.1")


def test_an_unknown_host_or_network_is_refused(lab: Lab) -> None:
    with pytest.raises(LabError, match="has no node 'n9'"):
        lab.cut("n9")
    with pytest.raises(LabError, match="has no network 'purple'"):
        lab.cut("n1", "purple")

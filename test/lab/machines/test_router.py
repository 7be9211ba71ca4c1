"""The lab's router: its delay, its bandwidth limit and its outages, with IPv4 and IPv6."""

import os
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from sunlab.lab import Lab, LabError
from sunlab.linux import in_network

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("lab-router")]

MIB = 1 << 20
PATIENCE_S = 60
NETWORKS = {
    "east": "10.0.0.{}/24",
    "west": "172.16.1.{}/24",
    "office": "10.5.0.{}/24",
    "east6": "fd00:1::{}/64",
    "west6": "fd00:2::{}/64",
}
FAR = ("172.16.1.3", "fd00:2::3")
DESK = "10.5.0.4"


def describe_host(number, *networks):
    return {"addresses": {name: NETWORKS[name].format(number) for name in networks}}


@pytest.fixture(scope="module")
def hosts():
    plan = {
        "lab": f"rtr{os.getpid() % 100000}",
        "networks": {name: {"subnet": form.format(0)} for name, form in NETWORKS.items()},
        "nodes": {"n1": describe_host(1, "east", "east6")},
        "clients": {"far": describe_host(3, "west", "west6"), "desk": describe_host(4, "office")},
        "routers": {"wan": {**describe_host(254, *NETWORKS), "round-trip": "80ms", "limit": "1M"}},
    }
    with Lab.up(plan) as lab:
        lab.wait_booted("n1", PATIENCE_S)
        yield lab


@pytest.fixture
def lab(hosts):
    hosts.heal()
    for address in FAR:
        until_reached(hosts, address)
    return hosts


def ping(lab, address, count=1):
    """Return the round trips from n1 that were answered, in milliseconds."""
    output = lab.exec("n1", ["ping", "-n", "-c", str(count), "-i", "0.1", "-W", "1", address], check=False).stdout
    return [float(number) for number in re.findall(r"time=([\d.]+)", output)]


def until_reached(lab, address):
    deadline = time.monotonic() + PATIENCE_S
    while not ping(lab, address):
        assert time.monotonic() < deadline, f"n1 does not reach {address}"


def open_socket(lab, client):
    with in_network(f"/run/netns/{lab.places.client_netns(client)}"):
        opened = socket.socket()
    opened.settimeout(PATIENCE_S)
    return opened


@pytest.mark.parametrize("address", FAR)
def test_round_trip_takes_the_configured_time(lab, address):
    round_trips = ping(lab, address, 10)
    assert 80 <= min(round_trips) < 120


def test_stream_is_no_faster_than_the_limit(lab):
    with open_socket(lab, "far") as listener, open_socket(lab, "desk") as sender, ThreadPoolExecutor() as pool:
        listener.bind((FAR[0], 0))
        listener.listen()
        sender.connect(listener.getsockname())
        began_at = time.monotonic()
        pool.submit(sender.sendall, bytes(4 * MIB))
        with listener.accept()[0] as receiver, receiver.makefile("rb") as stream:
            assert len(stream.read(4 * MIB)) == 4 * MIB
        took_s = time.monotonic() - began_at
    assert took_s >= 4


def test_cut_of_one_network_is_silent_and_spares_the_others(lab):
    lab.cut("wan", "west")
    lab.exec("far", ["ip", "neigh", "flush", "all"])
    with open_socket(lab, "far") as caller, pytest.raises(socket.timeout):
        caller.settimeout(4)  # A gateway that did not answer ARP would cause an error after 3 s.
        caller.connect((DESK, 9))
    assert not ping(lab, FAR[0])
    until_reached(lab, DESK)


def test_cut_of_the_router_lasts_until_it_is_healed(lab):
    lab.cut("wan")
    assert not any(ping(lab, address) for address in (*FAR, DESK))
    lab.heal()
    until_reached(lab, DESK)


def test_cut_from_a_single_host_is_refused(lab):
    with pytest.raises(LabError):
        lab.cut("wan", peer="n1")

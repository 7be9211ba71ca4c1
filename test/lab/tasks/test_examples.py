"""Follows the pages of three examples on two clusters. The zones and the web tier replace each other on one of them."""

import pytest

from lab.example import WITHIN_S, Example, on_platform
from lab.example_hosts import (
    ExampleSite,
    describe_host,
    describe_lab,
    install_postgresql,
    install_zone_service,
    query_database,
    start_bare_cluster,
    until_checks_are_good,
    until_zone_answers,
)
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

ZONES = Example("five-zones")
DATABASE = Example("postgresql")
WEB_TIER = Example("linked-web-tier")
NODES = ("n1", "n2", "n3")
ZONE_DISKS = {f"c0t{number}d0s0": "96M" for number in (1, 2, 3, 4, 8)}
DATABASE_DISKS = {"c1t1d0s0": "256M", "c1t5d0s6": "8M"}
ADDRESSES = {"db": "10.0.0.101", "app": "10.0.0.102", "web1": "10.0.0.103", "web2": "10.0.0.104", "test": "10.0.0.105"}


@pytest.fixture(scope="module")
def shop(example_platform):
    """Yield the running cluster `shop`, in a lab that also has the hosts of the cluster `data`."""
    hosts = {f"n{number}": describe_host(number, ZONE_DISKS, has_bmc=True) for number in (1, 2, 3)}
    hosts.update({f"db{number}": describe_host(10 + number, DATABASE_DISKS, has_bmc=True) for number in (1, 2)})
    with Lab.up(on_platform(example_platform, describe_lab("exa", hosts, {**ZONE_DISKS, **DATABASE_DISKS}))) as lab:
        site = ExampleSite(lab, NODES)
        start_bare_cluster(site, ZONES)
        yield site


def test_postgresql_keeps_its_rows_and_the_web_tier_follows_it(shop):
    data = ExampleSite(shop.lab, ("db1", "db2"), "db")
    start_bare_cluster(data, DATABASE)
    install_postgresql(data)
    DATABASE.copy_to(data, "db1")
    for heading in ("Create the data directory", "Apply the configuration", "Create the database"):
        DATABASE.follow(data, heading)
    query_database(data, "INSERT INTO orders (item) VALUES ('tea')")

    web = ExampleSite(shop.lab, NODES, "web")
    install_postgresql(web)
    for node in ("n1", "db1"):
        WEB_TIER.copy_to(web, node)
    WEB_TIER.follow(web, "Share a key")
    WEB_TIER.follow(web, "Apply the configurations")
    until_page_shows(web, "orders: 1")
    until_checks_are_good(web, "n1")

    # Only the event can bring the page back: the application keeps its dead connection, and its monitor stays good.
    data.until_fit("db2", "db1", WITHIN_S)
    assert list(WEB_TIER.steps("Move the database")) == list(DATABASE.steps("Try a switchover"))
    DATABASE.follow(data, "Try a switchover")
    until_checks_are_good(data, "db2")
    assert query_database(data, "SELECT item FROM orders") == "tea"
    query_database(data, "INSERT INTO orders (item) VALUES ('rice')")
    until_page_shows(web, "orders: 2")

    web.until_fit("n2", "n1", WITHIN_S)
    WEB_TIER.follow(web, "Move the web tier")
    web.until_owner("n1", "n2")
    until_page_shows(web, "orders: 2")


def test_five_zones_are_placed_by_their_rules_and_answer_after_a_switchover(shop, example_platform):
    sites = {zone: ExampleSite(shop.lab, NODES, zone) for zone in ADDRESSES}
    ZONES.copy_to(shop, "n1")
    ZONES.adapt_to(shop, example_platform)
    ZONES.follow(sites["db"], "Install the zones")
    ZONES.follow(sites["db"], "Apply the configuration")
    for zone, node in {"db": "n1", "app": "n2", "web1": "n2", "web2": "n3", "test": "n3"}.items():
        until_checks_are_good(sites[zone], node)
        install_zone_service(shop, node, zone)
        until_zone_answers(sites[zone], zone, ADDRESSES[zone])

    sites["web1"].until_fit("n1", "n1", WITHIN_S)
    ZONES.follow(sites["web1"], "Try a switchover")
    sites["web1"].until_owner("n1", "n1")
    for zone, address in ADDRESSES.items():
        until_zone_answers(sites[zone], zone, address)
    assert shop.sh("n2", "zoneadm list").split() == ["global", "app"]


def until_page_shows(site, text):
    def fetch():
        argv = ["socat", "-t", "60", "-", "TCP:10.0.0.100:80,connect-timeout=5,shut-none"]
        return site.lab.exec("client", argv, input="GET / HTTP/1.0\r\n\r\n", check=False, timeout=WITHIN_S).stdout

    site.until(f"the page shows {text!r}", lambda: fetch().endswith(f"\n{text}\n"))

"""alertd reads only a part of cluster.yaml, and must understand it as the coordinator does."""

import pytest

from sundog.alertd.settings import parse_alert_settings
from sundog.config.load import parse
from sundog.resource import parameters
from unit.alert.alertd_cluster import OPS
from unit.two_nodes import TWO

RESOURCES = "resources: {app: {type: exec, start: '/opt/app &'}}"
NODES = """cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
"""
FILES = {
    "two nodes": TWO,
    "some nodes": f"{NODES}groups: {{web: {{nodes: [n3, n1], {RESOURCES}}}}}\n",
    "any node": f"{NODES}groups: {{web: {{nodes: any, {RESOURCES}}}}}\n",
    "no groups": NODES,
    "single": f"cluster: shop\nmode: single\ngroups: {{web: {{{RESOURCES}}}}}\n",
}


def used_parts(cluster):
    return cluster.name, cluster.alerts, {name: group.nodes for name, group in cluster.groups.items()}


@pytest.mark.parametrize("name", FILES)
def test_the_settings_equal_those_of_the_whole_configuration(name):
    text = FILES[name] + OPS
    whole = parse(text, name="cluster.yaml", types=parameters(), files={})
    assert used_parts(parse_alert_settings(text, "cluster.yaml")) == used_parts(whole)


def test_secret_files_filters_and_windows_line_ends_are_read_as_by_the_coordinator():
    alerts = """"alerts":
  ops: {type: mail, to: [ops@example.com], server: 127.0.0.1, user: u, password_file: /etc/sundog/absent}
  "no": {type: command, run: /opt/page, groups: [web], when: [down]}
  alive: {type: command, run: /opt/ping, ping: 1m}
"""
    text = f"---\n{alerts}{FILES['any node']}".replace("\n", "\r\n")
    whole = parse(text, name="cluster.yaml", types=parameters(), files={})
    assert used_parts(parse_alert_settings(text, "cluster.yaml")) == used_parts(whole)


def test_a_mistake_in_another_section_does_not_end_the_alerts():
    assert list(parse_alert_settings(f"{NODES}groups: [web]\n[a]: b\n{OPS}", "cluster.yaml").alerts) == ["ops"]


@pytest.mark.parametrize("text", ["", "{", "[alerts]", OPS, NODES + "alerts: {ops: {type: pigeon}}"])
def test_invalid_settings_are_not_used(text):
    assert parse_alert_settings(text, "cluster.yaml") is None

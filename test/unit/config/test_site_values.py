"""A floating address for each site, and what follows it."""

import pytest

from sundog.config import membership_edits
from sundog.config.diff import diff, resources_to_stop
from sundog.config.load import parse, validate
from sundog.config.model import Cluster
from sundog.config.validation_errors import ERROR, WARNING
from sundog.core.lead.failure_clearing import definition_checksum
from sundog.core.ledger.ledger import Ledger
from sundog.resource import parameters
from sundog.scripts.variables import ScriptVariables

BOTH = "{east: 10.0.0.110/24, west: 10.0.1.110/24}"
TEXT = f"""cluster: shop
nodes:
  n1: {{addresses: [10.0.0.1], site: east}}
  n2: {{addresses: [10.0.0.2], site: east}}
  n3: {{addresses: [10.0.1.3], site: west, votes: 0}}
links:
  lan1: {{type: lan, network: [10.0.0.0/24, 10.0.1.0/24]}}
quorum: {{holders: {{w1: {{type: witness, address: 10.0.0.9, site: east}}}}}}
groups:
  db:
    nodes: [n1, n2, n3]
    resources:
      ip: {{type: floating-ip, address: {BOTH}}}
      app: {{type: exec, start: /opt/serve, needs: [ip]}}
      name: {{type: hostname, name: db.example.com, server: 10.0.1.53, address: 10.0.0.110}}
    monitors:
      page: {{type: http, url: "http://10.0.0.110:80/"}}
      other: {{type: tcp, host: 10.0.0.11, port: 80}}
"""
EAST_ONLY = TEXT.replace(BOTH, "10.0.0.110/24").replace("n2, n3]", "n2]")
IMPLIED = TEXT.replace(", address: 10.0.0.110}", "}")


def load(text: str) -> Cluster:
    return parse(text, name="cluster.yaml", types=parameters(), files={})


def problems(text: str, severity: str = ERROR) -> str:
    found = validate(text, name="cluster.yaml", types=parameters(), fetch=str).problems
    return "\n".join(str(problem) for problem in found if problem.severity == severity)


@pytest.mark.parametrize("text", [TEXT, IMPLIED], ids=["named", "implied"])
@pytest.mark.parametrize(("node", "address"), [("n2", "10.0.0.110"), ("n3", "10.0.1.110")])
def test_name_monitors_and_commands_follow_the_address_of_the_site(text: str, node: str, address: str) -> None:
    cluster = load(text).at_node(node)
    group = cluster.groups["db"]
    ip, app, name = group.resources
    assert (ip.params.address, name.params.address) == (f"{address}/24", address)
    assert (group.monitors[0].params.url, group.monitors[1].params.host) == (f"http://{address}:80/", "10.0.0.11")
    assert ScriptVariables(node, lambda: cluster, Ledger).for_start(group, app)["SUNDOG_ADDRESS_IP"] == address


def test_ipv6_address_is_followed_in_any_notation() -> None:
    text = TEXT.replace("//10.0.0.110", "//[FD00:0::110]").replace(".0/24", "./64").replace("/24", "/64")
    group = load(text.replace("10.0.0.", "fd00::").replace("10.0.1.", "fd01::")).group_at_node("db", "n3")
    assert (group.monitors[0].params.url, group.resources[2].params.address) == ("http://[fd01::110]:80/", "fd01::110")


def test_all_sites_agree_on_what_goes_into_the_ledger() -> None:
    views = [load(TEXT).at_node(node) for node in ("n1", "n3")]
    assert len({(one.groups["db"].holds, definition_checksum(one, one.groups["db"], "app")) for one in views}) == 1
    assert {"address 10.0.0.110", "address 10.0.1.110"} <= set(views[0].groups["db"].holds)


@pytest.mark.parametrize(
    ("address", "error"),
    [
        ("10.0.0.110/24", "n3 is not in subnet 10.0.0.0/24"),
        ("10.0.0.110/32", "n3 is not in subnet 10.0.0.0/24"),
        ("{west: 10.0.0.110/24, east: 10.0.1.110/24}", "n1 is not in subnet 10.0.1.0/24"),
        ("{east: 10.0.0.110/24}", "no value for site west"),
        ("{}", "is empty"),
        ("{east: 10.0.0.110, west: []}", "no prefix length"),
        (BOTH.replace("west", "wets"), "no value for site west"),
        (BOTH.replace("/24", "/23"), "write 10.0.0.110/24"),
        (BOTH.replace("1.110", "1.3"), "already used by node n3"),
        (BOTH.replace("10.0.1.110/24", "fd00::1/64"), "mixes IPv4 and IPv6"),
    ],
)
def test_unusable_address_is_refused(address: str, error: str) -> None:
    assert error in problems(TEXT.replace(BOTH, address))


def test_sites_in_one_subnet_may_share_an_address() -> None:
    assert not problems(TEXT.replace("10.0.1.110", "10.0.0.110").replace("10.0.1.3", "10.0.0.3"))


def test_check_never_advises_a_wider_prefix() -> None:
    warnings = problems(EAST_ONLY.replace("[10.0.0.0/24, 10.0.1.0/24]", "10.0.0.0/23"), WARNING)
    assert "different prefix length" in warnings and "110/23" not in warnings


def test_name_must_choose_among_several_addresses() -> None:
    text = IMPLIED.replace(
        "      app:", f"      ip2: {{type: floating-ip, address: {BOTH.replace('110', '7')}}}\n      app:"
    )
    assert "could follow several" in problems(text)
    group = load(text.replace("1.53", "1.53, needs: [ip2]")).group_at_node("db", "n3")
    assert group.resources[-1].params.address == "10.0.1.7"


def test_address_in_a_command_and_unwatched_name_are_warned_of() -> None:
    assert "$SUNDOG_ADDRESS_IP" in problems(TEXT.replace("/opt/serve", "/opt/serve 10.0.0.110"), WARNING)
    assert "retries the update" in problems(TEXT.replace("1.53", "1.53, watch: off"), WARNING)


@pytest.mark.parametrize("node", ["n1", "n3"])
def test_change_at_another_site_stops_nothing_wherever_it_is_applied(node: str) -> None:
    one, two, other = (load(text).at_node(node) for text in (EAST_ONLY, TEXT, TEXT.replace("1.110", "1.111")))
    assert diff(one, two).extended == ("db",)
    for new in (one, other):
        assert diff(two, new).with_owners({"db": "n1"}).extended == ("db",)
        assert diff(two, new).with_owners({"db": "n3"}).extended == ()
        assert resources_to_stop(two, new, "db", "n3") == ["ip", "app", "name"]


def test_last_node_of_a_site_can_be_removed_without_changing_the_group() -> None:
    text = membership_edits.without_node(TEXT, "n3")
    assert not diff(load(TEXT), load(text)).changed and "no node is at site 'west'" in problems(text, WARNING)

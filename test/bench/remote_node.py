"""Measures whether a node at a remote site slows a local failover down.

usage: python test/bench/remote_node.py [--rounds N] [--timeout SECONDS]

Run it as root. Two labs run the example two-sites side by side, one of them without n3 and without sites. Each round
cuts the owner's power once for each case, in a rotating order. A failover lasts from the power cut until a client at
the main site commits its next row. The exit status is 1 if the remote node adds more than 10 % to the median.
"""

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

TOP = Path(__file__).parents[2]
sys.path[0:1] = [str(TOP / "lib"), str(TOP / "test")]

from lab.example import Example  # noqa: E402
from lab.order_client import OrderClient  # noqa: E402
from lab.replica_site import PATIENCE_S, other_node  # noqa: E402
from lab.two_sites import TwoSites, read_config, two_sites  # noqa: E402

EXAMPLE = Example("two-sites")
MAX_RATIO = 1.1


class Case(NamedTuple):
    label: str
    site: TwoSites
    client: OrderClient
    is_wan_down: bool = False


def remove_the_west(config: dict[str, Any]) -> dict[str, Any]:
    del config["site_failover"], config["nodes"]["n3"]
    for voter in (*config["nodes"].values(), *config["quorum"]["holders"].values()):
        del voter["site"]
    config["links"]["lan1"]["network"] = config["links"]["lan1"]["network"][0]
    config["groups"]["db"]["nodes"].remove("n3")
    resources = config["groups"]["db"]["resources"]
    del resources["data"]["standbys"]
    resources["ip"]["address"] = resources["ip"]["address"]["east"]
    resources["name"]["address"] = resources["ip"]["address"].partition("/")[0]
    return config


def start_case(stack: ExitStack, label: str, config: dict[str, Any], timeout_s: int) -> Case:
    config["timing"]["timeout"] = f"{timeout_s}s"
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    site = stack.enter_context(two_sites(EXAMPLE, folder, f"far{len(config['nodes'])}-", config))
    client = OrderClient(site.lab, "local", connect_s=0.05, answer_s=timeout_s / 2)
    return Case(label, site, stack.enter_context(client.writing()))


def measure_failover(case: Case) -> float:
    """Cut the owner's power, and return the downtime in seconds once the cluster is complete again."""
    site, client = case.site, case.client
    owner = site.until("the group is online", lambda: site.owner("n1"))
    standby = other_node(owner)
    if case.is_wan_down:
        site.lab.cut("wan", "west")
        site.until("the east misses n3", lambda: site.status(standby)["nodes"]["n3"]["state"] != "up")
    # Every case recovers a log of the same length.
    site.query(owner, "CHECKPOINT")
    site.run(owner, f"replica sync db --node {standby}")
    site.until_served(client, owner)
    site.until_fit(standby, owner, PATIENCE_S)
    site.until_leases_are_short(standby)
    leader = site.status(owner)["leader"]

    cut_at = time.time()
    site.lab.kill(owner)
    dead_at = time.time()
    first = site.until("the client writes", lambda: next((c for c in client.commits if c.sent_at > dead_at), None))
    downtime_s = first.acknowledged_at - cut_at
    site.until_owner(standby, standby)
    print(f"{case.label}: {owner} -> {standby}, leader was {leader}, {downtime_s:.2f} s", flush=True)

    site.lab.heal()
    site.boot(owner)
    site.until_all_vote(standby)
    site.until_copied(standby, *(node for node in site.nodes if node != standby))
    for kept in site.ask(owner, op="replicas")["replicas"][0]["copies"][owner]["kept"]:
        site.ask(owner, op="replica-discard", group="db", name=kept["name"], node=owner, wait_s=120)
    return downtime_s


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--timeout", type=int, default=2, help="timing.timeout in seconds")
    options = parser.parse_args()
    subprocess.run([TOP / "lib/sunlab/packages", "lab", "postgresql", "bind9", "bind9-dnsutils"], check=True)
    with ExitStack() as stack:
        alone = start_case(stack, "no remote node", remove_the_west(read_config(EXAMPLE)), options.timeout)
        remote = start_case(stack, "remote node, WAN up", read_config(EXAMPLE), options.timeout)
        cases = [alone, remote, remote._replace(label="remote node, WAN down", is_wan_down=True)]
        # After one failover the owner is also the leader, in both labs alike.
        for case in (alone, remote):
            measure_failover(case._replace(label="warm-up"))
        times: dict[str, list[float]] = {case.label: [] for case in cases}
        for _ in range(options.rounds):
            for case in cases:
                times[case.label].append(measure_failover(case))
            cases.append(cases.pop(0))
    medians = {label: statistics.median(values) for label, values in times.items()}
    for label, values in times.items():
        print(
            f"{label}: median {medians[label]:.2f} s ({min(values):.2f} to {max(values):.2f}, n={len(values)}), "
            f"ratio {medians[label] / medians[alone.label]:.2f}"
        )
    return 0 if max(medians.values()) <= MAX_RATIO * medians[alone.label] else 1


if __name__ == "__main__":
    sys.exit(main())

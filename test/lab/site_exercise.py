"""Takes the example two-sites through the procedures of docs/disaster-recovery.md, while a client writes."""

import json
import logging
import time
from datetime import datetime
from pathlib import Path

from lab.example import TOP, Example
from lab.order_client import Commit, OrderClient
from lab.replica_site import PATIENCE_S
from lab.two_sites import TwoSites, two_sites

LOG = logging.getLogger(__name__)
PROCEDURES = Example("two-sites", TOP / "docs/disaster-recovery.md")
EAST = ("w1", "n1", "n2")
LOCAL_MAX_LOSS_S = 60  # as in the example


class Exercise:
    """The steps of the test. Each ends with `check`, so that no step loses a row or resets a host unnoticed."""

    def __init__(self, site: TwoSites, client: OrderClient, is_shared: bool) -> None:
        self.site = site
        self.client = client
        self.is_shared = is_shared
        self.lost: set[Commit] = set()
        self.boots = site.lab.init_pids()
        self.first_copies = site.list_full_copies()
        assert ("n1", "n3") in self.first_copies

    def check(self, step: str, owner: str, may_lose: bool = False) -> set[Commit]:
        """Wait until `owner` serves the client, and return the rows that this step has lost."""
        self.site.until_served(self.client, owner)
        lost = self.site.find_missing(self.client, owner) - self.lost
        LOG.info(f"{step}: on {owner}, {len(self.client.commits)} rows written, {len(lost)} lost")
        assert may_lose or not lost
        assert self.site.lab.init_pids() == self.boots, "a host was reset"
        assert self.site.list_full_copies() == self.first_copies
        self.lost |= lost
        return lost

    def power_off(self, *hosts: str) -> None:
        for host in hosts:
            assert self.site.lab.pid(host) == self.boots.pop(host), f"{host} was reset"
            self.site.lab.kill(host)

    def power_on(self, *hosts: str) -> None:
        for host in hosts:
            self.site.lab.boot(host)
            self.boots[host] = self.site.lab.pid(host)

    def until_protected(self, owner: str) -> None:
        """Wait until the owner's site has the votes, and every copy is in step."""
        site = self.site
        site.until_all_vote(owner, ("n3",) if owner == "n3" else ("n1", "n2", "w1"))
        copies = {"n3", self.find_owner_in_the_east("storage", owner)} if self.is_shared else set(site.nodes)
        site.until_copied(owner, *sorted(copies - {owner}))

    def find_owner_in_the_east(self, group: str, ask: str) -> str:
        view = TwoSites(self.site.lab, self.site.nodes, group)
        return view.until(f"{group} runs in the east", lambda: (owner := view.owner(ask)) in EAST and owner)

    def fail_over_without_the_wan(self) -> None:
        site = self.site
        self.until_protected("n1")
        self.check("set-up", "n1")
        site.lab.cut("wan", "west")
        site.until("the east misses n3", lambda: site.status("n2")["nodes"]["n3"]["state"] != "up")
        site.until("n3 has no lease", lambda: not site.status("n3").get("lease_s"))
        self.check("outage of the WAN", "n1")
        site.until_fit("n2", "n1", PATIENCE_S)
        self.power_off("n1")
        ended_at = time.time()
        lost = self.check("local failover", "n2", may_lose=not self.is_shared)
        assert all(ended_at - commit.acknowledged_at <= LOCAL_MAX_LOSS_S for commit in lost)
        self.power_on("n1")
        site.lab.heal()
        self.until_protected("n2")
        self.check("return of n1 and the WAN", "n2")

    def drill(self) -> None:
        PROCEDURES.follow(self.site, "Test the remote copy")
        last = self.site.until(
            "n2 has the result", lambda: self.site.entry("n2").get("drills", {}).get("n3", {}).get("last")
        )
        assert last["outcome"] == "passed"
        self.check("drill", "n2")

    def switch_over(self) -> None:
        LOG.info(PROCEDURES.follow(self.site, "Switch sites"))
        self.check("switchover", "n3")

    def fail_back(self) -> str:
        self.until_protected("n3")
        LOG.info(PROCEDURES.follow(self.site, "Fail back"))
        owner = self.find_owner_in_the_east("db", "n3")
        self.check("failback", owner)
        self.until_protected(owner)
        return owner

    def lose_the_east(self, owner: str) -> None:
        """The last round is taken under writes. The WAN fails before the hosts, so that the west always lacks rows."""
        site = self.site
        site.run(owner, "replica sync db --node n3")
        site.lab.cut("wan", "west")
        self.check("second outage of the WAN", owner)
        self.power_off(*EAST)
        site.lab.heal()
        site.lab.cut("wan", "east")
        (preview,) = [group for group in self.take_over("--dry-run")["groups"] if group["group"] == "db"]
        assert (preview["action"], preview["target"]) == ("start", "n3")
        assert site.owner("n3") != "n3" and not site.mounts("n3", "tank/pgdata")

        LOG.info(PROCEDURES.follow(site, "A lost site"))
        times = [commit.acknowledged_at for commit in self.check("takeover", "n3", may_lose=True)]
        announced = preview["loss"]
        LOG.info(f"announced: {announced}; lost: {max(times) - min(times):.1f} s")
        assert min(times) >= datetime.fromisoformat(announced["last_round"]).timestamp()
        assert max(times) - min(times) <= announced["at_most_s"]
        assert not self.take_over("--yes")["changed"]

    def take_over(self, option: str) -> dict:
        return json.loads(self.site.run("n3", f"site takeover west --json {option}"))

    def bring_the_east_back(self) -> None:
        self.site.lab.heal()
        self.power_on(*EAST)
        self.until_protected("n3")
        PROCEDURES.follow(self.site, "Return of the lost site")
        self.check("return of the east", "n3")


def run_exercise(example: Example, folder: Path, platform: str, shared_variant: dict | None = None) -> None:
    """Run all steps. `shared_variant` is a configuration in which n1 and n2 share their pool."""
    with (
        two_sites(example, folder, "sites", shared_variant, platform) as site,
        OrderClient(site.lab, "office").writing() as client,
    ):
        exercise = Exercise(site, client, is_shared=bool(shared_variant))
        exercise.fail_over_without_the_wan()
        exercise.drill()
        exercise.switch_over()
        owner = exercise.fail_back()
        exercise.lose_the_east(owner)
        exercise.bring_the_east_back()
        exercise.fail_back()

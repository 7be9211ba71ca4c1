"""A cluster whose coordinators stop and start while its hosts keep running."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path

from lab.shared_pool import service_state
from lab.site import COORDINATOR, Site
from sunlab.lab import Lab

NET = 94


class NoResetSite(Site):
    """A cluster in which no host may be reset. `inits` records the init processes for comparison."""

    def begin(self) -> None:
        self.start()
        for node in self.nodes:
            self.until(f"{node} has the group online", partial(self.has_joined, node), 60)
        self.until("all voters vote", self.all_vote)
        self.inits = dict(self.lab.init_pids())

    def has_joined(self, node: str) -> bool:
        """Return whether the node has a lease and shows the group online.

        Until it has a lease, a coordinator shows the ledger of its previous run.
        """
        return bool(self.status(node).get("lease_s") and self.owner(node))

    def all_vote(self) -> bool:
        return all(one["votes"] for one in self.control(self.nodes[0]).quorum()["holders"].values())

    def has_ended(self, node: str) -> bool:
        return service_state(self.lab, node, COORDINATOR) == "disabled"


def boot_site(file: Path, nodes: tuple[str, ...]) -> Iterator[NoResetSite]:
    with Lab.up(file) as lab:
        for node in nodes:
            lab.wait_booted(node, 60)
        yield NoResetSite(lab, nodes)

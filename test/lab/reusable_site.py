"""A lab that several tests use in turn. It is restored between tests, and rebuilt after a failure (isolation.py).

A test sees only the events since its own start, so each test passes alone and in any order.
"""

import contextlib
import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import pytest

from lab.chaos_site import journal
from lab.chaos_watch import LOCAL
from lab.isolation import undo_faults
from lab.site import Site
from sundog.errors import SundogError
from sunlab.lab import Lab, LabError

#: The default timeout. A busy machine boots three nodes slowly.
PATIENCE_S = 180.0
CLUSTER = "/etc/sundog/cluster.yaml"


class QueriedSite(Site):
    """A site that is queried through the control socket.

    Polling with commands costs more CPU than the cluster itself.
    """

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, tuple(lab.spec.nodes))
        self.remember()

    def remember(self) -> None:
        """Make the present the starting point for `said` and `was_reset`."""
        self.began_at, self.inits = time.monotonic(), self.lab.init_pids()

    def answer(self, node: str, op: str, **words: str) -> dict[str, Any]:
        """Send a request to the node. Return the reply, or {} if the node does not answer."""
        try:
            return dict(self.control(node).ask(op=op, **words)[op])
        except (LabError, SundogError):
            return {}

    def quorum(self, node: str) -> dict[str, Any]:
        return self.answer(node, "quorum")

    def holder(self, node: str, name: str) -> dict[str, Any]:
        return dict(self.quorum(node).get("holders", {}).get(name, {}))

    def all_vote(self, ask: str) -> bool:
        """Return whether, according to `ask`, every voter votes and no change of voters is in progress."""
        quorum = self.quorum(ask)
        return (
            bool(quorum)
            and not quorum["changing"]
            and all(
                voter["votes"] and voter["life"] and voter["state"].partition(":")[0] in ("answers", "stands by")
                for voter in quorum["holders"].values()
            )
        )

    def links(self, ask: str) -> dict[str, str]:
        """Return the state of each heartbeat link, under the key "TO FROM LINK"."""
        return {
            f"{one['to']} {one['from']} {one['link']}": one["state"]
            for one in self.answer(ask, "links").get("links", ())
        }

    def explained(self, ask: str) -> str:
        """Return, as JSON text, the data from which `sundog explain` renders its output."""
        return json.dumps(self.answer(ask, "explain", group=self.group))

    def said(self, code: str, *nodes: str) -> list[str]:
        """Return the texts of the journal entries with this code, from `nodes` or by default from all nodes."""
        return [
            entry["text"]
            for node in nodes or self.nodes
            for entry in journal(self.lab, node)
            if entry["code"] == code and entry["at"] >= self.began_at
        ]

    def was_reset(self, node: str) -> bool:
        """Return whether the node is on and has booted again since `remember`."""
        return self.lab.init_pids().get(node) not in (None, self.inits[node])

    def has_address(self, node: str) -> bool:
        """Return whether the node's kernel has the group's address."""
        try:
            routes = Path(f"/proc/{self.lab.pid(node)}/net/fib_trie").read_text()
        except (LabError, OSError):
            return False
        return any(address.startswith("10.") and address.endswith(".0.100") for address in LOCAL.findall(routes))

    def request(self, ask: str, request: str, node: str = "") -> None:
        """Send the request of `sundog group REQUEST`, and repeat it until the leader accepts it."""

        def is_accepted() -> bool:
            try:
                self.control(ask).request(request, self.group, node)
            except (LabError, SundogError):
                return False
            return True

        self.until(f"the leader accepts '{request} {self.group} {node}'", is_accepted, PATIENCE_S)


class ReusableSite(QueriedSite):
    """A site that can be restored to its initial state between tests.

    `folder` holds the files of the lab. A test sets `spent` if the lab cannot be restored after it.
    """

    def __init__(self, lab: Lab, folder: Path) -> None:
        super().__init__(lab)
        self.folder = folder
        self.spent = False

    def prepare(self) -> None:
        """Hook that runs once, between the first boot and the start of the cluster."""

    def end(self) -> None:
        """Hook that runs once, before the lab is taken down."""

    def mend(self) -> None:
        """Restore the initial state: no faults, every node is a voting member, and the group is online on n1."""
        undo_faults(self.lab)
        self.start()
        self.until(
            "all nodes have a lease", lambda: all(self.status(one).get("lease_s") for one in self.nodes), PATIENCE_S
        )
        # Before all voters vote, the cluster cannot survive the loss of a node.
        self.until("all voters vote", lambda: self.all_vote("n1"), PATIENCE_S)
        self.home()
        if set(self.nodes) == set(self.lab.spec.nodes):  # while a node stays away, a long lease may last
            self.until_leases_are_short("n1")
        self.remember()

    def home(self) -> None:
        """Clear the group's failures, and bring it online on n1."""
        group = self.until("the group is known", lambda: self.status("n1").get("groups", {}).get(self.group))
        if group["failures"]:
            self.request("n1", "clear")
        if group["wanted"] == "offline" or self.until("the group is online", self.agreed_owner, PATIENCE_S) != "n1":
            self.until_fit("n1", "n1", PATIENCE_S)
            self.request("n1", "online", "n1")
            self.until("the group is online on n1", lambda: self.agreed_owner() == "n1", PATIENCE_S)

    def led_by_others(self) -> None:
        """Make sure that n1 is not the leader, because the leader cannot be asked to fence itself."""
        if self.status("n1").get("leader") == "n1":
            self.start_led_by_others("n1", PATIENCE_S)
            self.mend()

    def agreed_owner(self) -> str | None:
        """Return the owner on which all nodes agree and whose kernel has the address, or None.

        The ledger alone is not enough: it still names a host that rebooted before its absence was detected.
        """
        owner = next((node for node in self.nodes if self.has_address(node)), None)
        return owner if owner and all(self.owner(node) == owner for node in self.nodes) else None

    def configure(self, **sections: Any) -> None:
        """Replace these sections of the configuration, which must be written as JSON, and wait for the rollout."""
        before = json.loads(self.lab.path("n2", CLUSTER).read_text())
        if {**before, **sections} != before:
            text = json.dumps({**before, **sections})
            self.control("n2").apply(text, {})
            self.until(
                "every node that is on has the configuration",
                lambda: all(self.lab.path(node, CLUSTER).read_text() == text for node in self.lab.init_pids()),
                PATIENCE_S,
            )


SiteType = TypeVar("SiteType", bound=ReusableSite)


class LabCache:
    """Keeps one lab at a time, because even an idle lab uses CPU. The module fixture that owns it must `close` it."""

    def __init__(self, request: pytest.FixtureRequest) -> None:
        self.folders: pytest.TempPathFactory = request.getfixturevalue("tmp_path_factory")
        self.ends = contextlib.ExitStack()
        self.kept: Any = None
        self.made_for: object = None

    def site(self, lay_out: Callable[[Path], Path], kind: type[SiteType]) -> SiteType:
        """Return a restored site of class `kind`. `lay_out` writes the lab's files into a directory."""
        made_for = (lay_out, kind)
        if made_for != self.made_for or self.kept.spent:
            self.close()
            folder = self.folders.mktemp("lab")
            lab = self.ends.enter_context(Lab.up(lay_out(folder)))
            for node in lab.spec.nodes:
                lab.wait_booted(node, PATIENCE_S)
            self.kept = kind(lab, folder)
            self.kept.prepare()
            self.ends.callback(self.kept.end)
            self.made_for = made_for
        site: SiteType = self.kept
        site.mend()
        return site

    def close(self) -> None:
        self.made_for = None
        self.ends.close()

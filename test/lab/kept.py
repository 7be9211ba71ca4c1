"""A lab that serves one test after another: it is mended in between, and built anew after a failure (isolation.py).

What a test finds in it is what happened since that test began, so each passes alone and in any order.
"""

import contextlib
import json
import time
from pathlib import Path
from typing import Any, Callable, Optional, TypeVar

import pytest

from lab.chaos_site import journal
from lab.chaos_watch import LOCAL
from lab.isolation import undo_faults
from lab.site import Site
from sundog.errors import SundogError
from sunlab.lab import Lab, LabError

#: Seconds; a busy machine boots three nodes slowly.
PATIENCE_S = 180.0
CLUSTER = "/etc/sundog/cluster.yaml"


class Asked(Site):
    """A site that is asked without commands: one that is typed again and again costs more than the cluster itself."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, tuple(lab.spec.nodes))
        self.remember()

    def remember(self) -> None:
        """`said` and `was_reset` count from now."""
        self.began_at, self.inits = time.monotonic(), self.lab.init_pids()

    def answer(self, node: str, op: str, **words: str) -> dict[str, Any]:
        """Nothing while the node does not answer."""
        try:
            return dict(self.control(node).ask(op=op, **words)[op])
        except (LabError, SundogError):
            return {}

    def quorum(self, node: str) -> dict[str, Any]:
        return self.answer(node, "quorum")

    def holder(self, node: str, name: str) -> dict[str, Any]:
        return dict(self.quorum(node).get("holders", {}).get(name, {}))

    def all_vote(self, ask: str) -> bool:
        told = self.quorum(ask)
        return (
            bool(told)
            and not told["changing"]
            and all(
                one["votes"] and one["life"] and one["state"].partition(":")[0] in ("answers", "stands by")
                for one in told["holders"].values()
            )
        )

    def links(self, ask: str) -> dict[str, str]:
        """ "TO FROM LINK" -> state."""
        return {
            f"{one['to']} {one['from']} {one['link']}": one["state"]
            for one in self.answer(ask, "links").get("links", ())
        }

    def explained(self, ask: str) -> str:
        """All that `sundog explain` has to make its words of."""
        return json.dumps(self.answer(ask, "explain", group=self.group))

    def said(self, code: str, *nodes: str) -> list[str]:
        """What the journals of these nodes, or of all, have under a code."""
        return [
            entry["text"]
            for node in nodes or self.nodes
            for entry in journal(self.lab, node)
            if entry["code"] == code and entry["at"] >= self.began_at
        ]

    def was_reset(self, node: str) -> bool:
        """Is it on, in another boot?"""
        return self.lab.init_pids().get(node) not in (None, self.inits[node])

    def has_address(self, node: str) -> bool:
        """Has its kernel the group's address?"""
        try:
            routes = Path(f"/proc/{self.lab.pid(node)}/net/fib_trie").read_text()
        except (LabError, OSError):
            return False
        return any(address.startswith("10.") and address.endswith(".0.100") for address in LOCAL.findall(routes))

    def request(self, ask: str, request: str, node: str = "") -> None:
        """What `sundog group REQUEST` asks for, until the leader takes it."""

        def taken() -> bool:
            try:
                self.control(ask).request(request, self.group, node)
            except (LabError, SundogError):
                return False
            return True

        self.until(f"the leader takes '{request} {self.group} {node}'", taken, PATIENCE_S)


class Kept(Asked):
    """`folder` has the files of the lab. `spent`: set by a test after which the lab cannot be mended."""

    def __init__(self, lab: Lab, folder: Path) -> None:
        super().__init__(lab)
        self.folder = folder
        self.spent = False

    def prepare(self) -> None:
        """Once, between the first boot and the start of the cluster."""

    def end(self) -> None:
        """Once, before the lab is taken down."""

    def mend(self) -> None:
        """No fault is left, every host is on, in the cluster and votes, and the group is online on n1."""
        undo_faults(self.lab)
        self.start()
        self.until("all have a lease", lambda: all(self.status(one).get("lease_s") for one in self.nodes), PATIENCE_S)
        # Until then no node's death is survived.
        self.until("all vote", lambda: self.all_vote("n1"), PATIENCE_S)
        self.home()
        self.remember()

    def home(self) -> None:
        """The group to n1, and its failures forgotten."""
        group = self.until("the group is known", lambda: self.status("n1").get("groups", {}).get(self.group))
        if group["failures"]:
            self.request("n1", "clear")
        if group["wanted"] == "offline" or self.until("the group is online", self.agreed_owner, PATIENCE_S) != "n1":
            self.until_fit("n1", "n1", PATIENCE_S)
            self.request("n1", "online", "n1")
            self.until("the group is online on n1", lambda: self.agreed_owner() == "n1", PATIENCE_S)

    def led_by_others(self) -> None:
        """As mended, and n1 does not lead: who leads cannot be asked to switch itself off."""
        if self.status("n1").get("leader") == "n1":
            self.start_led_by_others("n1", PATIENCE_S)
            self.mend()

    def agreed_owner(self) -> Optional[str]:
        """By its kernel too: the ledger still names a host that has booted faster than it was missed."""
        owner = next((node for node in self.nodes if self.has_address(node)), None)
        return owner if owner and all(self.owner(node) == owner for node in self.nodes) else None

    def configure(self, **sections: Any) -> None:
        """These sections in place of those of a configuration that is written as JSON."""
        before = json.loads(self.lab.path("n2", CLUSTER).read_text())
        if {**before, **sections} != before:
            text = json.dumps({**before, **sections})
            self.control("n2").apply(text, {})
            self.until(
                "every node that is on has the configuration",
                lambda: all(self.lab.path(node, CLUSTER).read_text() == text for node in self.lab.init_pids()),
                PATIENCE_S,
            )


Kind = TypeVar("Kind", bound=Kept)


class Keeper:
    """Keeps one lab at a time, since an idle one has its cost. For a fixture of a module, which is to `close` it."""

    def __init__(self, request: pytest.FixtureRequest) -> None:
        self.folders: pytest.TempPathFactory = request.getfixturevalue("tmp_path_factory")
        self.ends = contextlib.ExitStack()
        self.kept: Any = None
        self.made_for: object = None

    def site(self, lay_out: Callable[[Path], Path], kind: type[Kind]) -> Kind:
        """A mended site in the lab of the file that `lay_out` writes into a folder."""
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
        site: Kind = self.kept
        site.mend()
        return site

    def close(self) -> None:
        self.made_for = None
        self.ends.close()

"""Three hosts whose switches drop IP fragments, and a ledger that does not fit in one packet."""

import random
import string
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.reusable_site import QueriedSite
from lab.site import Site, layout
from sunlab import network
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2", "n3")
GROUPS = 60  # groups of an absent node, with names that do not compress
AWAY = "nodes:\n  away: {votes: 0, addresses: [10.94.0.9]}\n"


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    plan = layout(tmp_path, "frag", 94, NODES)
    chance = random.Random(1)
    names = ["g" + "".join(chance.choices(string.ascii_letters + string.digits, k=31)) for _ in range(GROUPS)]
    file = tmp_path / "cluster.yaml"
    file.write_text(
        file.read_text().replace("nodes:\n", AWAY, 1)
        + "".join(
            f"  {name}: {{nodes: [away], resources: {{data: {{type: zpool, pool: {name}}}}}}}\n" for name in names
        )
    )
    with Lab.up(plan) as lab:
        network.run(
            [
                "ip",
                "netns",
                "exec",
                lab.places.netns,
                "nft",
                "add",
                "rule",
                *network.TABLE.split(),
                "cuts",
                "ip frag-off & 0x3fff != 0 drop",
            ]
        )
        for node in NODES:
            lab.wait_booted(node, 60)
        yield QueriedSite(lab)


def test_large_ledger_is_replicated_although_fragments_are_dropped(site: Site) -> None:
    site.start()
    site.until("the group is online on n1", lambda: site.owner("n2") == "n1")
    site.take_over("n1", by="n2")

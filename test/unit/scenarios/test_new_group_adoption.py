"""A new group starts on the node that already has its pool, whatever its order of nodes and the speed of the nodes."""

import pytest

from sundog.core.group import readiness
from sundog.kinds import Activity
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
IMPORTED = Activity("pool shop is imported", "zpool export shop", adoptable=True, writes=True)
ADOPTABLE = readiness.Finding(readiness.ADOPTABLE, "shop", readiness.NOTICE, IMPORTED.what, IMPORTED.remedy)


class Shop:
    """A cluster in which a follower has imported a pool by hand."""

    def __init__(self, folder):
        self.site = VirtualSite(folder, NODES).boot()
        self.file = folder / "new.yaml"
        self.leader = self.site.status("n1")["leader"]
        self.holder = "n2" if self.leader != "n2" else "n1"
        self.is_imported = True
        self.site[self.holder].smf.check_activity = lambda questions: {
            position: IMPORTED if self.is_imported and one.name == "shop" else None
            for position, (one, _) in enumerate(questions)
        }
        self.site[self.holder].smf.check_readiness = lambda cluster, node, checks, reads_disks=True: {
            one.group.name: [ADOPTABLE] for one in checks if self.is_imported and "activity" in one.hooks
        }

    def run(self, command, settings):
        settings = settings.format(leader=self.leader, holder=self.holder)
        group = f"  web: {{{settings}, resources: {{shop: {{type: zpool, pool: shop}}}}}}\n"
        self.file.write_text(self.site.configuration("n1").replace("\ngroups:\n", f"\ngroups:\n{group}"))
        self.site.run(self.leader, f"sundog {command} {self.file}")

    def list_starters(self):
        self.site.group = "web"
        self.site.until("the group is online", lambda: self.site.owner("n1"), 120)
        return [node for node in NODES if self.site.method_runs(node, "shop")]


@pytest.mark.parametrize(
    "nodes, slow, delay_s",
    [
        ("[{leader}, {holder}]", "holder", 0),
        ("any", "holder", 0),
        ("[{holder}, {leader}]", "holder", 60),
        ("[{holder}, {leader}]", "leader", 2),
    ],
)
@scenario
def test_the_group_starts_only_where_its_pool_is_and_raises_no_alarm(tmp_path, nodes, slow, delay_s):
    shop = Shop(tmp_path)
    shop.site[getattr(shop, slow)].smf.definition_s = delay_s
    shop.run("apply --yes", f"nodes: {nodes}")
    assert shop.list_starters() == [shop.holder]
    assert shop.site.said("STRAY-ACTIVE") == []
    shop.site.until("no stray is left", lambda: not shop.site.status("n1")["groups"]["web"].get("strays"), 3)


@scenario
def test_a_pool_that_is_exported_after_a_preview_does_not_attract_the_group(tmp_path):
    shop = Shop(tmp_path)
    shop.run("diff", "nodes: [{leader}, {holder}]")
    shop.is_imported = False
    shop.run("apply --yes", "nodes: [{leader}, {holder}]")
    assert shop.list_starters() == [shop.leader]


@scenario
def test_the_pool_of_a_group_that_does_not_start_is_an_ordinary_stray(tmp_path):
    shop = Shop(tmp_path)
    shop.run("apply --yes", "nodes: [{leader}, {holder}], start: manual")
    threads.sleep(10)
    assert len(shop.site.said("STRAY-ACTIVE")) == 1
    shop.is_imported = False
    shop.site.sh("n1", "sundog group online web")
    assert shop.list_starters() == [shop.leader]

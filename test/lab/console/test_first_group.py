"""From an empty cluster in the lab to a zone group that survives a power cut, without a shell."""

import os

import pytest
from playwright.sync_api import expect

from lab.console.shop_site import control_sockets, wait_for_owner
from lab.console.window import open_window
from lab.site import Site
from sunlab.demo import shop
from sunlab.lab import Lab
from unit.console.console_server import serve
from unit.console.reply_validation import type_errors

pytestmark = pytest.mark.lab
MAX_INPUTS = 15
ADDRESS = shop.ADDRESSES["web"]
#: Counts what the browser receives: each click, and each field into which something is typed.
COUNT_INPUTS = """() => {
    window.inputs = new Set();
    addEventListener("pointerdown", (event) => inputs.add(event), true);
    addEventListener("input", ({target}) => target.type === "radio" || inputs.add(target), true);
}"""
FETCH_PAGE = f"import urllib.request; urllib.request.urlopen('http://{ADDRESS}/', timeout=2)"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """The cluster has no group. Zone web1 was set up by hand on n2, and runs there."""
    folder = tmp_path_factory.mktemp("empty")
    description = shop.copy_files(folder)
    description.write_text(description.read_text().replace("lab: demo", f"lab: fg{os.getpid()}"))
    configuration = folder / "cluster.yaml"
    configuration.write_text(configuration.read_text().partition("groups:")[0].replace("timeout: 1s", "timeout: 5s"))
    with Lab.up(description) as lab:
        for node in shop.NODES:
            lab.wait_booted(node, 120)
        root = "/shopweb/web1/root"
        for command in (
            "zpool create shopweb mirror /dev/dsk/c0t1d0s0 /dev/dsk/c0t2d0s0",
            "zonecfg -z web1 -f /etc/sundog/zones/web1.cfg",
            "zoneadm -z web1 install",
            f"mkdir -p {root}/opt/shop {root}/var/svc/manifest/site",
            f"cp /opt/shop/store.py {root}/opt/shop/store.py",
            f"cp /opt/shop/shop.xml {root}/var/svc/manifest/site/shop.xml",
            "zpool export shopweb",  # writes everything to the disks, so that the power cut loses none of it
            "zpool import shopweb",
            "zoneadm -z web1 boot",
        ):
            lab.exec("n2", command.split())
        for node in shop.NODES:
            lab.exec(node, ["rm", "/etc/sundog/zones/web1.cfg"])
        shop.start_cluster(lab)

        def are_all_up():
            return [node["state"] for node in shop.status(lab, "n1").get("nodes", {}).values()] == ["up"] * 3

        shop.wait_for("all nodes are up", are_all_up, 120, 1)
        yield lab


@pytest.fixture(scope="module")
def console(lab, tmp_path_factory):
    with serve({"shop": control_sockets(lab)}, tmp_path_factory.mktemp("console")) as served:
        yield served


def test_a_zone_group_that_survives_a_power_cut_takes_few_inputs(lab, console, browser):
    with open_window(browser, console) as window:
        main = window.main

        def proceed(label):
            window.settle()
            window.button("Next").click()
            expect(main.locator("[aria-current=step]")).to_contain_text(label)

        window.page.evaluate(COUNT_INPUTS)
        window.page.get_by_role("navigation", name="Clusters").get_by_role("link", name="shop").click()
        main.get_by_role("link", name="Add group").click()
        main.get_by_role("button", name="A zone").click()
        main.get_by_role("radio", name="web1", exact=True).click()
        pool = main.get_by_role("radio", name="shopweb", exact=True)
        expect(pool).to_be_checked()
        expect(pool).to_have_accessible_description("Seen by n1, n2, n3 Imported on n2")
        proceed("Network")
        window.field("Floating IP address").fill(ADDRESS)
        proceed("Health check")
        main.get_by_role("radio", name="Fetch a web page").click()
        proceed("Name and nodes")
        proceed("Review")
        window.button("Check and apply").click()
        expect(window.dialog).to_contain_text("the group adopts it")
        expect(window.dialog).not_to_contain_text("zpool export")
        window.confirm("Apply")
        expect(main).to_contain_text("Group web1 was added")
        assert 0 < window.page.evaluate("inputs.size") <= MAX_INPUTS

        def expect_service():
            fetch = ["python3", "-c", FETCH_PAGE]
            shop.wait_for("the zone serves", lambda: lab.exec("client", fetch, check=False).returncode == 0, 120, 1)

        assert wait_for_owner(lab, "web1") == "n2"
        expect_service()
        lab.kill("n2")
        survivors = Site(lab, ("n1", "n3"), "web1")
        survivors.until("web1 has failed over", lambda: survivors.owner("n1") in survivors.nodes, 120)
        expect_service()
        expect(main.get_by_role("status").last).to_contain_text(f"online {survivors.owner('n1')}")

    inventory = console.browser().ask("inventory").json
    assert list(type_errors("inventory", inventory)) == []
    assert {node: reason["code"] for node, reason in inventory["missing"].items()} == {"n2": "unreachable"}

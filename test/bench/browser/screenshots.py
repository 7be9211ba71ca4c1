"""Takes a screenshot of every page of the console, in both languages and themes, on a desktop and on a phone.

The pages show a lab cluster after a power cut, so this needs root. As in the browser tests, a script error fails it.
"""

import argparse
import copy
import itertools
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from playwright.sync_api import expect

from lab.console import shop_site
from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE, Window, chromium, open_window
from sundog.health.problem import Problem
from unit.console.console_server import serve

IMAGES = Path(__file__).parents[3] / "docs/images"
SIZES = {"desktop": DESKTOP, "phone": PHONE}
#: A variant is named LANGUAGE-THEME-SIZE.
VARIANTS = ["-".join(parts) for parts in itertools.product(("en", "ja"), ("light", "dark"), SIZES)]
#: The pages that no tab leads to.
OTHER_PAGES = {
    "clusters": "",
    "group": "cluster/shop/groups/web",
    "drain": "cluster/shop/hosts/n2",
    "add-group": "cluster/shop/add-group",
    "new-builder": "builder",
    "new-cluster": "builder/new-cluster",
    "tokens": "tokens",
    "connections": "connections",
}
#: Plots and previews are drawn a moment after their replies.
DRAWING_MS = 300


def save(window, path, full_page=False):
    window.settle()
    window.page.wait_for_timeout(DRAWING_MS)
    window.page.screenshot(path=path, full_page=full_page, caret="hide")


def select_variant(window, variant):
    language, theme, size = variant.split("-")
    window.page.set_viewport_size(SIZES[size])
    window.prefer(language)
    window.prefer(theme)
    window.page.evaluate("document.activeElement.blur()")


def prepare_history(window, client, lab):
    """Give the cluster two switchovers and a failover, and the console some tokens."""
    window.go("cluster/shop/overview")
    for host in ("n3", "n1"):
        assert client.ask("request", request="move", group="web", node=host).json["ok"]
        expect(window.chip(host, "web")).to_contain_text("online")
    for name, access, days in (("prometheus", "metrics", 365), ("deploy", "manage", 30), ("audit", "read", 1)):
        client.post("/api/v1/tokens", {"name": name, "access": access, "lifetime_s": days * 86400})
    lab.kill("n1")
    expect(window.chip("n2", "web")).to_contain_text("online")


def list_pages(window, client):
    """Return the address of each page by name. The tabs are read from the page, so that a new view is included."""
    window.go("cluster/shop/overview")
    tabs = window.page.locator("nav.tabs a").evaluate_all("(links) => links.map((link) => link.hash.slice(2))")
    pages = {**{place.rpartition("/")[2]: place for place in tabs}, **OTHER_PAGES}
    pages["what-if"] += "?fail=n2"
    pages["incident"] = f"cluster/shop/incidents/{client.ask('incidents').json['incidents'][-1]['id']}"
    return pages


def open_move_dialog(window):
    window.go("cluster/shop/groups/web")
    window.main.locator(".actions > button").first.click()
    expect(window.dialog).to_be_visible()


def take_variant(window, stranger, pages, folder, variant):
    select_variant(window, variant)
    for name, place in pages.items():
        window.go(place)
        save(window, folder / f"{name}.{variant}.png", full_page=True)
    open_move_dialog(window)
    save(window, folder / f"move.{variant}.png")
    window.page.keyboard.press("Escape")
    window.page.locator(".user-menu [aria-haspopup]").click()
    save(window, folder / f"user-menu.{variant}.png")
    window.page.keyboard.press("Escape")
    select_variant(stranger, variant)
    save(stranger, folder / f"login.{variant}.png")


def take_manual_images(window, pages):
    def take(name, place, height=DESKTOP["height"]):
        window.page.set_viewport_size({**DESKTOP, "height": height})
        if place is not None:
            window.go(place)
        save(window, IMAGES / f"{name}.png")

    select_variant(window, "en-light-desktop")
    take("overview", pages["overview"])
    take("incident", pages["incident"])
    take("what-if", pages["what-if"], 640)
    take("tokens", pages["tokens"], 480)
    take("builder", pages["configuration"], 1000)
    open_move_dialog(window)
    take("move", None, 700)
    window.page.keyboard.press("Escape")
    select_variant(window, "ja-dark-desktop")
    take("monitors", f"{pages['monitors']}?hours=1", 760)


def take_list_of_clusters(stack, browser, scratch):
    """Take the manual's picture of several clusters. Their coordinators are fakes."""
    sizes = {"billing": (2, 6), "files": (3, 4), "mail": (2, 3), "orders": (8, 40), "web": (4, 24)}
    servers = {}
    for name, (nodes, groups) in sizes.items():
        status = healthy_status(name, [f"n{n + 1}" for n in range(nodes)], [f"app{n}" for n in range(groups)])
        servers[name] = stack.enter_context(fake_coordinator_at(scratch / name, status))
    status = copy.deepcopy(servers["orders"].status)
    status["nodes"]["n3"]["state"] = "down"
    down = Problem("node-down", "n3", "n3", "n3 is down or not in the cluster", "boot n3")
    servers["orders"].show({**status, "health": "degraded", "problems": [down.as_json(time.time(), 0)]})
    servers["mail"].show(None)
    console = stack.enter_context(serve({name: [one.server_address] for name, one in servers.items()}, scratch))
    window = stack.enter_context(open_window(browser, console))
    expect(window.main.locator("article")).to_have_count(len(sizes))
    save(window, IMAGES / "clusters.png")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="Example: PYTHONPATH=lib:test python %(prog)s /tmp/pages --manual"
    )
    parser.add_argument("folder", type=Path, help="the folder for the files PAGE.VARIANT.png")
    parser.add_argument("--variant", action="append", choices=VARIANTS, help="take only this variant; may be repeated")
    parser.add_argument("--manual", action="store_true", help="also replace the screenshots in docs/images")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        browser = stack.enter_context(chromium())
        lab = stack.enter_context(shop_site.running_shop(scratch))
        console = stack.enter_context(serve({"shop": shop_site.control_sockets(lab)}, scratch))
        window = stack.enter_context(open_window(browser, console))
        stranger = Window(stack.enter_context(browser.new_page()))
        stranger.page.goto(console.url)
        client = console.browser()
        prepare_history(window, client, lab)
        pages = list_pages(window, client)
        for variant in options.variant or VARIANTS:
            take_variant(window, stranger, pages, options.folder, variant)
        if options.manual:
            take_manual_images(window, pages)
            take_list_of_clusters(stack, browser, scratch)


if __name__ == "__main__":
    main()

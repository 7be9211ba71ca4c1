"""Measures the console in Chromium. usage: PYTHONPATH=lib:test python test/bench/browser/pages.py scale|cut

scale: first view and updates with 5 clusters of 32 hosts and 500 groups each; the coordinators are fakes.
cut:   the delay from the journal to the topology view after a power cut, in a lab; as root.
"""

import copy
import os
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from playwright.sync_api import expect

from lab.console import shop_site
from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import chromium, open_window
from sundog.health.problem import Problem
from sundog.incident.correlate import parse_timestamp
from unit.console.console_server import serve

#: `shown(selector)` resolves to the wall-clock time, in seconds, after the first frame that has such an element.
SHOWN = """window.shown = (selector) => new Promise((resolve) => {
    const look = () => document.querySelector(selector) ? setTimeout(() => resolve(Date.now() / 1000))
                                                        : requestAnimationFrame(look);
    requestAnimationFrame(look); });
window.first = shown(".cluster:nth-of-type(5), [data-group]");"""
ROUNDS = 7


def report(what, rounds):
    """Print wall and CPU time. The CPU time of Chromium, console and fakes together depends less on other load."""
    wall, processor = ([1000 * one for one in column] for column in zip(*rounds))
    print(
        f"{what}: median {statistics.median(wall):.0f} ms, worst {max(wall):.0f} ms; processor time "
        f"{statistics.median(processor):.0f} ms; load {os.getloadavg()[0]:.1f}",
        flush=True,
    )


def scale(stack, folder):
    hosts = [f"n{n}" for n in range(1, 33)]
    groups = [f"app{n:03}" for n in range(500)]
    servers = {
        name: stack.enter_context(fake_coordinator_at(folder / name, healthy_status(name, hosts, groups)))
        for name in ("billing", "files", "mail", "orders", "web")
    }
    console = stack.enter_context(serve({name: [one.server_address] for name, one in servers.items()}, folder))
    window = stack.enter_context(open_window(stack.enter_context(chromium()), console))
    page = window.page
    orders = servers["orders"]
    page.add_init_script(SHOWN)
    tab = page.context.new_cdp_session(page)
    system = page.context.browser.new_browser_cdp_session()

    def processor_s():
        processes = system.send("SystemInfo.getProcessInfo")["processInfo"]
        return time.process_time() + sum(one["cpuTime"] for one in processes)

    def load():
        tab.send("Network.clearBrowserCache")
        page.wait_for_timeout(1000)
        before = processor_s()
        page.reload()
        return page.evaluate("async () => await first - performance.timeOrigin / 1000"), processor_s() - before

    def lose(host):
        status = copy.deepcopy(orders.status)
        status["nodes"][host]["state"] = "down"
        down = Problem("node-down", host, host, f"{host} is down or not in the cluster", f"boot {host}")
        status.update(health="degraded", problems=[*status["problems"], down.as_json(time.time(), 0)])
        for index, group in enumerate(one for one in status["groups"].values() if one["owner"] == host):
            group["owner"] = hosts[-1 - index]
        page.wait_for_timeout(1000)
        page.evaluate(f"() => {{ window.next = shown('[data-host={host}].bad'); }}")
        before = processor_s()
        began = time.time()
        orders.show(status)
        return page.evaluate("next") - began, processor_s() - before

    report("first view, all clusters", [load() for _ in range(ROUNDS)])
    window.go("cluster/orders/overview")
    report("first view, one cluster's picture", [load() for _ in range(ROUNDS)])
    report("a host fails and its groups move", [lose(host) for host in hosts[2 : 2 + ROUNDS]])


def cut(stack, folder):
    browser = stack.enter_context(chromium())
    lab = stack.enter_context(shop_site.running_shop(folder))
    console = stack.enter_context(serve({"shop": shop_site.control_sockets(lab)}, folder))
    window = stack.enter_context(open_window(browser, console))
    client = console.browser()
    page = window.page
    window.go("cluster/shop/overview")
    for host in ("n3", "n1"):
        assert client.ask("request", request="move", group="web", node=host).json["ok"]
        expect(window.chip(host, "web")).to_contain_text("online")
    page.evaluate(
        SHOWN
        + """window.moments = Promise.all([shown("[data-host=n1].bad"),
        shown("[data-host=n2] [data-group=web]"), shown("[data-host=n2] [data-group=web].good")]); null"""
    )
    cut_at = time.time()
    lab.kill("n1")
    expect(window.chip("n2", "web")).to_contain_text("online")
    for code, shown_at in zip(("NODE-DOWN", "TAKEOVER", "GROUP-ONLINE"), page.evaluate("moments")):
        known_at = min(
            at
            for one in client.ask("journal", codes=code).json["entries"]
            if (at := parse_timestamp(one["time"])) > cut_at
        )
        print(
            f"{code}: in the journal {known_at - cut_at:.2f} s after the cut, in the picture "
            f"{shown_at - known_at:.2f} s later; load {os.getloadavg()[0]:.1f}"
        )


if __name__ == "__main__":
    if sys.argv[1:] not in (["scale"], ["cut"]):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch, ExitStack() as held:
        {"scale": scale, "cut": cut}[sys.argv[1]](held, Path(scratch))

"""The console on a lab cluster: the error of a failed start, a drain, and a failover while it happens.

The console is connected to n2, on which the group cannot start. The tests run in order.
"""

import json
import re

import pytest
from playwright.sync_api import expect

from lab.site import Site, layout
from sunlab.lab import Lab
from unit.console.console_server import serve
from unit.console.reply_validation import type_errors

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("console-failures")]

NODES = ("n1", "n2", "n3")
WITHIN_S = 120
ERROR = "FATAL: cannot open /data/orders.db: Permission denied"
SCRIPT = f"""if [ -e /tmp/broken ]; then
    echo "connecting with password=hunter22"
    echo "{ERROR}" >&2
    exit 1
fi
echo "an earlier start"
/usr/bin/sleep 100000 &
"""
#: Collects every headline of the failover banners, however briefly it is shown.
RECORD_HEADLINES = """() => {
    window.headlines = new Set();
    const record = () => document.querySelectorAll(".failover strong").forEach((one) => headlines.add(one.textContent));
    new MutationObserver(record).observe(document.body, {subtree: true, childList: true, characterData: true});
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    file = layout(
        tmp_path_factory.mktemp("failures"),
        "why",
        231,
        NODES,
        server="exec, start: /bin/sh /opt/start.sh --licence K3Y-4711, needs: [ip]",
        files={"/opt/start.sh": SCRIPT},
        timeout_s=10,
    )
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        site.start()
        site.until("the group is online", lambda: site.owner("n2"), WITHIN_S)
        site.sh("n2", "touch /tmp/broken")
        site.until_fit("n2", "n2", WITHIN_S)
        site.sh("n2", "sundog group move tcp --node n2", check=False)
        site.until("the group has left n2", lambda: site.owner("n2") in ("n1", "n3"), WITHIN_S)
        yield site


@pytest.fixture(scope="module")
def console(site, tmp_path_factory):
    socket = f"/proc/{site.lab.pid('n2')}/root/run/sundog/control"
    with serve({"site": [socket]}, tmp_path_factory.mktemp("console")) as served:
        yield served


def test_two_clicks_lead_from_a_failed_start_to_its_error(window):
    window.main.get_by_role("link", name="site", exact=True).click()
    window.page.locator("[data-group=tcp]").click()
    log = window.main.locator(".method-log")
    expect(log).to_contain_text(re.compile(f"server failed to start on n2.*{re.escape(ERROR)}", re.DOTALL))
    expect(window.row("ip").first).to_contain_text("floating-ipaddress 10.231.0.100/24")
    window.settle()
    assert not re.search("hunter22|K3Y-4711|an earlier start", window.main.inner_text())
    assert window.findings() == []
    window.main.get_by_role("link", name="History").click()
    expect(window.main.locator(".events")).to_contain_text("GROUP-ONLINE")
    assert not re.search("hunter22|K3Y-4711|an earlier start", window.main.inner_text())


def test_explain_shows_the_lines_of_one_run_from_another_node(site, console):
    assert site.sh("n3", "sundog explain tcp").count(f"  | {ERROR}\n") == 1
    (log,) = json.loads(site.sh("n1", "sundog explain tcp --json"))["method_logs"]
    assert (log["node"], log["resource"], log["method"]) == ("n2", "server", "start")
    assert log["lines"][:2] == ["connecting with password=(removed)", ERROR]
    browser = console.browser()
    for op, fields in {
        "method-logs": {"group": "tcp"},
        "drain-status": {"node": "n1"},
        "silent-nodes": {},
        "node-addresses": {},
        "node-usage": {},
    }.items():
        assert not type_errors(op, browser.ask(op, "site", **fields).json)


def test_a_drain_ends_with_safe_to_switch_off(window, site):
    owner = site.owner("n2")
    window.go("cluster/site/hosts")
    window.button("Drain", window.row(owner).first).click()
    window.dialog.get_by_label("Reason").fill("patch day")
    expect(window.dialog.get_by_role("rowheader")).to_have_text("tcp")
    window.confirm("Drain")
    expect(window.main.locator(".verdict strong")).to_have_text(f"{owner} is safe to switch off")
    assert site.owner("n2") not in (None, owner)
    window.page.evaluate("sessionStorage.clear()")
    window.page.reload()
    expect(window.row("tcp")).to_contain_text("moved")
    window.button("Resume").click()
    window.confirm("Resume")
    expect(window.main.locator(".verdict strong")).to_have_text(f"Do not switch {owner} off yet")


def test_a_failover_has_a_countdown_and_a_loss_of_quorum_has_none(window, site):
    owner = site.owner("n2")
    (standby,) = {"n1", "n3"} - {owner}
    window.go("cluster/site/overview")
    window.page.evaluate(RECORD_HEADLINES)
    site.lab.kill(owner)
    expect(window.chip(standby, "tcp")).to_contain_text("online")
    expect(window.main.locator(".failover")).to_have_count(0)
    headlines = window.page.evaluate("[...headlines]")
    assert any(re.fullmatch(rf"{owner} silent for \d+ s, failover in \d+ s", text) for text in headlines), headlines

    assert "do not switch n2 off: quorum needs n2: 1 of 3 votes" in site.sh("n2", "sundog node drain n2 --reason x")

    window.page.evaluate("headlines.clear()")
    site.lab.kill(standby)
    expect(window.main).to_contain_text("No failover without quorum: tcp")
    assert not any("failover in" in text for text in window.page.evaluate("[...headlines]"))

"""A Pacemaker cluster and a Linux server beside a Sundog cluster: an action works, or is greyed out with its reason."""

import re
from contextlib import ExitStack

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE
from sundog.incident.model import GroupOutcome, Incident
from sundog.incident.render import as_json
from unit.console.console_server import serve
from unit.console.pacemaker_site import cleanup_by_controller, legacy_cluster, pacemaker_down, without_quorum

VIEWS = ("overview", "groups", "groups/web", "groups/db", "hosts", "hosts/n1", "events", "operations")
VIEWS += ("incidents", "availability")
GREYED_VIEWS = ("monitors", "what-if", "configuration", "add-group")
SUNDOG_NOTIONS = re.compile(r"lease|ledger|leader|Votes|Heartbeat|Fence devices|SMF|svcs|replica")
LINUX_STATUS = {**healthy_status("web1", ["web1"], ["shop"]), "mode": "single", "platform": "linux"}
TIME = "2026-01-05T12:00:00.000Z"
LOG = {
    "node": "web1",
    "resource": "data",
    "method": "output",
    "logged": "",
    "result": "",
    "file": "log",
    "lines": ["<b>no disk</b>"],
}
OUTCOME = GroupOutcome("shop", "serves", "web1", "web1", TIME, 4.0, "", "", "its own cause", output=(LOG,))
LOSS = OUTCOME._replace(lost_writes=({"node": "web1", "max_s": 40},))
VERSION = LINUX_STATUS["config_version"]
FAILURE_ANSWERS = {
    "incidents": {
        "incidents": [as_json(Incident("7", TIME, TIME, TIME, False, "", (LOSS,), (), "", False, False, ()))]
    },
    "timeline": {"moves": []},
    "diff": {"diff": {"version": VERSION, "text": "", "groups": [], "hosts": {}, "lines": []}},
    "apply": {
        "version": VERSION,
        "failed": {"shop": "failed"},
        "rolled_back": {"failed": {}},
        "output": {"shop": [LOG]},
    },
}
OPEN_APPLY_DIALOG = """async (version) => {
  const { change } = await import(new URL("actions/configuration.js", document.querySelector("[type=module]").src));
  const action = { title: "Change", confirm: "Apply", warnings: [], command: () => ["apply"] };
  change({ name: "web1" }, "apply", { source: "cluster: web1" }, version, action);
}"""


@pytest.fixture(scope="module")
def agent():
    with legacy_cluster() as running:
        yield running


@pytest.fixture(scope="module")
def console(agent, tmp_path_factory):
    folder = tmp_path_factory.mktemp("kinds")
    with ExitStack() as stack:
        stack.enter_context(fake_coordinator_at(folder / "db", healthy_status("db", ["s1", "s2"], ["orders"])))
        server = stack.enter_context(fake_coordinator_at(folder / "web1", LINUX_STATUS))
        unit = {"resources": {"data": "online"}, "ill": {}, "explanation": "Active: active (running)"}
        server.answers["instances"] = {"instances": {"web1": unit}, "missing": {}}
        server.answers.update(FAILURE_ANSWERS)
        clusters = {"db": [folder / "db"], "web1": [folder / "web1"], "legacy": [agent.control.path]}
        yield stack.enter_context(serve(clusters, folder))


def card(window, name):
    return window.main.locator("article.cluster").filter(has=window.page.get_by_role("link", name=name, exact=True))


def settle(agent):
    """Let the cluster carry out its transition, and the agent see it."""
    agent.cluster.settle()
    agent.status()


def check_greyed_out(window, control, reason):
    """The control takes the focus, has the reason as its description, and shows it when Enter is pressed."""
    expect(control).to_be_disabled()
    expect(control).to_have_accessible_description(re.compile(reason))
    control.focus()
    expect(control).to_be_focused()
    assert window.findings() == []
    window.page.keyboard.press("Enter")
    expect(window.dialog).to_contain_text(re.compile(reason))
    expect(window.dialog.get_by_role("button")).to_have_text(["Close"])
    window.confirm("Close")


def open_menu_item(window, name, within=None):
    (within or window.main).locator(".actions [aria-haspopup]").first.click()
    return window.page.get_by_role("menuitem", name=name, exact=True)


def test_the_first_page_says_what_each_one_is(window):
    expect(card(window, "db")).to_contain_text("Sundog cluster")
    expect(card(window, "web1")).to_contain_text("Linux server")
    expect(card(window, "legacy")).to_contain_text(re.compile(r"healthyPacemaker [0-9.]+ cluster"))
    assert window.findings() == []


def test_every_view_works_or_gives_its_reason(window):
    for view in VIEWS:
        window.go(f"cluster/legacy/{view}")
        expect(window.main.get_by_role("alert")).to_have_count(0)
        assert not SUNDOG_NOTIONS.search(window.main.inner_text()), view
    assert window.findings() == []
    for view in GREYED_VIEWS:
        window.go(f"cluster/legacy/{view}")
        expect(window.main.locator(".card")).to_have_text(re.compile("Not available.+"))
    tab = window.main.get_by_role("link", name="Configuration")
    expect(tab).to_have_accessible_description(re.compile("Not available: Pacemaker"))
    assert window.findings() == []


def test_an_incident_and_a_failed_change_show_the_output_as_text(window):
    window.go("cluster/web1/incidents/7")
    for text in ("its own cause", "up to 40 s of writes", "last output of data on web1", "<b>no disk</b>"):
        expect(window.main).to_contain_text(text)
    assert window.findings() == []
    window.page.evaluate(OPEN_APPLY_DIALOG, VERSION)
    window.button("Apply", window.dialog).click()
    expect(window.dialog).to_contain_text("<b>no disk</b>")


def test_a_clone_is_on_all_its_nodes_and_cannot_move(window):
    window.go("cluster/legacy/overview")
    expect(window.chip("n1", "db")).to_contain_text("unpromoted")
    expect(window.chip("n2", "db")).to_contain_text(re.compile(r"(?<!un)promoted"))
    window.go("cluster/legacy/groups/db")
    expect(window.main).to_contain_text("n2 (promoted)")
    check_greyed_out(window, window.button("Move"), "db is a")
    window.go("cluster/legacy/groups/web")
    check_greyed_out(window, open_menu_item(window, "Restart"), "Pacemaker")


def test_a_group_is_moved_stopped_started_suspended_and_cleared(window, agent):
    def shows(label, text):
        expect(window.main.locator(".facts > div", has_text=re.compile(f"^{label}")).locator("dd")).to_have_text(text)

    window.go("cluster/legacy/groups/web")
    window.button("Move").click()
    expect(window.dialog).to_contain_text("gives no forecast")
    expect(window.dialog.get_by_role("checkbox")).to_be_disabled()
    assert window.findings() == []
    window.confirm("Move")
    settle(agent)
    shows("Node", "n2")
    window.choose("Take offline")
    window.confirm("Take offline")
    settle(agent)
    shows("State", "offline")
    window.button("Bring online").click()
    window.dialog.get_by_role("combobox").select_option("n1")
    window.confirm("Bring online")
    settle(agent)
    shows("Node", "n1")
    window.choose("Suspend")
    expect(window.field("Still fail over if a node fails")).to_be_disabled()
    window.field("Reason").fill("upgrade")
    window.confirm("Suspend")
    expect(window.main.locator(".banner.held")).to_contain_text("upgrade")
    window.button("Resume").first.click()
    window.confirm("Resume")
    expect(window.main.locator(".banner.held")).to_have_count(0)
    agent.cluster.settle("--op-inject=app_monitor_10000@n1=7")
    agent.status()
    expect(window.main).to_contain_text("Why it failed")
    window.choose("Clear failures")
    with cleanup_by_controller(agent):
        window.confirm("Clear failures")
    settle(agent)
    expect(window.main).not_to_contain_text("Why it failed")
    window.go("cluster/legacy/events")
    expect(window.main.get_by_role("row").filter(has_text="root").filter(has_text="move").first).to_be_visible()


def test_a_node_is_drained_and_a_suspended_node_is_not_called_drained(window, agent):
    agent.cluster.call("crm_attribute", "--node=n1", "--name=maintenance", "--update=true")
    agent.status()
    window.go("cluster/legacy/hosts")
    expect(window.row("n1")).to_contain_text("suspended")
    expect(window.main).not_to_contain_text(re.compile("drained|draining"))
    window.button("Resume").click()
    window.confirm("Resume")
    window.button("Drain", window.row("n1")).click()
    expect(window.dialog).to_contain_text("Groups on n1: web, db")
    window.field("Reason").fill("memory")
    window.confirm("Drain")
    expect(window.main).to_contain_text("Do not switch n1 off yet")
    settle(agent)
    expect(window.main).to_contain_text("2 of 2 groups have left")
    window.button("Resume").click()
    window.confirm("Resume")
    settle(agent)


@pytest.mark.parametrize("trouble, cause", [(pacemaker_down, "is not running"), (without_quorum, "no quorum")])
def test_an_unknown_state_is_never_shown_as_healthy(window, agent, trouble, cause):
    with trouble(agent):
        expect(card(window, "legacy")).to_contain_text(re.compile(f"critical.*Groups online0 / 2.*{cause}"))
        for view in ("overview", "groups", "groups/web"):
            window.go(f"cluster/legacy/{view}")
            expect(window.main).to_contain_text("unknown")
            expect(window.main.get_by_text("online", exact=True)).to_have_count(0)
        expect(window.main.locator(".good")).to_have_count(0)
        window.choose("Take offline")
        window.button("Take offline", window.dialog).click()
        expect(window.dialog.get_by_role("alert")).to_contain_text(cause)


def test_a_linux_server_greys_out_what_needs_a_second_node(window):
    window.page.set_viewport_size(PHONE)
    try:
        window.go("cluster/web1/groups/shop")
        expect(window.main).to_contain_text("systemd status on web1")
        check_greyed_out(window, open_menu_item(window, "Move"), "needs a second node")
        window.go("cluster/web1/hosts")
        check_greyed_out(window, window.button("Drain"), "needs a second node")
        window.go("cluster/web1/operations")
        check_greyed_out(window, window.button("Balance"), "needs a second node")
    finally:
        window.page.set_viewport_size(DESKTOP)

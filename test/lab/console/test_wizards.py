"""The wizards in a browser, on a fake coordinator: every step is accessible, and nothing is applied by accident."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE, TIMEOUT_MS, Window, open_window
from unit.console.builder.builder_process import running_builder
from unit.console.builder.inventories import BASE, SERVICE, ZONE_CONFIG, shop_inventory
from unit.console.builder.test_several_zones import site
from unit.console.console_server import serve

CLP_CONF = Path(__file__).parents[2] / "data/clusterpro/solaris/clp.conf"
DIFF = {
    "version": 1,
    "refusal": None,
    "interrupts": False,
    "text": "added: web1",
    "groups": [],
    "hosts": {},
    "lines": [],
}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    status = healthy_status("shop", ["n1", "n2", "n3"], [])
    with fake_coordinator_at(tmp_path_factory.mktemp("shop") / "control", status) as server:
        yield server


@pytest.fixture(scope="module")
def console(shop, tmp_path_factory):
    with serve({"shop": [shop.server_address]}, tmp_path_factory.mktemp("console")) as served:
        yield served


@pytest.fixture(autouse=True)
def fresh_start(shop, window):
    shop.asked.clear()
    shop.answers = {
        "export": {"source": BASE, "files": {}, "version": 1},
        "inventory": shop_inventory(),
        "diff": {"diff": DIFF},
        "apply": {"version": 2, "text": "configuration 2 is accepted"},
    }
    yield
    window.page.evaluate("sessionStorage.clear()")
    window.page.reload()


def applied(shop):
    return [request for request in shop.asked if request["op"] == "apply"]


def expect_step(window, label):
    expect(window.main.locator("[aria-current=step]")).to_contain_text(label)
    window.settle()


def inspect(window):
    """Check the step with axe-core, and that it fits a phone."""
    window.settle()
    assert window.findings() == []
    window.page.set_viewport_size(PHONE)
    assert window.page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    window.page.set_viewport_size(DESKTOP)


def proceed(window, label, inspects=False):
    window.settle()  # a new plan may add or remove lines, and so move the button
    if inspects:
        inspect(window)
    window.button("Next").click()
    expect_step(window, label)


def skip_to_review(window):
    window.settle()
    window.button("Review").click()
    expect_step(window, "Review")


def option(window, name):
    return window.main.get_by_role("radio", name=name, exact=True)


def begin(window, purpose, place="cluster/shop/add-group"):
    window.go(place)
    window.main.get_by_role("button", name=purpose).click()
    expect_step(window, "Service and storage")


def review_zone(window, inspects=False):
    begin(window, "A zone")
    option(window, "web1").check()
    expect(option(window, "shopweb")).to_be_checked()
    proceed(window, "Network", inspects)
    window.field("Floating IP address").fill("10.0.0.100")
    for label in ("Health check", "Name and nodes", "Review"):
        proceed(window, label, inspects)


def test_a_zone_group_is_built_from_what_the_nodes_have(window, shop):
    window.go("cluster/shop/add-group")
    inspect(window)
    review_zone(window, inspects=True)
    inspect(window)
    window.button("Service and storage", window.main.get_by_role("navigation")).click()
    expect(option(window, "shopdb")).to_have_accessible_description(re.compile("Seen by n1, n2 Not seen by n3"))
    expect(option(window, "rpool")).to_be_disabled()
    skip_to_review(window)
    window.button("Check and apply").click()
    window.confirm("Apply")
    expect(window.main).to_contain_text("Group web1 was added")
    inspect(window)
    (request,) = applied(shop)
    assert request["files"] == {"zones/web1.cfg": ZONE_CONFIG} and request["base_version"] == 1
    assert "address: 10.0.0.100/24" in request["source"]
    assert window.page.evaluate("Object.keys(sessionStorage).filter((key) => key.startsWith('draft'))") == []


def test_the_neighbours_of_a_zone_are_proposed_and_a_later_zone_joins_their_group(window, shop):
    shop.answers["inventory"] = site("web1", "www.example.com", halted=["old"])
    begin(window, "A zone")
    option(window, "web1").check()
    expect(window.main.get_by_role("checkbox", name="www.example.com")).to_be_checked()
    expect(window.main).to_contain_text("Zone old is not running")
    inspect(window)
    skip_to_review(window)
    expect(window.main).to_contain_text("Reports a failure of www-example-com")
    window.button("Check and apply").click()
    window.confirm("Apply")
    expect(window.main).to_contain_text("Group web1 was added")

    (first,) = applied(shop)
    shop.answers["export"].update(source=first["source"], files=first["files"])
    shop.answers["inventory"] = site("web1", "www.example.com", "mail")
    window.button("Add another group").click()
    window.main.get_by_role("button", name="A zone").click()
    option(window, "mail").check()
    expect(window.main.get_by_role("group", name="Group", exact=True).get_by_role("radio", name="web1")).to_be_checked()
    proceed(window, "Review", inspects=True)
    window.button("Check and apply").click()
    window.confirm("Apply")
    expect(window.main).to_contain_text("Group web1 was extended")
    assert applied(shop)[1]["source"].count("critical: false") == 3


def test_a_failed_start_of_the_new_group_is_shown_with_its_reason(window, shop):
    review_zone(window)
    window.button("Check and apply").click()
    window.confirm("Apply")
    status = healthy_status("shop", ["n1", "n2", "n3"], ["web1"])
    failures = [{"node": "n2", "reason": "zone web1 does not boot"}]
    status["groups"]["web1"].update(state="offline", owner=None, serving=False, failures=failures)
    shop.answers["method-logs"] = {"logs": [], "missing": {}}
    shop.show(status)
    try:
        expect(window.main).to_contain_text("The group failed to start.")
        expect(window.main).to_contain_text("failed on n2: zone web1 does not boot")
        expect(window.main.get_by_role("link", name="Open the group")).to_have_attribute("href", re.compile("/web1$"))
        inspect(window)
    finally:
        shop.show({**status, "groups": {}})


def test_a_service_is_picked_and_a_script_is_typed(window, shop):
    shop.answers["export"]["source"] += (
        "groups:\n  db: {nodes: [n1, n2], resources: {data: {type: zpool, pool: shopdb}}}\n"
    )
    begin(window, "An SMF service")
    window.field("SMF service").select_option(SERVICE)
    proceed(window, "Network", inspects=True)
    window.button("Purpose").click()
    window.main.get_by_role("button", name="A script").click()
    window.field("Start command").fill("/opt/app/server '<b>'")
    window.field("The command is the server itself, and does not return").check()
    proceed(window, "Network", inspects=True)
    option(window, "No floating address").check()
    proceed(window, "Health check")
    option(window, "Connect to a port").check()
    window.field("TCP port").fill("8080")
    proceed(window, "Name and nodes")
    window.main.get_by_role("checkbox", name="n1").uncheck()
    window.main.get_by_text("Dependencies on other groups").click()
    window.main.get_by_role("checkbox", name="db").check()
    proceed(window, "Review", inspects=True)
    expect(window.main.get_by_role("definition")).to_have_text(["app", "n2, n3", "db"])
    expect(window.main).to_contain_text("start /opt/app/server '<b>'")
    expect(window.main).to_contain_text("background true")


def test_answers_outlive_another_page_a_reload_and_the_session(window, shop, console):
    begin(window, "A database")
    window.field("Data directory").fill("/shopdb/15")
    proceed(window, "Network", inspects=True)
    window.field("Floating IP address").fill("10.0.0.")
    window.go("cluster/shop/groups")
    window.page.reload()
    window.main.get_by_role("link", name="Add group").click()
    expect(window.field("Floating IP address")).to_have_value("10.0.0.")
    window.button("Next").click()
    expect(window.field("Floating IP address")).to_be_focused()
    expect(window.field("Floating IP address")).to_have_attribute("aria-invalid", "true")
    inspect(window)
    window.field("Floating IP address").fill("10.0.0.101")
    console.end_sessions()
    window.give_password()
    for label in ("Health check", "Name and nodes", "Review"):
        proceed(window, label)
    expect(window.main).to_contain_text("/shopdb/15")
    assert applied(shop) == []


def second_click(window, button):
    """Send the second click of a double click, after the page has reacted to the first."""
    button.hover()
    window.page.mouse.down(click_count=2)
    window.page.mouse.up(click_count=2)
    window.settle()


def test_a_double_click_skips_no_step_and_confirms_nothing(window, shop):
    review_zone(window)
    window.button("Network", window.main.get_by_role("navigation")).click()
    proceed(window, "Health check")
    second_click(window, window.button("Next"))
    assert "Health check" in window.main.locator("[aria-current=step]").inner_text()
    skip_to_review(window)
    window.button("Check and apply").click()
    second_click(window, window.button("Apply", window.dialog))
    assert applied(shop) == []
    window.button("Apply", window.dialog).dblclick()
    expect(window.main).to_contain_text("Group web1 was added")
    assert len(applied(shop)) == 1


def test_a_composition_outlives_a_live_update_and_the_answers_outlive_the_back_button(window, shop):
    begin(window, "A database")
    field = window.field("Data directory")
    field.fill("/shopdb/")
    keyboard = window.page.context.new_cdp_session(window.page)
    keyboard.send("Input.imeSetComposition", {"text": "でーた", "selectionStart": 3, "selectionEnd": 3})
    before = shop.status
    shop.show({**before, "node": "n3"})
    expect(window.main).to_contain_text("Reported by n3")
    window.settle()
    keyboard.send("Input.dispatchKeyEvent", {"type": "rawKeyDown", "key": "Enter", "windowsVirtualKeyCode": 229})
    keyboard.send("Input.insertText", {"text": "データ"})
    expect_step(window, "Service and storage")
    expect(field).to_have_value("/shopdb/データ")
    shop.show(before)
    window.page.go_back()
    expect(field).to_have_count(0)
    window.page.go_forward()
    expect(field).to_have_value("/shopdb/データ")


def test_a_group_that_another_tab_has_added_meanwhile_is_not_added_again(window, shop):
    review_zone(window)
    before = shop.status
    source = BASE + "groups:\n  web1: {nodes: [n1], resources: {data: {type: zpool, pool: shopweb}}}\n"
    shop.answers["export"] = {"source": source, "files": {}, "version": 2}
    shop.show({**before, "config_version": 2})
    expect(window.main).to_contain_text("shopweb already belongs to group web1")
    expect(window.button("Check and apply")).to_be_disabled()
    shop.show(before)


def test_a_pool_that_vanishes_stops_the_apply_and_keeps_the_answers(window, shop):
    review_zone(window)
    for node in shop.answers["inventory"]["nodes"].values():
        node["pools"] = [pool for pool in node["pools"] if pool["name"] != "shopweb"]
    window.button("Check and apply").click()
    expect_step(window, "Service and storage")
    expect(window.main).to_contain_text("sees pool shopweb now")
    assert not {"diff", "apply"} & {request["op"] for request in shop.asked}
    shop.answers["inventory"] = shop_inventory()
    window.button("Look again").click()
    expect(option(window, "shopweb")).to_be_checked()
    skip_to_review(window)
    expect(window.main).to_contain_text("10.0.0.100/24")


def test_a_node_that_falls_silent_asks_for_another_review(window, shop):
    review_zone(window)
    del shop.answers["inventory"]["nodes"]["n3"]
    shop.answers["inventory"]["missing"]["n3"] = {"code": "unreachable", "error": "it is not up"}
    window.button("Check and apply").click()
    expect(window.main).to_contain_text("Review the group again")
    expect(window.main).to_contain_text("n3 does not reply")
    expect(window.dialog).to_have_count(0)


def test_a_cluster_without_an_inventory_takes_typed_names(window, shop):
    del shop.answers["inventory"]
    begin(window, "A file server")
    expect(window.main).to_contain_text("The nodes could not be asked what they have.")
    window.field("Directory to share").fill("/tank/files")
    window.field("Pool name").fill("tank")
    proceed(window, "Network", inspects=True)
    option(window, "No floating address").check()
    window.field("Clients that may read and write").fill("10.0.0.0/24")
    skip_to_review(window)
    window.button("Continue in the editor").click()
    expect(window.field("cluster.yaml")).to_have_value(re.compile("pool: tank"))
    assert applied(shop) == []


@pytest.fixture
def builder_window(browser):
    """A window of `sundog builder`."""
    with running_builder() as url, browser.new_context(locale="en-GB", viewport=DESKTOP) as context:
        context.set_default_timeout(TIMEOUT_MS)
        errors = []
        context.on("weberror", lambda error: errors.append(error.error.stack))
        page = context.new_page()
        page.goto(url)
        yield Window(page)
        assert errors == []


def test_a_new_cluster_and_its_first_group_need_no_cluster(builder_window):
    window = builder_window
    window.page.get_by_role("link", name="Cluster wizard").click()
    expect_step(window, "Starting point")
    proceed(window, "Nodes", inspects=True)
    window.field("Cluster name").fill("office")
    window.button("Add a node").click()
    window.button("Remove node 3").click()
    for n in (1, 2):
        window.field(f"Host name of node {n}").fill(f"n{n}")
        window.field(f"Addresses of node {n}").fill(f"10.0.0.{n}, 192.168.7.{n}")
    proceed(window, "Heartbeat links", inspects=True)
    expect(window.field("Network of link lan2")).to_have_value("192.168.7.0/24")
    expect(window.field("Heartbeat timeout")).to_have_value("10s")
    proceed(window, "Tie-breaker", inspects=True)
    window.field("Raw partition").fill("/dev/rdsk/c0t5d0s6")
    proceed(window, "Fencing", inspects=True)
    for n in (1, 2):
        window.field(f"Controller address of n{n}").fill(f"10.9.0.{n}")
    proceed(window, "Alerts", inspects=True)
    window.field("Mail recipients").fill("ops@example.com")
    proceed(window, "Review", inspects=True)
    failures = window.main.get_by_role("listitem")
    expect(failures.filter(has_text="One node crashes")).to_contain_text("Survives")
    expect(failures.filter(has_text="loses all power")).to_contain_text("waits for an operator")
    inspect(window)
    window.button("Continue with a group").click()
    window.main.get_by_role("button", name="A zone").click()
    window.field("Zone name").fill("web1")
    window.field("Zonepath").fill("/tank/web1")
    window.field("Pool name").fill("tank")
    proceed(window, "Network", inspects=True)
    window.field("Floating IP address").fill("10.0.0.100")
    skip_to_review(window)
    window.button("Add to the draft").click()
    expect(window.field("cluster.yaml")).to_have_value(re.compile("cluster: office.*zone: web1", re.DOTALL))
    expect(window.field("cluster.yaml")).to_have_value(re.compile("timeout: 10s"))
    expect(window.main.get_by_role("status").first).to_have_text("Valid")


def test_a_new_cluster_starts_from_clp_conf(window):
    window.page.get_by_role("link", name="New cluster").click()
    upload = window.field("Upload clp.conf")
    upload.set_input_files({"name": "clp.conf", "mimeType": "text/xml", "buffer": b"<root><a></root>"})
    expect(window.main.get_by_role("alert")).to_contain_text("clp.conf:1:")
    upload.set_input_files(CLP_CONF)
    window.main.get_by_text("Left for you to do").click()
    expect(window.main).to_contain_text("sundog secret set psqlw1-password")
    proceed(window, "Nodes", inspects=True)
    window.button("Next").click()
    expect(window.main).to_contain_text("clp.conf lacks one address")
    for n in (1, 2):
        window.field(f"Addresses of node {n}").fill(f"192.168.243.{n}, 10.243.0.{n}, 10.243.1.{n}")
    skip_to_review(window)
    inspect(window)
    window.button("Continue in the editor").click()
    expect(window.field("cluster.yaml")).to_have_value(re.compile("cluster: orders.*10.243.1.2.*failover1", re.DOTALL))


def test_a_linux_server_is_offered_only_what_it_has(browser, tmp_path):
    status = {**healthy_status("web1", ["web1"], []), "mode": "single", "platform": "linux"}
    host = {"pools": [], "zones": [], "addresses": [], "services": {"nginx.service": "online"}, "errors": {}}
    with fake_coordinator_at(tmp_path / "control", status) as server:
        server.answers = {
            "export": {"source": "cluster: web1\nmode: single\n", "files": {}, "version": 1},
            "inventory": {"nodes": {"web1": host}, "missing": {}},
        }
        with serve({"web1": [server.server_address]}, tmp_path) as served, open_window(browser, served) as window:
            window.go("cluster/web1/add-group")
            expect(window.main.locator("button.purpose strong")).to_have_text(
                ["A database", "A script", "A systemd service"]
            )
            begin(window, "A systemd service", "cluster/web1/add-group")
            window.field("systemd service").select_option("nginx.service")
            expect(window.main).to_contain_text("systemctl disable --now nginx.service")
            for label in ("Health check", "Name and nodes", "Review"):
                proceed(window, label)
            window.button("Continue in the editor").click()
            window.main.get_by_role("button", name="Host monitors monitors").click()
            types = window.main.locator("select[name=type] option")
            expect(types.filter(has_text="memory –").first).to_be_attached()
            expect(types.filter(has_text="faults –")).to_have_count(0)

"""The builder's form, its merge and its apply dialog in a browser, and `sundog builder`."""

import re
from unittest.mock import Mock

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import PHONE, TIMEOUT_MS, Window
from sundog.config.fence_offers import offer_devices
from sundog.config.hypervisors import KVM, VirtualMachine
from sundog.daemon.config.change_validation import OutdatedChange, check_base_version
from unit.console.builder.builder_process import running_builder
from unit.console.console_server import serve

STATUS = healthy_status("shop", ["n1", "n2"], ["web"])
SOURCE = """\
cluster: shop   # the name
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
links:
  public: {type: lan, network: 10.0.0.0/24}
groups:
  web:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 10.0.0.100/24, interface: net0}
"""
NO_EFFECT = {"refusal": "", "interrupts": False, "text": "", "groups": [], "hosts": {}, "lines": []}


def activate(coordinator, source, version):
    coordinator.answers.update(
        export={"source": source, "files": {}, "version": version},
        versions={"versions": [], "version": version},
        diff={"diff": {**NO_EFFECT, "version": version}},
    )
    coordinator.show({**STATUS, "config_version": version})


@pytest.fixture(scope="module")
def coordinator(tmp_path_factory):
    with fake_coordinator_at(tmp_path_factory.mktemp("builder") / "control", STATUS) as server:
        activate(server, SOURCE, 1)
        yield server


@pytest.fixture(scope="module")
def console(coordinator, tmp_path_factory):
    with serve({"shop": [coordinator.server_address]}, tmp_path_factory.mktemp("console")) as served:
        yield served


def test_two_editors_choose_only_for_the_same_field_and_the_dialog_has_the_warnings(window, coordinator):
    window.go("cluster/shop/configuration")
    window.unfold("groups.web", "groups.web.resources", "groups.web.resources.ip")
    window.enter("groups.web.resources.ip.interface", "net1")
    window.enter("cluster", "mine")
    activate(coordinator, SOURCE.replace("100/24", "101/24").replace("shop", "theirs"), 2)

    window.button("Merge").click()
    choice = window.main.get_by_role("group", name="cluster", exact=True)
    expect(choice).to_be_visible()
    expect(window.main.get_by_role("radio")).to_have_count(2)
    expect(window.button("Merge")).to_be_disabled()
    expect(window.field("cluster")).to_have_value("mine")
    assert window.findings() == []
    choice.get_by_label("Active configuration: theirs").check()
    window.button("Merge").click()
    merged = SOURCE.replace("100/24", "101/24").replace("shop", "theirs").replace("net0", "net1")
    expect(window.field("cluster.yaml")).to_have_value(merged)

    window.button("Review and apply").click()
    warnings = window.dialog.get_by_role("list", name="Warnings of the new configuration")
    expect(warnings.get_by_role("listitem")).to_have_count(window.main.locator(".problems li").count())
    expect(warnings).to_contain_text("risk")
    assert window.findings() == []
    window.confirm("Cancel")
    window.button("Discard changes").click()


@pytest.mark.parametrize("version, is_announced", [(3, True), (5, False)])
def test_an_apply_that_another_change_overtakes_offers_to_merge(window, coordinator, version, is_announced):
    activate(coordinator, SOURCE, version)
    window.go("cluster/shop/configuration")
    expect(window.field("cluster.yaml")).to_have_value(SOURCE)
    window.enter("cluster", "mine")
    window.button("Review and apply").click()
    expect(window.button("Apply", window.dialog)).to_be_enabled()
    if not is_announced:
        with pytest.raises(OutdatedChange) as refusal:
            check_base_version(version, Mock(), Mock(config_version=version + 1))
        coordinator.answers["apply"] = refusal.value.answer()
        window.button("Apply", window.dialog).click()
        expect(window.dialog).to_contain_text("Failed: Apply")
    theirs = SOURCE.replace("100/24", "101/24")
    activate(coordinator, theirs, version + 1)
    expect(window.dialog).not_to_contain_text("--base")
    window.confirm("Merge")
    expect(window.field("cluster.yaml")).to_have_value(theirs.replace("shop", "mine"))
    window.button("Discard changes").click()
    window.settle()


@pytest.fixture
def alone(browser, tmp_path):
    """A window of `sundog builder`, which has opened SOURCE."""
    (tmp_path / "shop.yaml").write_text(SOURCE)
    with running_builder(tmp_path / "shop.yaml") as url, browser.new_context(locale="en-GB") as context:
        context.set_default_timeout(TIMEOUT_MS)
        errors = []
        context.on("weberror", lambda error: errors.append(error.error.stack))
        context.on("console", lambda line: line.type == "error" and errors.append(line.text))
        page = context.new_page()
        page.goto(url)
        yield Window(page)
        assert errors == []


def test_a_group_is_built_from_pick_lists_without_a_cluster_and_downloaded(alone):
    window = alone
    window.enter("New name in groups", "db")
    window.field("groups.db.nodes").select_option("n2")
    expect(window.field("groups.db.nodes").locator("option")).to_have_text(["Add…", "n1"])
    window.unfold("groups.db.resources")
    window.field("New type in groups.db.resources").select_option(label="zpool – ZFS pool")
    window.enter("New name in groups.db.resources", "data")
    pool = window.field("groups.db.resources.data.pool")
    expect(pool).to_have_accessible_description(re.compile("^Pool pool.* The pool, on disks that all nodes"))
    window.enter("groups.db.resources.data.pool", "tank")
    window.button("More settings", window.page.locator("[data-path='groups.db']")).last.click()
    expect(window.field("groups.db.failback")).to_have_attribute("placeholder", "manual")
    window.unfold("nodes", "nodes.n2")
    window.enter("Name of nodes.n2", "east")
    expect(window.main.get_by_role("status")).to_have_text("Valid")

    with window.page.expect_download() as download:
        window.button("Export").click()
    added = "  db:\n    nodes: [n2]\n    resources:\n      data:\n        type: zpool\n        pool: tank\n"
    assert download.value.path().read_text() == (SOURCE + added).replace("n2", "east")
    assert window.findings() == []

    with window.page.expect_popup() as popup:
        window.main.get_by_role("link", name="Manual: Pool", exact=True).click()
    expect(popup.value.get_by_role("heading", level=1)).to_have_text("zpool")
    popup.value.goto(popup.value.url.replace("resources/zpool.html", "cluster-links.html"))
    popup.value.set_viewport_size(PHONE)
    assert Window(popup.value).findings() == []

    window.prefer("ja")
    window.prefer("dark")
    window.page.set_viewport_size(PHONE)
    expect(pool).to_have_accessible_description(re.compile("^プール pool.* グループのすべてのサーバ"))
    assert window.findings() == []


def test_virtual_machine_is_offered_its_fence_device(window, coordinator):
    guest = VirtualMachine(KVM, "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30")
    machine = {"hypervisor": KVM, "uuid": guest.uuid, "fence_offers": offer_devices(guest)}
    notice = {"code": "failover-blocked", "message": "n2 cannot fence n1", "remedy": "repair the device"}
    activate(coordinator, SOURCE, 9)
    machines = {"n1": machine, "n2": machine}
    coordinator.show({**STATUS, "config_version": 9, "virtual_machines": machines, "notices": [notice]})
    window.go("cluster/shop")
    expect(window.main).to_contain_text(notice["message"])

    window.go("cluster/shop/configuration")
    window.button("Add a libvirt device for n1").click()
    expect(window.field("fence.n1.0.uuid")).to_have_value(guest.uuid)
    expect(window.button("Add a libvirt device for n1")).to_have_count(0)
    expect(window.button("Add a proxmox device for n2")).to_be_visible()
    assert window.findings() == []

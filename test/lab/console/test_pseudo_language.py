"""In the pseudo-language, no page shows English of Sundog's own, even while things fail.

That language puts an accent on every letter of a message. So each plain word must be a name, a command, or the output
of another program.
"""

import re
from contextlib import contextmanager

import pytest
from playwright.sync_api import expect

from lab.console import shop_site
from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.shop_site import wait_for_owner
from lab.console.test_wizards import CLP_CONF
from lab.console.window import open_window
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.messages import msg
from unit.console.console_server import serve, until
from unit.console.pacemaker_site import legacy_cluster, pacemaker_down, without_quorum

pytestmark = pytest.mark.timeout(600)


#: Folded and hidden text counts. Code, logs and files do not.
READ_TEXTS = """() => [document.title, ...[...document.querySelectorAll("#console *")].flatMap((element) => [
    ...["title", "aria-label", "placeholder"].map((name) => element.getAttribute(name) ?? ""),
    ...element.closest("code, pre, textarea, [lang=en]") ? []
        : [...element.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE).map((node) => node.data)])]"""
LITERALS = re.compile(
    r"""'(sundog|svc|crm|systemctl|journalctl)[^']*' | ^sundog\ .* | (crm_resource|svcs|useradd)\ [^;]*  # commands
    | (GROUP|NAME)(?='|\ --)  # the placeholders in the commands of remedies, which no language translates
    | \S*([0-9/_=@]|[a-z][.:][a-z])\S*  # words with a digit, or with the punctuation of paths and keys
    """,
    re.VERBOSE,
)
PRODUCTS = "Sundog Pacemaker SMF DC English UTC IPMI Redfish libvirt Proxmox VE vSphere PostgreSQL MySQL MariaDB Oracle"
PRODUCTS += " NFS SMB URL KiB MiB GiB TiB"
NAMES = "root shop legacy gone web db data zone ip server orders app pg private public shopweb shopdb log"
#: The types and keys of the shop, its HTTP status, and the brands of zones.
SHOP_WORDS = "http syslog zpool exec floating-ip pool address start config program OK solaris lipkg ipkg sparse pkgsrc"
SHOP_WORDS += " monitor-test preflight rehearse"  # the names of API operations, in audit entries
VIEWS = ("overview", "zones", "groups", "groups/web", "groups/db", "hosts", "hosts/n1", "monitors", "availability")
VIEWS += ("incidents", "events", "what-if?fail=n1", "what-if?fail=n1,n2", "groups/db/history", "operations")
OUTPUT = "/data: write error"


def accented(text):
    return translate(msg(text), PSEUDO)


class Proofreader:
    """Uses the console in the pseudo-language, and collects the texts that have other plain words than `names`."""

    def __init__(self, window, names):
        self.window = window
        self.names = {*PRODUCTS.split(), *NAMES.split(), *names.split()}
        self.leaks = {}

    def read(self, names=()):
        self.window.settle()
        for text in self.window.page.evaluate(READ_TEXTS):
            words = set(re.findall("[A-Za-z][A-Za-z-]*", LITERALS.sub(" ", text.replace(OUTPUT, ""))))
            english = " ".join(sorted(words.difference(self.names, names)))
            if english:
                self.leaks.setdefault(english, f"{self.window.page.url.partition('#')[2]}: {text}")

    def visit(self, cluster, views=VIEWS):
        for view in views:
            self.window.go(f"cluster/{cluster}/{view}")
            self.read()

    def read_incidents(self, cluster):
        self.window.go(f"cluster/{cluster}/incidents")
        links = self.window.main.locator("a.long")
        expect(links.first).to_be_visible()
        for place in links.evaluate_all("(links) => links.map((link) => link.hash.slice(2))"):
            self.window.go(place)
            self.read()

    def press(self, label):
        """Press a button of the view, even if it is in a closed menu."""
        name = re.compile(f"^{re.escape(accented(label))}(: .+)?$")
        self.window.main.locator("button", has_text=name).first.dispatch_event("click")

    def preview(self, *labels):
        for label in labels:
            self.press(label)
            expect(self.window.dialog).to_be_visible()
            self.read()
            self.close()

    def run(self, label, *answers):
        """Carry out an action, with these answers in its first text fields. Return the text of the result."""
        dialog = self.window.dialog
        self.press(label)
        for index, answer in enumerate(answers):
            dialog.locator("input:not([type=checkbox])").nth(index).fill(answer)
        expect(dialog).to_be_visible()
        self.read()
        dialog.locator(".dialog-foot button").last.click()
        self.window.settle()
        expect(dialog.locator("p.state.busy")).to_have_count(0, timeout=180_000)
        self.read()
        result = self.window.page.inner_text("body")
        self.close()
        return result

    def close(self):
        self.window.page.keyboard.press("Escape")
        expect(self.window.dialog).to_have_count(0)


@contextmanager
def proofreading(browser, console, names=""):
    with open_window(browser, console, locale=PSEUDO) as window:
        expect(window.page.locator("h1")).to_have_text(accented("All clusters"))
        reader = Proofreader(window, names)
        try:
            yield reader
        finally:
            assert not reader.leaks, "\n".join(f"[{words}] {place}" for words, place in reader.leaks.items())


def configuration_words(console):
    """Return the keys, types and keywords of cluster.yaml, which are the same in every language."""
    words = set()
    pending = [console.browser().post("/api/v1/builder/schema", {}).json["schema"]]
    while pending:
        part = pending.pop()
        if isinstance(part, list):
            pending += part
        elif isinstance(part, dict):
            words.update(map(str, [*part.get("properties", ()), *part.get("enum", ()), part.get("const", "")]))
            pending += part.values()
    return words


def test_logins_administration_and_an_unreachable_cluster(browser, tmp_path):
    with (
        fake_coordinator_at(tmp_path / "control", healthy_status("shop", ["n1"], [])),
        serve({"shop": [tmp_path / "control"], "gone": [tmp_path / "none"]}, tmp_path) as console,
        proofreading(browser, console, "prometheus") as reader,
    ):
        window = reader.window
        reader.read()
        reader.visit("gone", ["overview"])
        window.go("tokens")
        for name in ("t1", "t1", "?"):
            reader.run("Create a token", name)
        reader.run("Revoke")
        window.go("connections")
        reader.run("Add a cluster", "shop", f"{console.url}/path")
        console.end_sessions()
        window.page.locator("[name=password]").fill("wrong")
        window.page.keyboard.press("Enter")
        expect(window.page.get_by_text(accented("The login failed"))).to_be_visible()
        reader.read()


def test_the_builder_and_the_cluster_wizard(browser, tmp_path):
    with serve({}, tmp_path) as console, proofreading(browser, console, "localhost TODO") as reader:
        window = reader.window
        reader.names |= configuration_words(console)
        window.go("builder")
        reader.press("More settings")
        for _ in range(2):
            window.settle()
            window.main.locator(".fold-head > [aria-expanded=false]").evaluate_all(
                "(all) => all.map((one) => one.click())"
            )
        reader.read()
        editor = window.field("cluster.yaml")
        source = editor.input_value()
        for mistake in (
            "timing: {timeout: x1, y1: 2}\ngroups: {web: {nodes: [n9], resources: {ip: {type: z1}}}}",
            "\t[",
        ):
            editor.fill(source + mistake)
            reader.read()
        window.go("builder/new-cluster")
        upload = window.main.locator("[type=file]")
        upload.set_input_files({"name": "clp.tar", "mimeType": "application/x-tar", "buffer": b"damaged"})
        expect(window.main.get_by_role("alert")).to_be_visible()
        reader.read()
        upload.set_input_files(CLP_CONF)
        expect(window.main).to_contain_text(accented("Report of the import"))
        reader.names |= set(
            re.findall("[A-Za-z-]+", re.sub("(?s)<!--.*?-->", "", CLP_CONF.read_text(errors="replace")))
        )
        for _ in range(2):
            reader.read()
            window.button(accented("Next")).click()
        reader.read()
        for n in (1, 2):
            window.field(accented(f"Addresses of node {n}")).fill(f"192.168.243.{n}, 10.243.0.{n}, 10.243.1.{n}")
        read_remaining_steps(reader, 5)


def read_remaining_steps(reader, count, names=()):
    for _ in range(count):
        reader.read(names)
        reader.window.button(accented("Next")).click()
    expect(reader.window.main.locator("[aria-current=step]")).to_contain_text(accented("Review"))
    reader.read(names)


def test_a_pacemaker_cluster_and_its_failures(browser, tmp_path):
    with (
        legacy_cluster() as agent,
        serve({"legacy": [agent.control.path]}, tmp_path) as console,
        proofreading(browser, console, "clone") as reader,
    ):
        window = reader.window
        window.go("cluster/legacy/groups/web")
        reader.run("Suspend", "r1")
        reader.run("Move")
        reader.visit("legacy", ["overview"])
        reader.run("Resume")
        for failure, code in ((without_quorum, "no-quorum"), (pacemaker_down, "manager-down")):
            with failure(agent):
                window.go("cluster/legacy/overview")
                expect(window.main).to_contain_text(code)
                reader.visit("legacy", ["overview", "groups/web", "hosts/n1"])
        reader.visit("legacy", [*VIEWS, "configuration"])


@pytest.mark.lab
@pytest.mark.spoils_lab
def test_a_cluster_and_its_failures(browser, tmp_path):
    with (
        shop_site.running_shop(tmp_path, timeout="8s") as lab,
        serve({"shop": shop_site.control_sockets(lab)}, tmp_path) as console,
        proofreading(browser, console, SHOP_WORDS) as reader,
    ):
        keywords = configuration_words(console)
        reader.visit("shop")
        operate(reader)
        plan_a_group(reader, keywords)
        apply_a_failing_change(reader, keywords)
        lose_nodes(reader, lab, console)


def operate(reader):
    window = reader.window
    window.go("cluster/shop/operations")
    reader.preview("Suspend", "Extend timeouts", "Stop the cluster", "Balance", "Create a support bundle")
    for action in ("Preflight", "Check a node", "Test"):
        reader.run(action)
    reader.run("Rehearse", "2")
    reader.run("Grant rights", "u1")
    reader.run("Send an event", "c1", "e1")
    window.go("cluster/shop/monitors")
    reader.run("Test")
    reader.run("Replay")
    window.go("cluster/shop/groups/db")
    reader.preview("Move", "Restart", "Take offline", "Clear failures")
    window.go("cluster/shop/hosts")
    reader.preview("Add a node", "Add a witness")
    reader.run("Drain", "r1")
    expect(window.main).to_contain_text(accented("is safe to switch off"))
    reader.visit("shop", ["hosts/n1", "overview"])


def plan_a_group(reader, keywords):
    window = reader.window
    window.go("cluster/shop/add-group")
    for purpose in ("A zone", "A database", "A file server", "An SMF service", "A script"):
        window.main.locator(".wizard-steps button").first.click()
        reader.read()
        window.main.get_by_role("button", name=accented(purpose)).click()
        reader.read(keywords)
    window.field(accented("Start command")).fill("/opt/app/bin/start")
    window.main.get_by_role("radio", name=accented("No storage")).check()
    window.settle()
    window.button(accented("Next")).click()
    window.main.get_by_role("radio", name=accented("No floating address")).check()
    read_remaining_steps(reader, 3, keywords)


def apply_a_failing_change(reader, keywords):
    reader.window.go("cluster/shop/configuration")
    editor = reader.window.field("cluster.yaml")
    editor.fill(re.sub("/opt/shop/store.py[^,]*", f"'/bin/echo {OUTPUT}; /bin/false'", editor.input_value()))
    names = reader.names
    reader.names = names | keywords
    reader.read()
    assert accented("The change was rolled back") in reader.run("Review and apply")
    reader.names = names


def lose_nodes(reader, lab, console):
    feed = console.console.feeds["shop"]
    first = wait_for_owner(lab, "db")
    reader.window.go("cluster/shop/overview")
    lab.kill(first)
    expect(reader.window.main.locator(".failover").first).to_be_visible()
    reader.read()
    until(lambda: all(group["serving"] and group["owner"] != first for group in feed.status["groups"].values()), 180)
    reader.visit("shop")
    reader.read_incidents("shop")
    # The last node was drained, so it has no group for which it would reset itself.
    reader.visit("shop", ["overview"])
    reader.run("Resume")
    lab.kill(feed.status["groups"]["db"]["owner"])
    until(lambda: not feed.status["leader"])
    reader.visit("shop")
    reader.read_incidents("shop")

"""On three lab hosts, a change either succeeds or is rolled back, and stops only the resources that it affects."""

import pytest

from lab.site import Site, layout
from sundog.core.ledger import formats
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]

NODES = ("n1", "n2", "n3")
NET = 213
FILE = "/var/tmp/new.yaml"
SERVER = "exec, start: /usr/bin/sleep 100000 &"
IP = f"      ip:     {{type: floating-ip, address: 10.{NET}.0.100/24}}\n"
MONITOR = (
    "    monitors:\n      flag: {type: command, run: /usr/bin/test ! -e /var/tmp/ill, resource: server, "
    "every: 1s, start_wait: 1s}\n"
)


class Operator:
    """Runs commands on n2, while the group runs on n1."""

    def __init__(self, site):
        self.site = site
        self.text = site.sh("n2", "cat /etc/sundog/cluster.yaml")

    def types(self, line, status=0):
        done = self.site.lab.exec("n2", ["/bin/sh", "-c", line], check=False, timeout=200)
        assert done.returncode == status, f"{line}: {done.stdout}{done.stderr}{self.site.told('n1')}"
        return " ".join((done.stdout + done.stderr).split())

    def edits(self, *pairs):
        text = self.text
        for old, new in pairs:
            assert old in text
            text = text.replace(old, new)
        self.writes(FILE, text)
        return text

    def writes(self, path, text):
        self.site.lab.exec("n2", ["/bin/sh", "-c", f"cat > {path}"], input=text)

    def server(self):
        return self.site.sh("n1", "svcs -H -o ctid svc:/system/sundog/resource/exec:tcp,server").strip()

    def addresses(self):
        return self.site.sh("n1", "ipadm show-addr")

    def group(self):
        return self.site.status("n1")["groups"]["tcp"]

    def version(self):
        return self.site.status("n2")["config_version"]

    def sees_the_group_as_before(self):
        def is_healthy():
            group = self.group()
            return (group["state"], group["owner"], group["ill"], group["failures"]) == (
                "online",
                "n1",
                "",
                [],
            ) and group["resources"] == {"server": "online", "ip": "online"}

        self.site.until("the group is healthy on n1", is_healthy, 60)
        assert self.site.sh("n1", "cat /etc/sundog/cluster.yaml") == self.text
        assert f"10.{NET}.0.100" in self.addresses()


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    file = layout(tmp_path_factory.mktemp("undo"), "undo", NET, NODES, more=MONITOR, timeout_s=5)
    text = (file.parent / "cluster.yaml").read_text()
    (file.parent / "cluster.yaml").write_text(text.replace(f"{SERVER}}}", f"{SERVER}, watch: {{every: 1s}}}}"))
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 60)
        site.start()
        site.until("the group is online", lambda: site.owner("n2"), 90)
        site.bring("n1", "n2", 60)
        for node in NODES[1:]:
            site.until_fit(node, "n2", 60)
        site.until("the format is the newest", lambda: site.control("n2").quorum()["format"] == formats.NEWEST, 60)
        yield site


@pytest.fixture
def ann(site):
    operator = Operator(site)
    yield operator
    operator.edits()
    operator.types(f"sundog apply {FILE} --yes")
    operator.sees_the_group_as_before()


def test_address_without_dependents_is_changed_and_removed_while_the_server_keeps_running(ann):
    server = ann.server()
    epoch = ann.group()["epoch"]
    ann.edits((".0.100/", ".0.101/"))
    assert "tcp: restarts ip; keeps running server" in ann.types(f"sundog diff {FILE}")
    assert "restart tcp (only ip)" in ann.types(f"sundog apply {FILE}", 1)
    ann.types(f"sundog apply {FILE} --yes")
    assert f"10.{NET}.0.101" in ann.addresses() and f"10.{NET}.0.100" not in ann.addresses()
    ann.edits((IP, ""))
    ann.types(f"sundog apply {FILE} --yes --rollback")
    assert f"10.{NET}.0.101" not in ann.addresses() and "tcp,ip" not in ann.site.sh("n1", "svcs -a")
    assert (ann.server(), ann.group()["epoch"], ann.group()["resources"]) == (server, epoch, {"server": "online"})


def test_an_address_of_another_machine_is_refused_and_without_the_check_rolled_back(ann):
    server = ann.server()
    version = ann.version()
    ann.site.sh("n3", f"ipadm create-addr -t -T static -a 10.{NET}.0.77/24 net0/other")
    ann.edits((".0.100/", ".0.77/"))
    assert f"another machine uses 10.{NET}.0.77" in ann.types(f"sundog check {FILE}", 2)
    assert f"another machine uses 10.{NET}.0.77" in ann.types(f"sundog apply {FILE} --yes", 1)
    assert ann.version() == version
    output = ann.types(f"sundog apply {FILE} --yes --no-check --rollback", 1)
    assert "was rolled back" in output and "active outside the cluster on n3" in output
    assert "has not helped" not in output
    ann.sees_the_group_as_before()
    assert ann.server() == server


@pytest.mark.parametrize(
    "text, said",
    [("", "is empty"), ("create\nset zonepath=/tank/z\nset autoboot=true\n", "autoboot=true")],
    ids=["empty", "boots"],
)
def test_zone_file_that_could_never_start_is_refused(ann, text, said):
    version = ann.version()
    ann.writes("/var/tmp/z.cfg", text)
    ann.edits((IP, IP + "      zone: {type: zone, zone: z, config: z.cfg}\n"))
    assert said in ann.types(f"sundog check {FILE}", 2)
    assert said in ann.types(f"sundog apply {FILE} --yes", 2) and ann.version() == version

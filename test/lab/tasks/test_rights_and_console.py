"""Real users on real hosts: the kernel's credentials, RBAC, svcadm, PAM, and a console outside the cluster."""

import json
import subprocess

import pytest
from prometheus_client.parser import text_string_to_metric_families

from lab.manual import commands
from lab.site import Site, layout
from sundog.console.metrics import METRICS
from sunlab.demo import console
from sunlab.lab import Lab
from unit.console.console_server import Browser

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NODES = ("n1", "n2", "n3")
PASSWORD = "pässword 1"
PATIENCE_S = 90
WEB = """  web:
    nodes: [n1, n2, n3]
    resources:
      server: {type: exec, start: /usr/bin/sleep 200000 &}
    monitors:
      alive: {type: command, run: /usr/bin/true}
"""
AS_ANN = ("setpriv", "--reuid", "ann", "--regid", "10", "--clear-groups")
READ_BUILDER = """
import subprocess, urllib.request
with subprocess.Popen(["sundog", "builder"], stdout=subprocess.PIPE, text=True) as builder:
    try:
        url = next(line for line in builder.stdout if line.startswith("http://127.0.0.1:")).strip()
        for page in ("", "manual/reference/fencing.html"):
            print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + page).read())
    finally:
        builder.terminate()
"""
FLOOD = """
import json, socket
line = socket.socket(socket.AF_UNIX)
line.connect("/var/run/sundog/control")
answers = line.makefile()
for _ in range(800):
    line.sendall(json.dumps({"op": "note", "group": "web", "text": chr(0x1F4A3) * 1000}).encode() + b"\\n")
    print(json.loads(answers.readline()).get("code", "written"))
"""


def run_documented_commands(site, node, heading):
    """Run the commands of a task in the guides, and return their output."""
    script = "\n".join(commands(heading))
    return site.lab.exec(node, ["sh", "-ec", script], timeout=PATIENCE_S).stdout


def as_ann(site, node, line):
    return site.lab.exec(
        node,
        [*AS_ANN, *line.split()],
        check=False,
        timeout=PATIENCE_S,
    )


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    file = layout(tmp_path_factory.mktemp("rights"), "ri", 131, NODES, more=WEB)
    file.write_text(
        json.dumps(
            {**json.loads(file.read_text()), "clients": {"client": {"addresses": {"public": "10.131.0.200/24"}}}}
        )
    )
    with Lab.up(console.add_office_host(file, "10.131.0.9/24")) as lab:
        made = Site(lab, NODES, "web")
        for node in (*NODES, "office"):
            lab.wait_booted(node, PATIENCE_S)
            made.sh(node, "useradd ann; useradd -P 'Sundog Observation' bob")
        for node in NODES:
            made.sh(node, "svcadm enable -r sundog")
        made.until("web is online", lambda: all(map(made.owner, NODES)), PATIENCE_S)
        assert "ann may not ask for 'status'" in as_ann(made, "n3", "sundog status").stderr
        assert run_documented_commands(made, "n1", "Let a user operate one group") == 2 * "".join(
            f"{node}: ann may manage web\n" for node in NODES
        )
        yield made


def test_a_user_operates_her_group_by_the_command_and_by_svcadm(site):
    seen = as_ann(site, "n3", "sundog status")
    assert "web" in seen.stdout and "tcp" not in seen.stdout, seen.stderr
    site.until_fit("n2", "n3", PATIENCE_S)
    assert as_ann(site, "n3", "sundog group online web --node n2").returncode == 0
    epoch = site.status("n3")["groups"]["web"]["epoch"]
    again = json.loads(as_ann(site, "n3", "sundog group restart web --json").stdout)
    assert (again["state"], again["owner"]) == ("online", "n2") and site.status("n3")["groups"]["web"]["epoch"] > epoch
    rows = json.loads(as_ann(site, "n3", "sundog resource list --json").stdout)["resources"]
    assert {(row["group"], row["node"], row["state"]) for row in rows} == {("web", "n2", "online")}
    restarted = json.loads(as_ann(site, "n3", f"sundog resource restart web.{rows[0]['resource']} --json").stdout)
    assert (restarted.get("result"), restarted.get("node")) == ("done", "n2"), restarted
    assert json.loads(site.sh("n1", "sundog allow ann web --json"))["changed"] is False
    log = as_ann(site, "n3", "sundog log").stdout
    assert "ann asks: restart resource web." in log
    assert "ann asks: online web n2" in log and "tcp" not in log
    for line in ("sundog group clear tcp", "sundog allow ann tcp", "sundog suspend --for 1h --reason x"):
        assert "ann may not" in as_ann(site, "n2", line).stderr
    assert "is suspended" in as_ann(site, "n2", "sundog group suspend web --for 1h --reason patch").stdout
    assert as_ann(site, "n2", "sundog group resume web").returncode == 0
    assert "incidents" in json.loads(as_ann(site, "n2", "sundog incident list --json").stdout)
    assert "ann may not ask for 'rehearse'" in as_ann(site, "n2", "sundog rehearse").stderr
    assert "web.alive: good" in as_ann(site, "n2", "sundog monitor test web.alive").stdout
    for service in ("group:tcp", "resource/exec:tcp,server", "coordinator"):
        assert "Permission denied" in as_ann(site, "n2", f"svcadm restart sundog/{service}").stderr
    assert as_ann(site, "n2", "svcadm disable -t sundog/group:web").returncode == 0
    site.until("web is offline", lambda: site.status("n3")["groups"]["web"]["state"] == "offline", PATIENCE_S)
    site.bring("n1", "n3", PATIENCE_S)
    assert site.sh("n3", "sundog allow ann web --remove --here") == "n3: ann has no rights\n"
    absent = site.lab.exec("n1", ["sundog", "allow", "eve", "web"], check=False)
    assert absent.returncode == 1 and "there is no user eve" in absent.stderr


def test_a_user_who_floods_the_journal_is_refused_and_wipes_nothing(site):
    first = site.sh("n2", "head -n 1 /var/sundog/journal")
    done = site.lab.exec(
        "n2",
        ["setpriv", "--reuid", "ann", "--regid", "10", "--clear-groups", "python3", "-c", FLOOD],
        timeout=PATIENCE_S,
    )
    codes = done.stdout.split()
    assert len(codes) == 800 and set(codes) == {"written", "rate-limited"} and codes.count("written") <= 70
    assert site.sh("n2", "head -n 1 /var/sundog/journal") == first
    assert "ann has sent too many notes" in site.sh("n1", "sundog log --code DENIED -n 1")
    assert "ann has got the right" in site.sh("n2", "cat /var/sundog/audit")


def test_without_settings_the_console_listens_on_localhost_and_not_as_root(site):
    run_documented_commands(site, "n3", "Open the web console")
    console.wait_online(site.lab, "n3")
    listening = [row.split()[1] for row in site.sh("n3", "cat /proc/net/tcp").splitlines() if ":0C33 " in row]
    assert listening == ["0100007F:0C33"]
    site.until(
        "the console's journal belongs to its own user",
        lambda: site.sh("n3", "stat -c %U /var/log/sundog-console/journal", check=False) == "sundogui\n",
    )
    site.sh("n3", "echo 'lisen: 1' > /etc/sundog/console.yaml; svcadm restart sundog/console")
    site.until(
        "an invalid file puts the console in maintenance",
        lambda: site.state("n3", "sundog/console") == "maintenance",
        PATIENCE_S,
    )
    assert "did you mean 'listen'" in site.sh("n3", "cat $(svcs -L sundog/console)")


@pytest.mark.spoils_lab
def test_a_host_in_no_cluster_runs_the_console_and_any_user_runs_the_builder(site):
    lab = site.lab
    site.sh("office", "svcadm disable -s sundog/console; rm -f /etc/sundog/console.yaml; svcadm enable sundog/console")
    console.wait_online(lab, "office")
    site.sh("office", "svcadm disable -s sundog/console")
    pages = lab.exec("office", [*AS_ANN, "/usr/bin/python3", "-c", READ_BUILDER], timeout=PATIENCE_S).stdout
    assert "builder/standalone.js" in pages and 'id="device-types"' in pages


def test_console_outside_the_cluster_authenticates_by_pam_and_shows_a_failover(site):
    def scrape():
        found = text_string_to_metric_families(bob.get("/metrics").text)
        return {
            family.name[len("sundog_") :]: {tuple(sorted(one.labels.values())): one.value for one in family.samples}
            for family in found
            if family.samples
        }

    lab = site.lab
    site.bring("n1", "n3", PATIENCE_S)
    console.start_consoles(lab, "site", NODES[:2])
    console.write_file(
        lab, "office", "/etc/pam.d/sundog", "auth required pam_unix.so nodelay\naccount required pam_unix.so\n"
    )
    with lab.popen("n2", ["sundog", "invite", "--json"], stdout=subprocess.PIPE) as invite:
        try:
            assert json.loads(invite.stdout.readline())["port"] == 3124
        finally:
            invite.kill()
    port = console.forward_port(lab, "10.131.0.9")
    ann, bob = (Browser(port, lab.path("office", "/etc/sundog/console/certificate.pem")) for _ in range(2))
    for user, browser in (("ann", ann), ("bob", bob)):
        console.set_password(lab, "office", user, PASSWORD)
        assert (browser.log_in(user, "wrong").status, browser.log_in(user, PASSWORD).status) == (401, 200)
    assert ann.get("/api/v1/connections").status == 403
    site.sh("office", "usermod -A solaris.sundog.configure bob")
    site.until("bob administers the console", lambda: bob.get("/api/v1/connections").status == 200, PATIENCE_S)
    site.sh("office", "chage -E 1 bob")
    assert bob.post("/api/v1/session", {"user": "bob", "password": PASSWORD}).status == 401
    site.until("his session has ended", lambda: bob.get("/api/v1/connections").status == 401, PATIENCE_S)
    site.sh("office", "chage -E -1 bob")
    assert bob.log_in("bob", PASSWORD).status == 200
    noted = ann.ask("note", "site", group="web", text="hello").text
    assert "ann from 10.131.0.200 (console) by way of office at 10.131.0.9: hello" in noted, noted
    created = ann.post("/api/v1/tokens", {"name": "deploy", "access": "read", "lifetime_s": 3600}).json
    assert created["token"]["id"] in site.sh("office", "cat /var/sundog-console/tokens.json")
    script = Browser(port, lab.path("office", "/etc/sundog/console/certificate.pem"), created["secret"])
    for edit, status in (("s/^ann:/&*LK*/", 401), ("s/^ann:.LK./ann:/", 200)):  # as `passwd -l` and `-u` on illumos
        site.sh("office", f"sed -i '{edit}' /etc/shadow")
        site.until("the token follows", lambda status=status: script.ask("status", "site").status == status, PATIENCE_S)
    assert ann.log_in("ann", PASSWORD).status == 200
    with ann.events() as events:
        lab.kill("n1")
        groups = (event["status"]["groups"] for _, event in events if event["status"])
        assert list(next(one for one in groups if one["web"]["state"] == "online" and one["web"]["owner"] != "n1")) == [
            "web"
        ]
    # No group here is replicated or has several applications. The unit tests of the metrics and of drills cover those.
    expected = {name for name in METRICS if not name.startswith(("replica_", "drill_", "application_"))}
    now = site.until(
        "all metrics are present and count the failover",
        lambda: set(one := scrape()) >= expected and one["group_failovers"].get(("1d", "site", "web")) and one,
        PATIENCE_S,
    )
    assert (
        now["node_up"]["n1", "site"],
        now["vote_answering"]["n1", "node", "site"],
        now["votes_needed"]["site",],
    ) == (0, 0, 2)
    assert now["group_away_seconds"]["1d", "site", "unplanned", "web"] > 0

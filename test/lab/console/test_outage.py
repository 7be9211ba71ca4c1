"""The console agrees with a client that gets no answer through two restarts and a failover."""

import json

import pytest
from playwright.sync_api import expect

from lab.site import Site, layout
from sunlab.lab import Lab
from unit.console.console_server import serve

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600), pytest.mark.xdist_group("console-outage")]

NET = 233
NODES = ("n1", "n2", "n3")
WITHIN_S = 180
#: A broken server starts and keeps running, so only its monitor can tell.
SERVER = """import contextlib, os, socket
with socket.create_server(("", 8080)) as listener:
    while True:
        with listener.accept()[0] as line, contextlib.suppress(OSError):
            if line.recv(4096) and not os.path.exists("/tmp/broken"):
                line.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
"""
#: Prints a line for each answer.
CLIENT = f"""import contextlib, socket, time
while True:
    with contextlib.suppress(OSError), socket.create_connection(("10.{NET}.0.100", 8080), 1) as line:
        line.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
        if line.recv(4096):
            print(time.time(), flush=True)
    time.sleep(0.2)
"""
MORE = """    recovery: {restarts: 2, moves: 1}
    monitors:
      page: {type: http, url: "http://127.0.0.1:8080/", resource: server,
             every: 1s, within: 1m, start_wait: 10s, tries: 1}
"""
#: Collects every state of the cluster, the group and the incidents, however briefly it is shown.
RECORD_STATES = """() => {
    window.states = new Set();
    const labels = ".pill, [data-group=tcp] > span, [aria-label=Incidents] .state";
    const record = () => document.querySelectorAll(labels).forEach((one) => states.add(one.textContent));
    new MutationObserver(record).observe(document.body, {subtree: true, childList: true, characterData: true});
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    server = "exec, start: /usr/bin/python3 /opt/server.py &"
    files = {"/opt/server.py": SERVER}
    file = layout(
        tmp_path_factory.mktemp("out"), "out", NET, NODES, server=server, files=files, more=MORE, timeout_s=20
    )
    clients = {"client": {"addresses": {"public": f"10.{NET}.0.9/24"}}}
    file.write_text(json.dumps({**json.loads(file.read_text()), "clients": clients}))
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        site.asks_each_s = 0.5
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        site.start()
        owner = site.until("the group is online", lambda: site.owner("n3"), WITHIN_S)
        site.until("the monitor has passed", lambda: monitor_state(site, owner) == "good", WITHIN_S)
        yield site


def monitor_state(site, node):
    return site.status(node)["groups"]["tcp"]["monitors"].get("page", {}).get("state")


@pytest.fixture(scope="module")
def console(site, tmp_path_factory):
    socket = f"/proc/{site.lab.pid('n3')}/root/run/sundog/control"
    with serve({"site": [socket]}, tmp_path_factory.mktemp("console")) as served:
        yield served


@pytest.fixture
def count_answers(site, tmp_path):
    """Poll the service from outside the cluster. Yield a function that returns the number of answers so far."""
    file = tmp_path / "answers"
    with (
        file.open("w") as output,
        site.lab.popen("client", ["/usr/bin/python3", "-c", CLIENT], stdout=output) as client,
    ):
        yield lambda: len(file.read_text().splitlines())
        client.terminate()


def test_the_page_is_critical_and_the_incident_open_until_the_client_has_an_answer(window, site, count_answers):
    health = window.main.locator(".pill")
    incidents = window.field("Incidents").locator(".state")
    first = site.owner("n3")
    window.go("cluster/site/overview")
    site.until("the client has an answer", count_answers, WITHIN_S)
    expect(health).to_have_text("healthy")

    for node in NODES:
        site.sh(node, "touch /tmp/broken")
    expect(health).to_have_text("critical")
    window.page.evaluate(RECORD_STATES)
    answers = count_answers()
    site.until("the group has failed over", lambda: site.owner("n3") not in (None, first), WITHIN_S)
    second = site.owner("n3")

    def count_restarts(node):
        return sum(entry["code"] == "RESTARTING" for entry in site.read_journal(node))

    site.until("the check has failed on the new owner too", lambda: count_restarts(second), WITHIN_S)
    expect(window.chip(second, "tcp")).to_be_visible()
    assert (count_restarts(first), count_answers()) == (2, answers)
    states = set(window.page.evaluate("[...states]"))
    assert {"critical", "open"} <= states and not states & {"healthy", "degraded", "online", "over"}, states

    for node in NODES:  # a retry may already be taking the group to the third node
        site.sh(node, "rm /tmp/broken")
    site.until("the client has an answer again", lambda: count_answers() > answers, WITHIN_S)
    expect(incidents).to_have_text(["over"])
    window.button("Clear").click()
    window.confirm("Clear")
    expect(health).to_have_text("healthy")

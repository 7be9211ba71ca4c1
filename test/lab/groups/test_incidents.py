"""Every node, the console's API and /metrics report the same incident history."""

import json
import time

import pytest
from prometheus_client.parser import text_string_to_metric_families

from lab.health_observer import observing
from lab.site import Site, layout
from sundog.errors import SundogError
from sunlab.lab import Lab, LabError

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
NODES = ("n1", "n2", "n3")
#: The probe of a database that hangs: its result is unknown until the file `refuses` appears.
PROBE = """test -e /var/tmp/refuses && { echo no answer; exit 1; }
test -e /var/tmp/hangs && sleep 100
echo serves
"""
#: The timeout of the check. A good check that uses most of its timeout raises a warning for a day, and the cluster
#: would not be "ok" again.
CHECK_S = 8
SERVER = (
    f"exec, start: /usr/bin/sleep 100000 &, probe: /usr/bin/sh /opt/probe, watch: {{every: 1s, within: {CHECK_S}s}}"
)
LATER = "  later: {nodes: [n1, n2, n3], resources: {server: {type: exec, start: /usr/bin/sleep 100001 &}}}"
HANGS_S = 6
WITHIN_S = 120


@pytest.fixture(scope="module")
def observer(tmp_path_factory):
    folder = tmp_path_factory.mktemp("incidents")
    with Lab.up(
        layout(
            folder,
            "inc",
            147,
            NODES,
            server=SERVER,
            files={"/opt/probe": PROBE},
            timeout_s=4,
            more="recovery: {restarts: 0}",
        )
    ) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.asks_each_s = 0.5
        site.start()
        site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        with observing(site, tmp_path_factory.mktemp("console")) as observer:
            yield observer


def without_ages(reply):
    """An incident has its present problems, whose age grows from one request to the next."""
    return json.loads(json.dumps(reply), object_hook=lambda one: {**one, "since_s": None})


def wait_for_agreement(observer, op, key, claim, **words):
    """Wait until every node and the console's API give the same reply, and `claim` holds for it. Return the reply."""
    site = observer.site

    def answer():
        try:
            first = site.control("n1").ask(op=op, **words)[key]
            if not claim(first):
                return None
            others = [site.control(node).ask(op=op, **words)[key] for node in NODES[1:]]
        except (LabError, SundogError):
            return None
        others.append(observer.client.ask(op, "site", **words).json.get(key))
        return [first] if all(without_ages(one) == without_ages(first) for one in others) else None

    return site.until(f"all sources agree on the {key}", answer, WITHIN_S)[0]


def wait_until_settled(observer):
    """Wait until the cluster is healthy and has no open incident. Return the owner and the incident IDs so far."""
    observer.until("ok", commands=False)
    found = wait_for_agreement(observer, "incidents", "incidents", lambda found: all(one["ended"] for one in found))
    return observer.site.owner("n1"), [one["id"] for one in found]


def wait_for_downtime_metric(observer, group):
    """Wait until /metrics has the downtime of the group's incidents. Return it."""
    incidents = observer.site.control("n1").ask(op="incidents")["incidents"]
    away_s = sum(outcome["away_s"] for one in incidents for outcome in one["groups"] if outcome["group"] == group)
    labels = {"cluster": "site", "group": group, "window": "1d", "cause": "unplanned"}

    def scraped():
        return sum(
            one.value
            for family in text_string_to_metric_families(observer.client.get("/metrics").text)
            for one in family.samples
            if (one.name, one.labels) == ("sundog_group_away_seconds", labels)
        )

    # The metric and each incident are rounded to 0.1 s separately.
    expected = pytest.approx(away_s, abs=0.05 * (len(incidents) + 1))
    observer.site.until("/metrics has the downtime", lambda: scraped() == expected, WITHIN_S)
    return away_s


def reboot(site, node):
    site.lab.boot(node)
    site.lab.wait_booted(node, 60)


def test_power_cut_has_one_incident_id_and_a_group_created_later_has_no_downtime(observer):
    site = observer.site
    owner, _ = wait_until_settled(observer)
    other = next(node for node in NODES if node != owner)
    site.lab.kill(owner)
    site.until("the group is online elsewhere", lambda: site.owner(other) not in (None, owner), WITHIN_S)
    mailed = site.control(other).ask(op="incidents")["incidents"][-1]
    reboot(site, owner)
    cut = wait_for_agreement(
        observer, "incidents", "incidents", lambda found: found and found[-1]["nodes"] and found[-1]["nodes"][0]["back"]
    )[-1]
    assert (cut["id"], cut["nodes"][0]["node"], cut["late"]) == (mailed["id"], owner, False)
    assert json.loads(site.sh(owner, f"sundog incident show {mailed['id']} --json"))["incident"] == cut
    assert wait_for_downtime_metric(observer, "tcp") >= cut["groups"][0]["away_s"] >= 3

    text = site.lab.path(other, "/etc/sundog/cluster.yaml").read_text().replace("groups:\n", f"groups:\n{LATER}\n")
    site.lab.exec(
        other,
        ["/bin/sh", "-c", "cat > /var/tmp/new.yaml; sundog apply --yes /var/tmp/new.yaml"],
        input=text,
        timeout=WITHIN_S,
    )
    (start,) = wait_for_agreement(observer, "timeline", "moves", bool, group="later")
    assert (start["from"], start["away_s"], [one["kind"] for one in start["phases"]]) == (None, None, ["started"])
    assert wait_for_downtime_metric(observer, "later") == 0


def test_drain_and_init_6_are_no_incident(observer):
    site = observer.site
    owner, before = wait_until_settled(observer)
    other = next(node for node in NODES if node != owner)
    site.lab.exec(other, ["sundog", "node", "drain", owner, "--reason", "patches"], timeout=WITHIN_S)
    site.sh(owner, "init 5", check=False)  # like `init 6`, but the test decides when the host boots

    def is_out():
        found = site.control(other).ask(op="incidents", planned=True)["incidents"]
        return any(node["node"] == owner and not node["back"] for one in found for node in one["nodes"])

    site.until("the node is out", is_out, WITHIN_S)
    site.until("the host is off", lambda: owner not in site.lab.init_pids(), WITHIN_S)
    reboot(site, owner)
    site.sh(other, f"sundog node resume {owner}")
    assert wait_until_settled(observer)[1] == before
    planned = wait_for_agreement(observer, "incidents", "incidents", lambda found: found[-1]["nodes"], planned=True)
    assert planned[-1]["asked"] and planned[-1]["headline"] == f"{owner} is back"


def test_downtime_of_a_hanging_database_counts_from_its_last_good_check(observer):
    site = observer.site
    owner, before = wait_until_settled(observer)
    site.sh(owner, "sundog group restart tcp")  # planned work separates this failure from a recent incident

    def check():
        return site.status(owner).get("groups", {}).get("tcp", {}).get("watch", {}).get("server", {}).get("state")

    site.until("the server's check is good", lambda: check() == "good", WITHIN_S)
    site.sh(owner, "touch /var/tmp/hangs")
    site.until("the server's check is unknown", lambda: check() == "unknown", WITHIN_S)
    time.sleep(HANGS_S)
    site.sh(owner, "touch /var/tmp/refuses")
    hang = wait_for_agreement(
        observer,
        "incidents",
        "incidents",
        lambda found: len(found) > len(before) and found[-1]["ended"] and found[-1]["groups"][0]["node"] != owner,
    )[-1]
    away_s = hang["groups"][0]["away_s"]
    assert away_s > HANGS_S + CHECK_S and hang["headline"].startswith(f"resource server of tcp failed on {owner}")
    moves = wait_for_agreement(observer, "timeline", "moves", lambda moves: moves[-1]["from"] == owner, group="tcp")
    assert moves[-1]["away_s"] == pytest.approx(away_s, abs=0.1)
    assert wait_for_downtime_metric(observer, "tcp") >= away_s
    site.sh(owner, "rm /var/tmp/hangs /var/tmp/refuses; sundog group clear tcp")

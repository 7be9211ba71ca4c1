"""Upgrades Solaris hosts from an earlier release to this tree one by one, while groups run and a client polls."""

import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import pytest

from lab.client import start_polling, stop_polling
from lab.released_package import installing_release
from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from sundog.core.ledger import formats
from sundog.core.messages.effects import VoteState
from sundog.daemon._vote_file.vote_store import _HEADER, SLOT_BYTES
from sundog.net import codec
from sundog.resource._callers.smf_instances import method_line
from sundog.solaris.smf import unquote_value
from sunlab import image
from sunlab.lab import Lab
from sunlab.platform import UNDOCUMENTED_DUMP_FILE
from sunlab.smf.configd import incomplete_instances

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

FIRST = "686187b5c8fc1bf045db36af34c12ee2aba9879b"
SECOND = "f176ad1b9b17b8b1fc03bf9baee842e5ba656a73"
THIRD = "b542f470eea508587333fdb01588e778faf58f70"
FOURTH = "217b95d7a60746c37b9712b391cfc786df06b738"
FIFTH = "6100036e5bf564697ec66766ef6a2f2501656c3f"
SIXTH = "d2152636d295cb5fd17fa7fb2462b63956cd0a38"
SEVENTH = "15d44a9e79b8c0b2cbff2b8e3eb49bb0fef3c752"
EIGHTH = "3cdd9130d9e3050d508fd5b032bf40193f26f4bd"
BUILDS_OF_010 = (FIRST, SECOND)
NET = 99
NODES = ("n1", "n2", "n3")
#: The services that the package restarts at an upgrade (pkg/build).
RESTARTED = "sundog/failfast sundog/coordinator"
#: The two nodes that run a group, and so have a deadline, run for a while with only this service restarted.
RESTARTED_FIRST = {"n1": "sundog/coordinator", "n2": "sundog/failfast"}
SECOND_GROUP = "  other: {nodes: [n2], resources: {server: {type: exec, start: /usr/bin/sleep 100000 &}}}"
#: Under 0.1.0, SMF repeats the rules of `slow` and `guarded` endlessly, and puts that of `quick` into maintenance.
COMMAND_GROUPS = """
  slow:
    nodes: [n1, n3]
    resources:
      server: {type: exec, start: /usr/bin/sleep 100000 &}
      rule:
        type: exec
        start: /usr/bin/sleep 2; cd /var/tmp; while test -f hold; do touch held; sleep 1; done; echo add >> slow
        timeout: 9m
  guarded:
    nodes: [n1, n3]
    resources:
      server: {type: exec, start: /usr/bin/sleep 100000 &}
      rule: {type: exec, start: /usr/bin/sleep 2}
  quick:
    nodes: [n3]
    resources:
      server: {type: exec, start: /usr/bin/sleep 100000 &}
      rule: {type: exec, start: /usr/bin/echo add >> /var/tmp/quick, stop: /usr/bin/false}
  daemon:
    nodes: [n1, n3]
    resources:
      server: {type: exec, start: /usr/bin/sh -c 'test -f /var/tmp/broken || exec sleep 100000 & sleep 0.5'}
"""
REPEATED_GROUPS = """
  routed:
    nodes: [n1, n3]
    resources:
      server: {type: exec, start: /usr/bin/sleep 100000 &}
      rule:
        type: exec
        start: /usr/bin/sleep 2; echo add >> /var/tmp/routed
        stop: /usr/bin/echo delete >> /var/tmp/routed
  pinned:
    nodes: [n1]
    resources:
      server: {type: exec, start: /usr/bin/sleep 200000 &}
      rule:
        type: exec
        start: /usr/bin/sleep 2; cd /var/tmp; while test -f hold; do touch held; sleep 1; done
        timeout: 9m
"""


@pytest.fixture
def more_groups() -> str:
    return ""


@pytest.fixture
def old(commit: str, more_groups: str, tmp_path: Path) -> Iterator[Site]:
    """Yield three hosts with the package of that release, and a group on n1."""
    place = layout(
        tmp_path,
        "older",
        NET,
        NODES,
        server="exec, start: /usr/bin/python3 -m http.server 8000 &",
        timeout_s=RESTARTS_WITHIN_S,
        platform="solaris11.4",
        more=SECOND_GROUP + more_groups,
        files={incomplete_instances.FILE: incomplete_instances.PLAIN, UNDOCUMENTED_DUMP_FILE: "accept"},
    )  # the first two releases work on no other Solaris
    with ExitStack() as stack:
        with installing_release(commit, tmp_path):
            lab = stack.enter_context(Lab.up(place))
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.start()
        site.until("the group is online on n1", lambda: site.owner("n2") == "n1", 60)
        site.until("the other one is online on n2", lambda: Site(lab, NODES, "other").owner("n2") == "n2", 60)
        yield site


def replace_package(site: Site, node: str, package: Path) -> None:
    tree = subprocess.run(["tar", "-c", "-C", str(package), "."], capture_output=True, check=True).stdout
    line = "rm -rf /usr/lib/sundog/lib && tar -x --no-same-owner --keep-directory-symlink -C /"
    unpack = site.lab.popen(node, ["/bin/sh", "-c", line], stdin=subprocess.PIPE)
    unpack.communicate(tree, timeout=30)
    assert unpack.returncode == 0
    site.sh(node, "svccfg import /lib/svc/manifest/system/sundog")


def upgrade(site: Site, node: str, package: Path) -> None:
    """Upgrade the node as pkg(1) does: replace the files, import the manifests, and restart the listed services."""
    replace_package(site, node, package)
    first = RESTARTED_FIRST.get(node, "")
    if first:
        site.sh(node, f"svcadm restart {first}")
        await_mixed_releases(site, node)
    site.sh(node, f"svcadm restart {RESTARTED.replace(first, '')}")


def await_mixed_releases(site: Site, node: str) -> None:
    """Wait until users can reach neither private socket, and the coordinator still extends failfast's deadline."""

    def deadline() -> str:
        return site.sh(node, "od -An -N8 -tx1 /var/run/sundog/deadline")

    site.until(
        "the control socket is the only one that users can reach",
        lambda: site.sh(node, "find /var/run/sundog -maxdepth 1 -type s ! -name control", check=False) == "",
        60,
    )
    assert site.sh(node, "stat -c %a /var/run/sundog/private") == "700\n"
    seen = set()
    site.until("the deadline moves", lambda: seen.add(deadline()) or len(seen) > 2, 60)


def has_new_coordinator(site: Site, node: str, pid: str) -> bool:
    """Return whether a coordinator other than `pid` has a lease on the node."""
    return site.pid(node) not in ("", pid) and bool(site.status(node).get("lease_s"))


def has_new_methods(site: Site, node: str, instance: str) -> bool:
    running = site.sh(node, f"svcprop -p start/exec {instance}")
    return unquote_value(running.strip()) == method_line("exec", "start")


def missing_reports(site: Site) -> set:
    """Return the nodes for which n3 has no health report, each with whether that is planned."""
    return {
        (one["node"], one["planned"])
        for one in site.status("n3").get("problems", ())
        if one["code"] == "report-missing"
    }


@pytest.mark.parametrize(
    "commit",
    [
        FIRST,
        SECOND,
        THIRD,
        FOURTH,
        FIFTH,
        SIXTH,
        SEVENTH,
        pytest.param(EIGHTH, marks=[pytest.mark.smoke, pytest.mark.slow]),
    ],
    ids=["first", "second", "third", "fourth", "fifth", "sixth", "seventh", "eighth"],
)
def test_rolling_upgrade_loses_no_client_request(old: Site, commit: str, tmp_path: Path) -> None:
    package = tmp_path / "package"
    image.install_product(package)
    instance = "sundog/resource/exec:" + ("tcp.server" if commit in BUILDS_OF_010 else "tcp,server")
    server = old.sh("n1", f"svcs -Hp {instance}").split("\n")[1].split()[1]
    booted = old.lab.init_pids()
    client = start_polling(old.lab, "n2", f"10.{NET}.0.100", 8000)
    assert ("monitor" in old.sh("n1", "svcs -a")) == (commit != FIRST), "the first release has none"
    for node in ("n3", "n1", "n2"):
        pid = old.pid(node)
        upgrade(old, node, package)
        old.until(f"{node} is back", partial(has_new_coordinator, old, node, pid))
        assert old.owner(node) == "n1"
        if node == "n3" and commit in BUILDS_OF_010:
            old.until(
                "n3 shows the missing reports as planned", lambda: missing_reports(old) == {("n1", True), ("n2", True)}
            )
        if node == "n3" and commit == FIRST:
            output = old.sh(node, f"sundog node add n4 --address 10.{NET}.0.4 2>&1 || true")
            assert "earlier version" in output, output
    old.until(
        "all nodes use the new format",
        lambda: all(old.control(node).quorum()["format"] == formats.NEWEST for node in NODES),
    )
    old.until("all nodes report", lambda: missing_reports(old) == set())
    assert "FORMAT" in old.sh("n1", "sundog log -n 100")
    for node in NODES:  # the first release's exec had no stop_timeout, and svccfg ignores its new manifest
        old.until(f"{node} has the new methods", partial(has_new_methods, old, node, instance))
    assert old.lab.init_pids() == booted
    assert stop_polling(client) == ""
    assert old.sh("n1", f"svcs -Hp {instance}").split("\n")[1].split()[1] == server
    old.sh("n1", "sundog group move tcp --node n3")
    old.until("the group is online on n3", lambda: old.owner("n1") == "n3")
    for node in NODES:
        assert "solaris.smf.manage.sundog/tcp" in old.sh(
            node, "svcprop -c -p general_ovr/modify_authorization sundog/group:tcp"
        )
        assert '-c "kill ' in unquote_value(old.sh(node, "svcprop -p stop/exec sundog/coordinator:default"))
        assert "sundog/shutdown-order" in old.sh(node, f"svcs -d {COORDINATOR} | grep ^online")
    if commit in BUILDS_OF_010:
        check_instance_names_of_an_added_group(old)


def check_instance_names_of_an_added_group(site: Site) -> None:
    """Check that each host names the instances of a new group in its own form.

    n1 loses its instances and the record of their form, like a reinstalled host. The other hosts keep the dots.
    """
    site.sh(
        "n1",
        f"svcadm disable -s {COORDINATOR} && rm /var/sundog/dotted-instances /var/run/sundog/laid_out "
        "&& for one in $(svcs -Ho fmri '*sundog/group:*' '*sundog/resource/*'); do svccfg delete $one; done "
        f"&& svcadm enable {COORDINATOR}",
    )
    site.until("n1 is back", lambda: site.status("n1").get("lease_s"), 60)
    added = "  db:\n    nodes: [n3, n1, n2]\n    resources:\n      app: {type: exec, start: /usr/bin/sleep 100000 &}\n"
    site.lab.exec("n3", ["/bin/sh", "-c", "cat /etc/sundog/cluster.yaml - > /var/tmp/new.yaml"], input=added)
    site.lab.exec("n3", ["/usr/sbin/sundog", "apply", "/var/tmp/new.yaml"], timeout=120)
    assert [site.sh(node, "svcs -Ho inst '*/exec:db*'").strip() for node in NODES] == ["db,app", "db.app", "db.app"]
    db = Site(site.lab, NODES, "db")
    db.until("the new group is online", lambda: db.owner("n3"), 60)
    db.bring("n1", "n3", 60)


def read_vote_state(site: Site, node: str) -> str:
    """Return the records in both slots of the node's vote file, as text."""
    raw = Path(f"/proc/{site.lab.pid(node)}/root/var/sundog/ledger").read_bytes()
    records = []
    for offset in (0, SLOT_BYTES):
        length = _HEADER.unpack_from(raw, offset)[2]
        with suppress(codec.FrameError):  # the slot is being written
            records.append(codec.unpack(VoteState, raw[offset + _HEADER.size :][:length]))
    return repr(records)


def has_placeholder(site: Site, node: str, group: str) -> bool:
    """Return whether the group's one-shot is online, and has a process that keeps SMF from repeating it."""
    rows = site.sh(node, f"svcs -Hp -o state exec:{group}.rule").splitlines()
    return rows[0].strip() == "online" and len(rows) == 2


@pytest.mark.parametrize("commit, more_groups", [(SECOND, COMMAND_GROUPS)], ids=["second"])
def test_start_that_leaves_no_process_needs_no_edit_and_a_dead_server_still_fails(old: Site, tmp_path: Path) -> None:
    package = tmp_path / "package"
    image.install_product(package)
    slow = Site(old.lab, NODES, "slow")
    # A method that begins amid the replacement of its files fails. `slow` avoids that, and the others are suspended.
    # `quick` comes first, because 0.1.0 would begin its recovery within seconds.
    for group, node in (("quick", "n3"), ("guarded", "n1")):
        Site(old.lab, NODES, group).until_owner("n2", node)
        old.sh("n1", f"sundog group suspend {group} --for 1h --reason upgrade")
    for group in ("slow", "daemon"):
        Site(old.lab, NODES, group).until_owner("n2", "n1")
    servers = [old.sh(node, "pgrep -f 'slee[p] 100000'") for node in NODES]
    old.sh("n1", "touch /var/tmp/hold")
    old.until("the start of slow waits", lambda: old.sh("n1", "ls /var/tmp/held", check=False))
    for node in ("n3", "n1", "n2"):
        pid = old.pid(node)
        upgrade(old, node, package)
        old.until(f"{node} is back", partial(has_new_coordinator, old, node, pid))
        old.sh(node, "svcadm restart sundog/monitor; rm -f /var/tmp/hold")
    old.sh("n1", "sundog group resume guarded && sundog group resume quick")
    old.until("guarded has settled", lambda: has_placeholder(old, "n1", "guarded"), 60)
    old.until("slow has settled", lambda: has_placeholder(old, "n1", "slow"), 60)
    old.until("quick has settled", lambda: has_placeholder(old, "n3", "quick"), 60)
    assert "GROUP-STOPPING" not in old.sh("n1", "sundog log -n 1000")
    assert [old.sh(node, "pgrep -f 'slee[p] 100000'") for node in NODES] == servers
    old.until("the ledger knows the server", lambda: "program server " in read_vote_state(old, "n3"), 60)

    old.sh("n3", "touch /var/tmp/broken")
    old.lab.kill("n1")
    slow.until("slow has failed over", lambda: slow.owner("n3") == "n3", 60)
    old.until(
        "the dead server is noticed", lambda: "/usr/bin/sh left no process" in old.sh("n3", "sundog log -n 100"), 60
    )
    assert Site(old.lab, NODES, "daemon").owner("n3") is None
    old.sh("n3", "sundog group offline quick --force", check=False)
    old.until("the failed stop is unproven", lambda: "unproven" in old.sh("n3", "sundog resource list quick"), 60)
    old.sh("n3", "sundog resource confirm-stop quick.rule --yes")
    assert has_placeholder(old, "n3", "slow")
    assert old.sh("n3", "cat /var/tmp/slow") == "add\n"


@pytest.mark.parametrize("commit, more_groups", [(FIRST, REPEATED_GROUPS)], ids=["first"])
def test_start_that_leaves_no_process_needs_one_switchover_without_suspend(old: Site, tmp_path: Path) -> None:
    package = tmp_path / "package"
    image.install_product(package)
    routed = Site(old.lab, NODES, "routed")
    routed.until_owner("n2", "n1")
    old.until("SMF repeats the start", lambda: old.sh("n1", "cat /var/tmp/routed").count("add") > 1)
    # `pinned` shows that only the replacement of the files needs the move: none of its methods begins in that time.
    Site(old.lab, NODES, "pinned").until_owner("n2", "n1")
    server = old.sh("n1", "touch /var/tmp/hold; pgrep -f 'slee[p] 200000'")
    old.until("the start of pinned waits", lambda: old.sh("n1", "ls /var/tmp/held", check=False))
    booted = old.lab.init_pids()
    for node in ("n3", "n1", "n2"):
        pid = old.pid(node)
        upgrade(old, node, package)
        old.until(f"{node} is back", partial(has_new_coordinator, old, node, pid))
        if node == "n3":
            assert routed.owner("n3") == "n1"
            old.sh("n3", "sundog group move routed --node n3")
        routed.until_owner(node, "n3")
        old.sh(node, "rm -f /var/tmp/hold")
    old.until("pinned has settled", lambda: has_placeholder(old, "n1", "pinned"), 60)
    assert old.sh("n1", "pgrep -f 'slee[p] 200000'") == server
    old.until(
        "all nodes use the new format",
        lambda: all(old.control(node).quorum()["format"] == formats.NEWEST for node in NODES),
    )
    assert has_placeholder(old, "n3", "routed")
    assert old.sh("n3", "cat /var/tmp/routed") == "add\n"
    assert old.lab.init_pids() == booted

    old.sh("n1", "rm /var/tmp/routed")
    routed.until_fit("n1", "n3")
    old.sh("n3", "sundog group move routed --node n1")
    old.until("the group has settled on n1", lambda: has_placeholder(old, "n1", "routed"))
    assert old.sh("n1", "cat /var/tmp/routed") == "add\n"
    assert old.sh("n3", "cat /var/tmp/routed") == "add\ndelete\n"


ADDRESS_GROUPS = "".join(
    f"\n  on-{node}: {{nodes: [{node}], resources: {{ip: {{type: floating-ip, address: 10.{NET}.0.11{node[1]}/24}}}}}}"
    for node in ("n1", "n3")
)


@pytest.mark.parametrize("commit, more_groups", [(SIXTH, ADDRESS_GROUPS)], ids=["sixth"])
def test_release_stops_nothing_while_versions_are_mixed(old: Site, tmp_path: Path) -> None:
    def release(node: str, owner: str) -> str:
        old.until("the group is online", lambda: Site(old.lab, NODES, f"on-{owner}").owner(node) == owner)
        output = old.sh(node, f"sundog group remove on-{owner} --keep-running --yes 2>&1", check=False)
        assert f"10.{NET}.0.11{owner[1]}/24" in old.sh(owner, "ipadm show-addr"), output
        return output

    package = tmp_path / "package"
    image.install_product(package)
    pid = old.pid("n3")
    upgrade(old, "n3", package)
    old.until("n3 is back", partial(has_new_coordinator, old, "n3", pid))
    assert "earlier version" in release("n3", owner="n1")
    assert "earlier version" in release("n1", owner="n3")
    replace_package(old, "n1", package)  # the old coordinator now has the new methods
    release("n2", owner="n1")
    assert {"on-n1", "on-n3"} & old.status("n2")["groups"].keys() == {"on-n3"}


@pytest.mark.parametrize("commit", [EIGHTH], ids=["eighth"])
def test_requests_and_reports_pass_between_the_versions(old: Site, tmp_path: Path) -> None:
    package = tmp_path / "package"
    image.install_product(package)
    booted = old.lab.init_pids()
    pid = old.pid("n3")
    upgrade(old, "n3", package)
    old.until("n3 is back", partial(has_new_coordinator, old, "n3", pid))
    for owner, asking in ("n3", "n2"), ("n1", "n3"):
        old.sh("n3", f"sundog group move tcp --node {owner} --accept-outage")
        for verb in "restart", "stop", "start":
            old.sh(asking, f"sundog resource {verb} tcp.server")
    old.sh("n3", "sundog node drain n3 --reason test --accept-outage && sundog node resume n3")
    old.sh("n1", "sundog resource stop tcp.ip --yes")
    old.sh("n3", f"ipadm create-addr -t -T static -a 10.{NET}.0.100/24 net0/stray")
    assert "outside the cluster on n3" in old.sh("n2", "sundog resource start tcp.ip 2>&1", check=False)
    assert [old.status(node)["counters"]["dropped"] for node in NODES] == [{}] * len(NODES)
    assert old.lab.init_pids() == booted

"""A daemon of the last release can still load the modules that it imports late, after pkg(1) has replaced them."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from unit.compatibility.mixed_library import Library, RunningDaemon
from unit.compatibility.releases import COMMITS

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
TOP = HERE.parents[2]
#: Each daemon, and the packages from which it loads modules by their names.
PLUGINS = {
    "sundog.daemon.main": [f"sundog.{name}" for name in ("resource", "monitor", "fence", "alert", "daemon.operations")],
    "sundog.monitord.loop": ["sundog.resource", "sundog.monitor"],
    "sundog.alertd.main": ["sundog.alert"],
    "sundog.replicad.main": [],
    "sundog.failfast.main": [],
    "sundog.console.app": [],
}
#: What each new module misses in a daemon of the latest release, which must not load it late while it runs groups.
#: docs/upgrade.md therefore says to change no configuration during a node's upgrade. Give each its reason in a comment.
NEVER_REACHED = {
    # The coordinator loads it with the first pool of its configuration, and monitord runs no start or preflight.
    "resource.parts._pool.pool_stale_check": {
        "behind",
        "core.ledger.device_tags:lost_half_key",
        "core.ledger.device_tags:written_tags",
        "lost_half_key",
        "record_given_up",
        "solaris.storage.pool_disk_cache:record_given_up",
        "unconfirmed",
        "written_tags",
    },
    # A daemon loads a type with the first such resource of its configuration, and monitord runs no start.
    "resource.service": {"follow_zone_boot", "withdraw"},
    "resource.parts.ocf.start_stop": {"withdraw"},
    # `later` is a field of a message there, and not a member of any class.
    "resource.parts._zone.root_snapshot": {"later"},
    # Only alertd has the old model without the old parser, and it parses nothing but the settings of alerts.
    "config.lease_doubts": {"is_shared_storage"},
    "config.load": {"lost_half", "no_tie_breaker", "unconfirmed_shares"},
    "config.replicas": {"lacks_max_loss"},
    "config.risks": {"config.replica_routes:suggest_max_loss", "lacks_max_loss", "lost_half", "no_tie_breaker"},
    "config.share_access": {"unconfirmed_shares"},
}
#: These gaps can fail a request that only reads, until the daemon has restarted.
FAILS_A_QUERY = {
    "incident._takeover_sentences": {"has_replica_loss"},
    "incident.render": {"has_replica_loss"},
    "clusterpro.importer.conversion": {"clusterpro.importer.sections.fencing:require_fencing_for_ping_targets"},
}


@pytest.fixture(scope="module")
def packaged_library(tmp_path_factory):
    """The Python library as the package delivers it, with the forwarding modules."""
    directory = tmp_path_factory.mktemp("packaged")
    manifest = (TOP / "pkg/sundog.p5m").read_text(encoding="utf-8")
    for source, path in re.findall(r"(?m)^file (\S+) path=usr/lib/sundog/lib/(\S+)", manifest):
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TOP / source, directory / path)
    return directory


@pytest.mark.parametrize("daemon", [f"sundog.{name}.main" for name in ("daemon", "monitord", "alertd", "replicad")])
def test_late_imports_succeed_after_the_upgrade(daemon, library_of, packaged_library):
    done = subprocess.run(
        [sys.executable, "-I", HERE / "late_imports.py", library_of(max(COMMITS)), packaged_library, daemon],
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stderr) == (0, "")
    assert "sundog.resource.parts.stop_blockers" in done.stdout.split()


@pytest.fixture(scope="module")
def latest_daemons(library_of):
    old = Library(library_of(max(COMMITS)))
    new = Library(TOP / "lib")
    return [RunningDaemon(old, new, program, plugins) for program, plugins in PLUGINS.items()]


def test_every_mixture_of_old_and_new_modules_fits_together(latest_daemons):
    gaps = {}
    for gap in set().union(*(daemon.find_gaps() for daemon in latest_daemons)):
        module, name = re.fullmatch(r"new (\S+) uses (\S+), which .*", gap.replace("sundog.", "")).groups()
        gaps.setdefault(module, set()).add(name)
    assert gaps == NEVER_REACHED | FAILS_A_QUERY


def test_moved_modules_that_are_imported_late_are_forwarded(latest_daemons, packaged_library):
    late = set().union(*(daemon.list_late_modules() for daemon in latest_daemons))
    assert sorted(late - Library(packaged_library).files.keys()) == [], "add these to FORWARDED in pkg/generate"


def test_forwarding_modules_are_plain_aliases_for_new_processes(packaged_library):
    program = (
        "import sys; sys.path.insert(0, sys.argv[1]); import sundog.link.zookeeper as old; "
        "print(old is sys.modules[old.__name__], old.__name__)"
    )
    done = subprocess.run([sys.executable, "-I", "-c", program, packaged_library], capture_output=True, text=True)
    assert done.stdout == "True sundog.quorum.zookeeper\n", done.stderr


#: While the successor is being loaded, a second thread imports the old path, and finds the forwarding module.
TWO_THREADS = """
import sys, threading
sys.path.insert(0, sys.argv[1])
import sundog.resource.parts

def check():
    from sundog.resource.parts.pool_nfs_check import check_uncovered

def overlap(event, arguments):
    if event == "import" and arguments[0].endswith("_pool.pool_nfs_check"):
        second.start()
        second.join(0.5)

second = threading.Thread(target=check)
sys.addaudithook(overlap)
check()
second.join()
"""


def test_two_threads_can_import_a_forwarding_module_at_once(packaged_library):
    done = subprocess.run([sys.executable, "-I", "-c", TWO_THREADS, packaged_library], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")

"""The package on a running host: an upgrade compiles nothing inside the lease, and an uninstall leaves nothing."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.checkout import TOP
from lab.released_package import REPOSITORY, offer_package
from lab.site import RESTARTS_WITHIN_S, Site, layout
from sundog.version import VERSION
from sunlab.commands.pkg import PHASE_HOOK
from sunlab.ips.manifest import Action, Manifest
from sunlab.ips.repository import Repository
from sunlab.lab import Lab, LabError

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]

NEWER = f"{VERSION}-0.1"
#: Imports the daemons as the launcher does, and prints each file that Python has to compile.
COMPILED_ON_IMPORT = """python3 -IB -c '
import sys
sys.addaudithook(lambda event, given: event == "compile" and "/sundog/" in str(given[1]) and print(given[1]))
sys.path.insert(0, "/usr/lib/sundog/lib")
import sundog.daemon.main, sundog.failfast.main, sundog.monitord.main, sundog.method'"""


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with Lab.up(layout(tmp_path, "pkg", 86, ("n1",), timeout_s=RESTARTS_WITHIN_S)) as lab:
        lab.wait_booted("n1", 60)
        found = Site(lab, ("n1",))
        found.sh("n1", "svcadm enable -r sundog")
        found.until("the group is online", lambda: found.owner("n1"), 90)
        yield found


def publish_without_byte_code(site: Site, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Publish to /var/tmp/repo a package as a build host with another Python would make it.

    It carries only the two libraries that the daemons need.
    """
    monkeypatch.syspath_prepend(TOP / "pkg")
    import layout as package
    import wheels

    needed = [wheel for wheel in wheels.fetch() if wheel.name.lower().startswith(("pyyaml-", "click-"))]
    actions = package.lay_out(
        package.Source(TOP, TOP / "lib"), package.Release(NEWER, "newer", "2020-01-01"), needed, [], folder / "proto"
    )
    Repository.create(str(folder / "repo"))
    repository = Repository(str(folder / "repo"))
    repository.set_publisher("sundog")
    repository.publish(Manifest(Action(*action) for action in actions), [folder / "proto"])
    shutil.copytree(folder / "repo", f"/proc/{site.lab.pid('n1')}/root/var/tmp/repo")


def pkg(site: Site, *words: str) -> "subprocess.CompletedProcess[str]":
    return site.lab.exec("n1", ["pkg", *words], check=False, timeout=120)


def test_upgrade_compiles_before_the_daemons_restart_and_uninstall_leaves_nothing(
    site: Site, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert site.sh("n1", COMPILED_ON_IMPORT) == ""
    publish_without_byte_code(site, tmp_path, monkeypatch)
    boot = site.lab.pid("n1")
    coordinator = site.pid("n1")
    assert pkg(site, "update").returncode == 4
    assert pkg(site, "set-publisher", "-g", "/var/tmp/repo", "sundog").returncode == 0
    assert pkg(site, "update", "--deny-new-be", "sundog").returncode == 0
    site.until("the old coordinator has ended", lambda: site.pid("n1") != coordinator, 120)
    assert site.sh("n1", COMPILED_ON_IMPORT) == ""
    site.until(
        "the new coordinator runs the group",
        lambda: site.status("n1").get("nodes", {}).get("n1", {}).get("version") == NEWER and site.owner("n1"),
    )
    # Each coordinator writes its incarnation as it starts.
    assert site.sh("n1", "find /usr/lib/sundog -name '*.pyc' -newer /var/run/sundog/incarnation") == ""
    assert site.lab.pid("n1") == boot
    assert site.sh("n1", "find /usr/lib/sundog/lib/kazoo /var/pkg/lost+found", check=False) == ""

    assert pkg(site, "uninstall", "sundog-state").returncode == 1
    assert pkg(site, "uninstall", "sundog").returncode == 1
    assert pkg(site, "uninstall", "sundog-clusterpro", "sundog").returncode == 0
    left = (
        "find /usr/lib/sundog /usr/sbin/sundog* /usr/sbin/clp* /var/pkg/lost+found; grep sundogui /etc/passwd; "
        "pgrep -f 'launch[.]py'"
    )
    assert site.sh("n1", left, check=False) == ""
    assert site.sh("n1", "ls /etc/sundog/key /var/sundog/ledger").split() == ["/etc/sundog/key", "/var/sundog/ledger"]
    assert (pkg(site, "list", "sundog").returncode, site.lab.pid("n1")) == (1, boot)


def test_group_stays_suspended_after_pkg_has_failed_until_the_installation_is_repeated(
    site: Site, tmp_path: Path
) -> None:
    def list_reasons() -> list[str] | None:
        status = site.status("n1")
        return [entry["reason"] for entry in status["maintenance"]] if status else None

    offer_package(site.lab, tmp_path, NEWER)
    boot = site.lab.pid("n1")
    site.sh("n1", f"sundog group suspend tcp --for 1h --reason backup && ln -s /usr/bin/false {PHASE_HOOK}")
    assert pkg(site, "install", "-g", REPOSITORY, "sundog").returncode == 1
    assert sorted(list_reasons()) == ["backup", "upgrade-of-n1"]
    site.sh("n1", f"rm {PHASE_HOOK}")
    assert pkg(site, "install", "-g", REPOSITORY, "sundog").returncode == 0
    site.sh("n1", "svcadm clear sundog/upgrade; svcadm enable sundog/upgrade")
    site.until("only the operator's suspension is left", lambda: list_reasons() == ["backup"], 90)
    assert (site.status("n1")["nodes"]["n1"]["version"], site.owner("n1"), site.lab.pid("n1")) == (NEWER, "n1", boot)


def test_a_host_has_only_the_python_packages_that_the_lab_file_names() -> None:
    spec = {
        "lab": f"site{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.86.0.0/24"}},
        "nodes": {"n1": {"addresses": {"public": "10.86.0.1/24"}}},
        "python-packages": ["pyodbc"],
        "preinstalled": False,
    }
    with pytest.raises(LabError, match="no-such-driver is not installed"):
        Lab.up({**spec, "python-packages": ["no-such-driver"]})
    with Lab.up(spec) as lab:
        lab.wait_booted("n1", 60)
        found = {
            name: lab.exec("n1", ["python3", "-I", "-c", f"import {name}"], check=False).returncode
            for name in ("pyodbc", "yaml", "pytest")
        }
        assert found == {"pyodbc": 0, "yaml": 1, "pytest": 1}

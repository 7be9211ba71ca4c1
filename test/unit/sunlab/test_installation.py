"""The lab's pkg follows pkg5 in its phases, directories, facets and origin dependencies."""

from pathlib import Path

import pytest

from sunlab.ips._facets import is_allowed
from sunlab.ips.installation import Installation
from sunlab.ips.manifest import Manifest, PkgError
from sunlab.ips.plan import Planner
from sunlab.ips.repository import Repository

MANIFEST = """set name=pkg.fmri value=pkg:/thing@1.0
dir path=var/lab-thing owner=root group=root mode=0755
"""


def test_package_stays_installed_while_its_directory_is_a_mount_point(tmp_path, monkeypatch):
    Installation(tmp_path).change([Manifest.parse(MANIFEST)], [], lambda _: b"")
    mounted = {tmp_path / "var/lab-thing"}
    monkeypatch.setattr(Path, "is_mount", lambda path: path in mounted)
    with pytest.raises(PkgError, match="in use as a mountpoint"):
        Installation(tmp_path).change([], ["thing"], lambda _: b"")
    assert "thing" in Installation(tmp_path).packages
    mounted.clear()
    Installation(tmp_path).change([], ["thing"], lambda _: b"")
    assert not Installation(tmp_path).packages and not (tmp_path / "var/lab-thing").exists()


@pytest.mark.parametrize(
    ("tags", "facets", "is_installed"),
    [
        ("facet.a.b=true", {}, True),
        ("facet.optional.b=true", {}, False),
        ("facet.a.b=true", {"facet.*": True, "facet.a.*": False}, False),
        ("facet.a.b=true", {"facet.a.b*": False, "facet.a.b": True}, True),
        ("facet.a=true facet.b=true", {"facet.a": False}, True),
        ("facet.a=all facet.b=true", {"facet.a": False}, False),
    ],
)
def test_facets_select_the_actions(tags, facets, is_installed):
    assert is_allowed(Manifest.parse(f"{MANIFEST.strip()} {tags}").actions[-1], facets) is is_installed


def test_files_are_removed_then_installed_and_then_updated(tmp_path):
    def install(version, *names, after_phase=lambda phase: None):
        files = "".join(f"file {version} path=lab-thing/{name} owner=root group=root mode=0644\n" for name in names)
        manifest = Manifest.parse(f"set name=pkg.fmri value=pkg:/thing@{version}\n{files}")
        Installation(tmp_path).change([manifest], [], str.encode, after_phase)

    def record(phase):
        seen[phase] = {path.name: path.read_text() for path in (tmp_path / "lab-thing").iterdir()}

    seen = {}
    install("1", "gone", "kept")
    install("2", "kept", "new", after_phase=record)
    assert seen == {
        "removal": {"kept": "1"},
        "install": {"kept": "1", "new": "2"},
        "update": {"kept": "2", "new": "2"},
    }


@pytest.mark.parametrize(
    ("installed", "offered", "pattern", "chosen"),
    [
        ("", "0.8.0", "thing", "0.8.0"),
        ("0.7.0-0.5", "0.8.0", "thing", "0.8.0"),
        ("0.6.0", "0.7.0 0.8.0", "thing", "0.7.0"),
        ("0.6.0", "0.8.0", "thing", ""),
        ("0.6.0", "0.8.0", "thing@0.8.0", None),
        ("0.6.0", "0.7.0 0.8.0", "thing@latest", None),
    ],
)
def test_version_is_skipped_while_its_origin_dependency_is_too_old(tmp_path, installed, offered, pattern, chosen):
    def describe(version):
        origin = "depend type=origin fmri=pkg:/thing@0.7.0" if version == "0.8.0" else ""
        return Manifest.parse(f"set name=pkg.fmri value=pkg://lab/thing@{version}\n{origin}")

    installation = Installation(tmp_path)
    installation.change([describe(installed)] if installed else [], [], str.encode)
    Repository.create(str(tmp_path / "origin"))
    for version in offered.split():
        Repository(str(tmp_path / "origin")).publish(describe(version), [])
    planner = Planner(installation, [str(tmp_path / "origin")])
    if chosen is None:
        with pytest.raises(PkgError, match="too old for origin dependency"):
            planner.install(pattern)
    else:
        planner.install(pattern)
        assert [each.fmri.version.partition(":")[0] for each in planner.chosen.values()] == chosen.split()

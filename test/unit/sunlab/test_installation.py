"""The lab's pkg removes directories and follows facets as pkg5 does (actions/directory.py, _varcet.c)."""

from pathlib import Path

import pytest

from sunlab.ips._facets import is_allowed
from sunlab.ips.installation import Installation
from sunlab.ips.manifest import Manifest, PkgError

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

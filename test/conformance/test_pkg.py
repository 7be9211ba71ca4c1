"""pkg(1) and the publishing commands. Only dry runs (-n): nothing is installed on the host."""

import os
from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import both, row
from conformance.target import Target
from conformance.zone import Zone

MANIFEST = """set name=pkg.fmri value=pkg:/conf/conf-thing@1.0-0.1
file thing path=opt/conf-thing owner=root group=bin mode=0444
"""


@pytest.fixture
def folder(host: Target) -> Iterator[str]:
    """A directory with the package conf-thing, in the repository `repo` and in the archive thing.p5p."""
    features.require(host, features.IPS)
    path = f"/var/tmp/conf-pkg{os.getpid()}"
    try:
        host.do(
            f"mkdir {path} && cd {path} && echo text > thing && cat > thing.p5m && pkgrepo create repo && "
            f"pkgrepo set -s repo publisher/prefix=conf && pkgsend publish -s repo -d {path} thing.p5m && "
            f"pkgrecv -s repo -a -d {path}/thing.p5p conf-thing@1.0-0.1",
            MANIFEST,
        )
        yield path
    finally:
        host.run(f"rm -rf {path}")


@both
@row("PKG-PUBLISH-01", "pkg5: publish.py, pull.py, server/repository.py")
def test_publishing_overwrites_nothing_and_needs_every_payload(host: Target, folder: str) -> None:
    assert "already exists" in host.fails(f"pkgrepo create {folder}/repo")
    assert "already exists" in host.fails(f"pkgrecv -s {folder}/repo -a -d {folder}/thing.p5p conf-thing")
    host.fails(f"cd {folder} && rm thing && pkgsend publish -s repo -d {folder} thing.p5m")


@both
@row("PKG-MATCH-01", "pkg(1), exit status")
def test_a_name_that_matches_nothing_is_an_error(host: Target, folder: str) -> None:
    host.do(f"pkg install -n -I -g {folder}/thing.p5p conf-thing")
    host.fails(f"pkg install -n -I -g {folder}/thing.p5p conf-other")
    for subcommand in ("list", "info", "uninstall -n -I"):
        host.fails(f"pkg {subcommand} conf-thing")
    host.fails("pkg install", 2)


@both
@row("PKG-LINKED-01", "pkg5: client/linkedimage/common.py, api_recurse_init; linkedimage/zone.py")
def test_a_temporary_origin_is_refused_beside_a_linked_zone_unless_zones_are_ignored(
    host: Target, folder: str, zone_name: str
) -> None:
    brand = "sparse" if host.platform == "illumos" else "solaris"
    features.require(host, features.brand(brand))
    zone = Zone(host, zone_name)
    host.do(f"mkdir -p {host.zones}; chmod 700 {host.zones}")
    zone.configure()
    host.do(f"zonecfg -z {zone.name} set brand={brand}")
    try:
        zone.adm("install")
        assert "this image has children" in host.fails(f"pkg install -n -g {folder}/thing.p5p conf-thing")
        host.do(f"pkg install -n -I -g {folder}/thing.p5p conf-thing")
    finally:
        host.run(f"zoneadm -z {zone.name} uninstall -F")

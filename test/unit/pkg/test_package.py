"""The IPS package installs on every platform, bundles its libraries, and preserves the operator's files."""

import re
import runpy
import shlex
import shutil
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

TOP = Path(__file__).parents[3]
PLATFORMS = [line.split() for line in (TOP / "pkg/platforms.txt").read_text().splitlines() if line[:1] not in "#"]
OWN = "service/high-availability/sundog-state"


@pytest.fixture(scope="module")
def build() -> Iterator[dict[str, Any]]:
    """The globals of pkg/builder.py."""
    sys.path.insert(0, str(TOP / "pkg"))
    yield runpy.run_path(str(TOP / "pkg/builder.py"), run_name="build")
    sys.path.remove(str(TOP / "pkg"))


def dependencies() -> "list[tuple[str, list[str]]]":
    lines = (TOP / "pkg/sundog.p5m").read_text().splitlines()
    found = [dict.fromkeys(shlex.split(line)[1:]) for line in lines if line.startswith("depend ")]
    return [
        (next(iter(words)), [word[len("fmri=pkg:/") :] for word in words if word.startswith("fmri=")])
        for words in found
    ]


@pytest.mark.parametrize(
    ("platform", "release", "packages"),
    [(one[0], one[1], one[2:]) for one in PLATFORMS],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_platform_has_what_the_package_requires(platform: str, release: str, packages: list[str]) -> None:
    for kind, names in dependencies():
        assert kind in ("type=require", "type=require-any", "type=origin")
        assert kind == "type=origin" or set(names) & {*packages, OWN}


def test_package_is_installed_over_no_release_before_its_predecessor() -> None:
    assert ("type=origin", ["service/high-availability/sundog@0.7.0"]) in dependencies()


def test_every_python_that_the_package_accepts_is_looked_for() -> None:
    (minors,) = re.findall(r"for minor in ([\d ]+);", (TOP / "pkg/python").read_text())
    looked_for = minors.split()
    (names,) = (names for kind, names in dependencies() if kind == "type=require-any")
    assert looked_for == sorted(looked_for, key=int, reverse=True)
    assert {f"runtime/python-3{minor}" for minor in looked_for} == set(names)


def test_imported_libraries_are_bundled_at_a_pinned_version() -> None:
    carried = {
        re.split("==", line)[0]
        for line in (TOP / "pkg/carried.txt").read_text().splitlines()
        if re.fullmatch(r"[\w-]+==[\w.]+ --hash=sha256:[0-9a-f]{64}", line)
    }
    assert carried >= {"pg8000", "PyMySQL", "pysmb", "dnspython", "asn1crypto", "pyserial"}
    assert carried >= {"click", "pysnmp", "kazoo", "PyYAML"}
    assert carried >= {"starlette", "uvicorn", "jinja2", "prometheus_client"}


def test_configuration_and_state_directories_survive_an_uninstall() -> None:
    """pkg removes a directory with its content once no installed package names it. The released package named both."""
    assert ("type=require", [OWN]) in dependencies()
    for folder in ("etc/sundog", "var/sundog"):
        assert f"path={folder} " not in (TOP / "pkg/sundog.p5m").read_text()
        assert f"dir  path={folder} " in (TOP / "pkg/state.p5m").read_text()


def test_only_python_files_and_the_licence_of_a_wheel_are_bundled(build: dict[str, Any], tmp_path: Path) -> None:
    wheel = tmp_path / "thing-1.0-cp39-cp39-linux.whl"
    with zipfile.ZipFile(wheel, "w") as made:
        for name in (
            "thing/__init__.py",
            "thing/fast.so",
            "thing/tests/test_it.py",
            "_yaml/__init__.py",
            "thing-1.0.dist-info/METADATA",
            "thing-1.0.dist-info/licenses/LICENSE",
        ):
            made.writestr(name, name)
    layout = build["layout"]
    path = "usr/lib/sundog/lib/thing/__init__.py"
    lines = [build["pkgfmt"].line(action) for action in layout.write(list(layout.from_wheel(wheel)), tmp_path)]
    assert lines == [
        f"file {path} \\\n    path={path} owner=root group=bin mode=0444",
        "license licences/thing license=thing",
    ]
    assert (tmp_path / "licences/thing").read_text() == "thing-1.0.dist-info/licenses/LICENSE"
    assert (tmp_path / path).read_text() == "thing/__init__.py"


def test_the_licence_of_pyserial_comes_from_its_header(build: dict[str, Any]) -> None:
    (wheel,) = (wheel for wheel in build["wheels"].fetch() if wheel.name.startswith("pyserial-"))
    *_, (action, text) = build["layout"].from_wheel(wheel)
    assert action.kind == "license" and b"(C) " in text and text.endswith(b"BSD-3-Clause\n")


def test_the_manifest_has_the_form_of_pkgfmt(build: dict[str, Any]) -> None:
    """The expected text is the output of pkgfmt(1) on OmniOS for these lines."""
    given = """\
depend type=require-any fmri=pkg:/runtime/python-313 fmri=pkg:/runtime/python-39 fmri=pkg:/runtime/python-310
license LICENSE license=MPL-2.0
file manifests/coordinator.xml path=lib/svc/manifest/coordinator.xml mode=0444 owner=root group=bin restart_fmri=svc:/b
dir path=usr/lib/sundog mode=0755 owner=root group=bin
set name=variant.opensolaris.zone value=global value=nonglobal
set name=pkg.description value="Failover groups of IP addresses, ZFS pools, zones and services between hosts"
set name=pkg.fmri value=pkg:/sundog@0.1.0
"""
    assert (
        build["pkgfmt"].formatted(build["pkgfmt"].parse(given))
        == r"""set name=pkg.fmri value=pkg:/sundog@0.1.0
set name=pkg.description \
    value="Failover groups of IP addresses, ZFS pools, zones and services between hosts"
set name=variant.opensolaris.zone value=global value=nonglobal
file manifests/coordinator.xml path=lib/svc/manifest/coordinator.xml \
    owner=root group=bin mode=0444 restart_fmri=svc:/b
dir  path=usr/lib/sundog owner=root group=bin mode=0755
license LICENSE license=MPL-2.0
depend type=require-any fmri=pkg:/runtime/python-310 \
    fmri=pkg:/runtime/python-313 fmri=pkg:/runtime/python-39
"""
    )


def test_build_refuses_a_shallow_clone(build: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(
        build["main"].__globals__, "run", lambda *argv: "true" if "--is-shallow-repository" in argv else ""
    )
    with pytest.raises(SystemExit, match="git fetch --unshallow"):
        build["main"]()


@pytest.mark.parametrize(
    ("argv", "said"),
    [
        (("no-such-tool", "x"), "no-such-tool is not installed on this host"),
        ((sys.executable, "-c", "raise SystemExit(1)"), "failed; see its output above"),
    ],
)
def test_a_tool_that_is_missing_or_fails_is_named(build: dict[str, Any], argv: Any, said: str) -> None:
    with pytest.raises(SystemExit, match=said):
        build["run"](*argv)


def test_a_tool_that_may_not_be_run_is_named(
    build: dict[str, Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "pkgrepo").touch()
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(SystemExit, match="pkgrepo .* you may not run it"):
        build["run"]("pkgrepo")


def test_the_manual_pages_are_delivered(build: dict[str, Any]) -> None:
    layout = build["layout"]
    pages = {action.values("path")[0]: text for action, text in layout.manuals(layout.Release("1.0", "", "2020-01-01"))}
    assert list(pages) == [
        "usr/share/man/man8/sundog.8",
        "usr/share/man/man8/sundogd.8",
        "usr/share/man/man5/sundog-cluster.yaml.5",
    ]
    assert pages["usr/share/man/man8/sundog.8"].startswith(b".TH SUNDOG 8 ")


def test_installed_sundog_reports_the_package_version(build: dict[str, Any], tmp_path: Path) -> None:
    layout = build["layout"]
    items = layout.stamped(layout.from_tree(layout.Source(TOP, TOP / "lib")), "0.2.0-0.7")
    actions = layout.write(list(items), tmp_path)
    assert runpy.run_path(str(tmp_path / "usr/lib/sundog/lib/sundog/version.py"))["VERSION"] == "0.2.0-0.7"
    assert actions[0].values("value") == ["pkg:/service/high-availability/sundog@0.2.0-0.7"]


def test_a_damaged_wheel_in_the_cache_is_not_used(
    build: dict[str, Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wheels = build["wheels"]
    for wheel in wheels.fetch():
        shutil.copy(wheel, tmp_path)
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.delenv("PIP_FIND_LINKS", raising=False)
    damaged = wheels.fetch(tmp_path)[0]  # a complete cache needs no index
    damaged.write_bytes(b"cut off")
    with pytest.raises(wheels.FetchError, match="copy them into"):
        wheels.fetch(tmp_path)


@pytest.mark.parametrize("path", ["usr/lib/sundog/carried.txt", "usr/lib/sundog/lib/sundog/py.typed"])
def test_the_list_of_libraries_and_the_marker_for_type_checkers_are_delivered(path: str) -> None:
    assert f" path={path} " in (TOP / "pkg/sundog.p5m").read_text()

"""`sundog check --here` warns of an OmniOS whose ZFS can damage files when it replays its intent log."""

import json
from pathlib import Path

import pytest

from sundog.cli import check
from sundog.cli.main import run
from sundog.solaris.host import Host
from sundog.support.host import _omnios_release, requirements
from unit.scripted import Script

OMNIOS = "omnios-r151054-6ad70ba62c"
ROW = next(row for row in requirements.REQUIREMENTS if row.name == "ZFS intent log")


@pytest.fixture(autouse=True)
def release_file(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(_omnios_release, "RELEASE_FILE", str(tmp_path / "os-release"))


def format_file(release: str) -> bytes:
    return (
        f'NAME="OmniOS"\nID=omnios\nVERSION={release}\nVERSION_ID={release}\nHOME_URL="https://omnios.org/"\n'.encode()
    )


def judge(content: bytes | None, kernel: str = OMNIOS) -> requirements.RequirementResult:
    if content is not None:
        Path(_omnios_release.RELEASE_FILE).write_bytes(content)
    return requirements.check_requirement(Host(Script({"uname -v": (0, f"{kernel}\n", "")})), ROW)


@pytest.mark.parametrize(
    "release",
    [
        "r151046ed",
        "r151050",
        "r151052av",
        "r151054",
        "r151054d",
        "r151054z",
        "r151054ac",
        "r151055",
        "r151056",
        "r151056c",
        "r151057",
    ],
)
def test_release_without_the_fix_is_named_in_a_warning(release: str) -> None:
    result = judge(format_file(release))
    assert (result.state, result.is_blocking) == (requirements.DIFFERS, False)
    assert result.seen.endswith(f"OmniOS {release}")


@pytest.mark.parametrize(
    "release",
    [
        "r151046ee",
        "r151054ad",
        "r151054ba",
        "r151054aaa",
        "r151056d",
        "r151056aa",
        "r151058",
        "r151058a",
        "r151059",
        '"r151060"',
    ],
)
def test_release_with_the_fix_passes(release: str) -> None:
    assert judge(format_file(release)).state == requirements.AS_ASSUMED


def test_development_release_is_judged_although_its_kernel_names_no_release() -> None:
    assert judge(format_file("r151055"), "omnios-master-1f2e3d").state == requirements.DIFFERS


@pytest.mark.parametrize(
    "content", [None, b"", b"\xff\0", b"VERSION_ID=12\n", b"#VERSION_ID=r151058\n", format_file("r151058-rc1")]
)
def test_missing_or_odd_file_is_a_warning_that_names_it(content: bytes | None) -> None:
    result = judge(content)
    assert (result.state, result.is_blocking) == (requirements.UNKNOWN, False)
    assert _omnios_release.RELEASE_FILE in str(result)


@pytest.mark.parametrize("kernel", ["illumos-1f2e3d4c5b", "11.4.42.111.0"])
@pytest.mark.parametrize("content", [None, b"ID=solaris\nVERSION_ID=11.4\n"])
def test_openindiana_and_solaris_are_not_judged(kernel: str, content: bytes | None) -> None:
    assert judge(content, kernel).state == requirements.AS_ASSUMED


def test_warning_is_in_the_json_and_leaves_the_exit_status_alone(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    results = [
        requirements.RequirementResult(requirements.SYSTEM, requirements.AS_ASSUMED),
        judge(format_file("r151054")),
    ]
    monkeypatch.setattr(check, "ACTIVE_CONFIG", str(tmp_path / "none.yaml"))
    monkeypatch.setattr(requirements, "check_requirements", lambda host, types: results)
    assert run(["check", "--here", "--json"]) == 0
    answer = json.loads(capsys.readouterr().out)
    entry = answer["assumptions"][1]
    assert (entry["name"], entry["state"], entry["must"]) == ("ZFS intent log", "differs", False)
    assert {"zpool", "zfs-replica"} <= set(entry["types"])
    assert answer["ok"] and "r151054ad" in answer["host_warnings"][0]

"""The limits of the kernel's neighbour tables, which all lab hosts share."""

from pathlib import Path

from sunlab.network import raise_neighbour_limits


def limits(table: Path) -> "list[int]":
    return [int((table / f"gc_thresh{number}").read_text()) for number in (1, 2, 3)]


def test_neighbour_limits_are_raised_for_a_large_lab_only(tmp_path: Path) -> None:
    for number, usual in enumerate((128, 512, 1024), 1):
        (tmp_path / f"gc_thresh{number}").write_text(f"{usual}\n")
    raise_neighbour_limits(12, (tmp_path, tmp_path / "not there"))
    assert limits(tmp_path) == [128, 512, 1024]
    raise_neighbour_limits(1984, (tmp_path,))
    assert limits(tmp_path) == [2 * 1984, 3 * 1984, 4 * 1984]
    raise_neighbour_limits(300, (tmp_path,))
    assert limits(tmp_path) == [2 * 1984, 3 * 1984, 4 * 1984]

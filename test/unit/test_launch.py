"""Programs that run as root import nothing from the current directory, a home directory or the environment."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import click
import pytest
import yaml

TOP = Path(__file__).parents[2]
TRAP = "import os\nos.write(2, b'TRAPPED ' + __file__.encode() + b'\\n')\nos._exit(77)\n"
#: Modules that `sundog` and the methods import early, or that Python looks for at startup.
BAIT = ("socket", "json", "click", "yaml", "sundog", "usercustomize", "sitecustomize")


def install_launchers(top: Path) -> Path:
    """Install the launchers and the library below `top`, in the layout of the package."""
    (top / "usr/lib/sundog/lib").mkdir(parents=True)
    for name, source in (
        ("sundog", TOP / "lib/sundog"),
        ("click", Path(click.__file__).parent),
        ("yaml", Path(yaml.__file__).parent),
    ):
        (top / "usr/lib/sundog/lib" / name).symlink_to(source)
    python = top / "interpreter"  # the launcher expects a path without spaces
    python.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
    python.chmod(0o755)
    for source, target in (
        ("pkg/python", "usr/lib/sundog/python"),
        ("pkg/bin/sundog", "sundog"),
        ("smf/sundog-resource", "sundog-resource"),
    ):
        text = (TOP / source).read_text(encoding="utf-8").replace("/usr/lib/sundog", f"{top}/usr/lib/sundog")
        text = text.replace("#!/sbin/sh", "#!/bin/sh").replace("/usr/bin/python3.$minor", str(python))
        (top / target).write_text(text, encoding="utf-8")
        (top / target).chmod(0o755)
    return top


@pytest.mark.parametrize("words", [["sundog", "--help"], ["sundog-resource", "zpool"]], ids=lambda words: words[0])
def test_files_of_others_are_not_imported(tmp_path: Path, words: list[str]) -> None:
    top = install_launchers(tmp_path / "host")
    version = "python{}.{}".format(*sys.version_info)
    here = tmp_path / "here"
    path = tmp_path / "path"
    site = tmp_path / f"home/.local/lib/{version}/site-packages"
    for folder in (here, path, site):
        folder.mkdir(parents=True)
        for name in BAIT:
            (folder / f"{name}.py").write_text(TRAP)
    result = subprocess.run(
        [str(top / words[0]), *words[1:]],
        cwd=here,
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, "HOME": str(tmp_path / "home"), "PYTHONPATH": str(path)},
    )
    assert "TRAPPED" not in result.stderr
    assert "usage" in (result.stdout + result.stderr).lower()
    assert not list(here.rglob("*.pyc"))

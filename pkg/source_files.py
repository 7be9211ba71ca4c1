"""Lists the files of the source tree, in a git checkout or in an unpacked archive."""

import shutil
import subprocess
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path


def list_files(top: Path) -> list[Path]:
    """Return the existing files that git tracks or does not ignore, relative to `top`."""
    if not (top / ".git").exists() or not shutil.which("git"):
        lines = (top / ".gitignore").read_text(encoding="utf-8").splitlines()
        return sorted(_walk(top, top, [".git", *(line.rstrip("/") for line in lines)]))
    git = ["git", "-c", f"safe.directory={top}", "-C", str(top)]
    listed = subprocess.check_output([*git, "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
    return sorted(Path(name) for name in set(listed.split("\0")) if (top / name).is_file())


def _walk(top: Path, directory: Path, ignored: list[str]) -> Iterator[Path]:
    for path in directory.iterdir():
        relative = path.relative_to(top)
        if any(fnmatch(f"/{relative}" if pattern.startswith("/") else path.name, pattern) for pattern in ignored):
            continue
        if path.is_file():
            yield relative
        elif path.is_dir() and not path.is_symlink():
            yield from _walk(top, path, ignored)

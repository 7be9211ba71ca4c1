"""The wheels that pkg/carried.txt names, fetched once into a cache folder. usage: python3 pkg/wheels.py"""

import fcntl
import hashlib
import importlib.util
import os
import re
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

CARRIED = Path(__file__).resolve().with_name("carried.txt")
CACHE = CARRIED.parents[1] / ".cache/wheels"
#: Any wheel for the oldest Python that Sundog runs on; compiled parts are left out.
ANY_WHEEL = [
    "--only-binary",
    ":all:",
    "--implementation",
    "cp",
    "--python-version",
    "3.9",
    "--abi",
    "cp39",
    "--abi",
    "none",
    "--platform",
    "manylinux2014_x86_64",
    "--platform",
    "any",
]


class FetchError(Exception):
    """The wheels are not in the cache, and pip cannot get them."""


def fetch(cache: Path = CACHE) -> list[Path]:
    """Return the wheels. pip runs, with its own settings, only if the cache lacks a wheel with the right hash."""
    wanted = re.findall(r"--hash=sha256:(\w+)", CARRIED.read_text(encoding="utf-8"))
    cache.mkdir(parents=True, exist_ok=True)
    found = _by_hash(cache)
    if not found.keys() >= set(wanted):
        with open(cache / "lock", "w", encoding="ascii") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            if not _by_hash(cache).keys() >= set(wanted):
                _download(cache)
        found = _by_hash(cache)
    return sorted(found[digest] for digest in wanted)


def _by_hash(cache: Path) -> dict[str, Path]:
    return {hashlib.sha256(wheel.read_bytes()).hexdigest(): wheel for wheel in cache.glob("*.whl")}


def _download(cache: Path) -> None:
    with tempfile.TemporaryDirectory(dir=cache) as folder:
        done = subprocess.run(
            [
                *_pip(),
                "download",
                "-q",
                "--disable-pip-version-check",
                "--no-deps",
                "--require-hashes",
                *ANY_WHEEL,
                "-d",
                folder,
                "-r",
                str(CARRIED),
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        if done.returncode:
            raise FetchError(
                f"{done.stdout}pip cannot fetch the wheels of {CARRIED}; without a network, copy them into {cache}"
            )
        for wheel in Path(folder).glob("*.whl"):
            os.replace(wheel, cache / wheel.name)


def _pip() -> list[str]:
    """The command that runs pip. A Python without pip usually has the wheel that venv installs it from."""
    if importlib.util.find_spec("pip"):
        return [sys.executable, "-m", "pip"]
    folder = sysconfig.get_config_var("WHEEL_PKG_DIR") or Path(sysconfig.get_path("stdlib"), "ensurepip/_bundled")
    for wheel in Path(folder).glob("pip-*.whl"):
        return [sys.executable, str(wheel / "pip")]
    raise FetchError(f"{sys.executable} has no pip to fetch the wheels of {CARRIED}: install it")


if __name__ == "__main__":
    try:
        fetch()
    except FetchError as error:
        sys.exit(str(error))

"""Fetches the wheels that pkg/carried.txt names into a cache directory, once. usage: python3 pkg/wheels.py"""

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

import interpreter

# Python 3.4 must be able to compile this file, so it has no f-string.
if __name__ == "__main__":
    interpreter.restart_if_too_old()

CARRIED = Path(__file__).resolve().with_name("carried.txt")
CACHE = CARRIED.parents[1] / ".cache/wheels"
#: The pip options that accept any wheel for the oldest supported Python. The package omits compiled parts.
ANY_WHEEL = [
    "--only-binary",
    ":all:",
    "--implementation",
    "cp",
    "--python-version",
    "3.13",
    "--abi",
    "cp313",
    "--abi",
    "none",
    "--platform",
    "manylinux2014_x86_64",
    "--platform",
    "any",
]


class FetchError(Exception):
    """The wheels are not in the cache, and pip cannot download them."""


def fetch(cache: Path = CACHE) -> list[Path]:
    """Return the paths of the wheels. pip runs, with its own settings, only if a wheel with a pinned hash
    is missing.
    """
    wanted = re.findall(r"--hash=sha256:(\w+)", CARRIED.read_text(encoding="utf-8"))
    cache.mkdir(parents=True, exist_ok=True)
    cached = _by_hash(cache)
    if not cached.keys() >= set(wanted):
        with open(cache / "lock", "w", encoding="ascii") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            if not _by_hash(cache).keys() >= set(wanted):
                _download(cache)
        cached = _by_hash(cache)
    return sorted(cached[digest] for digest in wanted)


def _by_hash(cache: Path) -> dict[str, Path]:
    return {hashlib.sha256(wheel.read_bytes()).hexdigest(): wheel for wheel in cache.glob("*.whl")}


def _download(cache: Path) -> None:
    with tempfile.TemporaryDirectory(dir=cache) as directory:
        result = subprocess.run(
            _pip()
            + [
                "download",
                "-q",
                "--disable-pip-version-check",
                "--no-deps",
                "--require-hashes",
                "-d",
                directory,
                "-r",
                str(CARRIED),
            ]
            + ANY_WHEEL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        if result.returncode:
            raise FetchError(
                "{}pip cannot fetch the wheels of {}; without a network, copy them into {}".format(
                    result.stdout, CARRIED, cache
                )
            )
        for wheel in Path(directory).glob("*.whl"):
            os.replace(wheel, cache / wheel.name)


def _pip() -> list[str]:
    """Return the command that runs pip. A Python without pip usually has the wheel from which venv installs pip."""
    if importlib.util.find_spec("pip"):
        return [sys.executable, "-m", "pip"]
    directory = sysconfig.get_config_var("WHEEL_PKG_DIR") or Path(sysconfig.get_path("stdlib"), "ensurepip/_bundled")
    for wheel in Path(directory).glob("pip-*.whl"):
        return [sys.executable, str(wheel / "pip")]
    raise FetchError("{} has no pip to fetch the wheels of {}: install it".format(sys.executable, CARRIED))


if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__)
        sys.exit()
    try:
        fetch()
    except FetchError as error:
        sys.exit(str(error))

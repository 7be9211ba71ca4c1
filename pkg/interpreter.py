"""Restarts a script under a supported Python if python3 is too old, as it is on OpenIndiana and on Debian 12.

As a program, this prints the path of that Python. This file and pkg/build and pkg/wheels.py must compile on Python 3.4.
"""

import os
import shutil
import subprocess
import sys

#: The supported versions. test/unit/pkg/test_python_versions.py compares the shell scripts and the manual with them.
PYTHON_VERSIONS = ("3.13", "3.14", "3.15")
_IS_SUPPORTED = "import sys; sys.exit(sys.version_info < (3, 13))"
_ADVICE = """ needs Python 3.13 or later, and found only an older one on the PATH.
On Solaris 11.4, run 'pkg install runtime/python-313'; Sundog needs SRU 81 or CBE 11.4.81, or a later one.
On OpenIndiana, run 'pkg install runtime/python-314'.
On Linux, run 'bin/bootstrap python', and then this script with .venv/bin/python."""


def find_pythons() -> "list[str]":
    """Return the supported Pythons on the PATH. One that cannot be run, such as an inactive shim, is skipped."""
    candidates = filter(None, (shutil.which("python" + version) for version in PYTHON_VERSIONS))
    return [
        python
        for python in candidates
        if subprocess.call([python, "-IS", "-c", _IS_SUPPORTED], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        == 0
    ]


def restart_if_too_old() -> None:
    """Return if this Python is supported. Otherwise become the newest one, or exit with advice."""
    if sys.version_info >= (3, 13):  # noqa: UP036
        return
    pythons = find_pythons()
    if not pythons:
        sys.exit(sys.argv[0] + _ADVICE)
    os.execv(pythons[-1], pythons[-1:] + sys.argv)


if __name__ == "__main__":
    restart_if_too_old()
    print(sys.executable)

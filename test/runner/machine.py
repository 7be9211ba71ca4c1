"""Finds out whether this machine can run labs."""

import functools
import os
import subprocess
import sys
from pathlib import Path

PACKAGES = Path(__file__).parents[2] / "lib/sunlab/packages"
#: bin/bootstrap --python keeps a venv for each interpreter here.
OTHER_PYTHONS = Path(__file__).parents[2] / ".cache/pythons"


@functools.cache
def find_lab_obstacle() -> str | None:
    """Return why no lab can run here, or None."""
    if Path(sys.prefix).resolve().parent == OTHER_PYTHONS.resolve():
        return "labs run only on the Python of .venv, not on that of --python"
    if os.geteuid() != 0:
        return "a lab needs root"
    system = subprocess.run([PACKAGES, "--check-system"], capture_output=True, text=True)
    if system.returncode:
        return system.stderr.strip().removeprefix("sunlab: ")
    if subprocess.run(["unshare", "--mount", "--net", "true"], capture_output=True).returncode:
        return "root may not create namespaces here; a container must be privileged"
    return None

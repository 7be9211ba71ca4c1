"""Marks for conformance cases: the ID and source of a case, and the platforms to which it applies."""

from typing import Any

import pytest


def row(name: str, source: str) -> Any:
    """Mark a case with its stable ID, such as SVCS-COL-03, and the manual page or source file that it is based on."""
    return pytest.mark.row(name, source)


PLATFORMS = ("illumos", "solaris11.4")
both = pytest.mark.parametrize("host", PLATFORMS, indirect=True)
illumos = pytest.mark.parametrize("host", ["illumos"], indirect=True)
solaris = pytest.mark.parametrize("host", ["solaris11.4"], indirect=True)

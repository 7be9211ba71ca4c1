"""The libraries of the releases, which are extracted once for all tests."""

from functools import cache

import pytest

from source_tree import extract_release
from unit.compatibility.releases import COMMITS


@pytest.fixture(scope="session")
def library_of(tmp_path_factory):
    """A function that returns the directory lib of the release with a given format."""

    @cache
    def extract(release):
        return extract_release(tmp_path_factory.mktemp("released"), COMMITS[release], "lib") / "lib"

    return extract

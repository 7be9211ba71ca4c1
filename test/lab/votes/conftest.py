"""The tests of one file share their labs."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from lab.reusable_site import LabCache


@pytest.fixture(scope="module")
def keeper(request: pytest.FixtureRequest) -> Iterator[LabCache]:
    with closing(LabCache(request)) as keeper:
        yield keeper

"""The tests of one file share their labs."""

from contextlib import closing
from typing import Iterator

import pytest

from lab.kept import Keeper


@pytest.fixture(scope="module")
def keeper(request: pytest.FixtureRequest) -> Iterator[Keeper]:
    with closing(Keeper(request)) as keeper:
        yield keeper

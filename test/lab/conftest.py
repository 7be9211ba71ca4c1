"""Settings and fixtures for all lab tests."""

import pytest

from lab.isolation import undo_faults
from lab.site import Site
from sunlab.lab import Lab
from sunlab.platform import PLATFORMS

# Benchmarks poll often because they measure time. Tests poll less often, to leave the CPU to the cluster.
Site.asks_each_s = 0.25


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "only_on(platform): of the platforms of its fixture, the test runs on this one")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items[:] = [item for item in items if is_on_its_platform(item)]


def is_on_its_platform(item: pytest.Item) -> bool:
    marker = item.get_closest_marker("only_on")
    if marker is None:
        return True
    (platform,) = marker.args
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else ()
    if platform not in PLATFORMS or not any(name in parameters for name in PLATFORMS):
        raise pytest.UsageError(f"{item.nodeid}: only_on needs a fixture for each platform, and one of their names")
    return platform in parameters


@pytest.fixture(scope="module", params=list(PLATFORMS))
def example_platform(request: pytest.FixtureRequest) -> str:
    """Return each platform in turn. The test of an example passes it to `on_platform`."""
    return request.param


@pytest.fixture(autouse=True)
def shared_labs_without_faults(request: pytest.FixtureRequest) -> None:
    """Undo the faults in every shared lab, after the module's fixtures and before the test's own.

    A fixture provides a lab either as its value or as the attribute `lab` of its value.
    """
    shared = [getattr(value, "lab", value) for value in request.node.funcargs.values()]
    for lab in {one.spec.lab: one for one in shared if isinstance(one, Lab)}.values():
        undo_faults(lab)

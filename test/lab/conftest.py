"""What holds for every test in a lab."""

import pytest

from lab.isolation import undo_faults
from lab.site import Site
from sunlab.lab import Lab

# Benches time what they wait for; tests leave the processor to it.
Site.asks_each_s = 0.25


@pytest.fixture(autouse=True)
def shared_labs_without_faults(request: pytest.FixtureRequest) -> None:
    """Runs after the fixtures of the module and before those of the test. A fixture gives a lab, or has it as `lab`."""
    shared = [getattr(value, "lab", value) for value in request.node.funcargs.values()]
    for lab in {one.spec.lab: one for one in shared if isinstance(one, Lab)}.values():
        undo_faults(lab)

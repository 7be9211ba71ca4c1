"""Programs that import the lab's classes by their released names get the very same classes."""

from importlib import import_module

import pytest


@pytest.mark.parametrize(
    ("released", "now"),
    [
        ("sunlab.drives", "sunlab.disks.drives"),
        ("sunlab.smf.machine", "sunlab.smf.restarter.machine"),
        ("sunlab.zones.session", "sunlab.zones.editor.session"),
    ],
)
def test_a_released_module_name_gives_the_module(released, now):
    assert import_module(released) is import_module(now)


def test_a_name_that_never_was_is_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("sunlab.machine")

"""The adapter of the host's pkg."""

import pytest

from sundog.errors import SundogError
from sundog.solaris import _system_update
from sundog.system.run import CommandResult

#: Without a terminal, pkg prints a line for each step to the standard output (pkg5, client/progress.py).
PROGRESS = "".join(
    f"{phase}: {step} for publisher {name} ... Done\n"
    for phase, step in [(" Startup", "Refreshing the catalog"), ("Planning", "Fetching manifests")]
    for name in "abcdefgh"
)


@pytest.mark.parametrize("err", ["", "pkg: 1/2 catalogs successfully updated\n"])
def test_a_refusal_on_the_standard_output_is_quoted(err):
    """pkg reports there that it is outdated (pkg5, client_api.py)."""

    def run(argv, **options):
        if argv[1] == "refresh":
            return CommandResult(tuple(argv), 0, "", "", False, 0.0)
        return CommandResult(tuple(argv), 1, f"{PROGRESS}WARNING: pkg(7) is out of date\n", err, False, 0.0)

    with pytest.raises(SundogError, match="out of date") as raised:
        _system_update.has_updates(run, [])
    assert "Done" not in raised.value.what

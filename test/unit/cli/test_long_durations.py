"""A duration that no timer can hold means a very long wait, or is refused."""

import pytest

from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)


@pytest.mark.parametrize(
    "command", ["group wait web --timeout", "node wait n1 --timeout", "health --timeout", "group online web --timeout"]
)
def test_endless_timeout_behaves_like_any_other(coordinator, sundog, monkeypatch, command):  # noqa: F811
    monkeypatch.setattr("sundog.cli.parts._waiting.find_missing_service", lambda *_: "")
    monkeypatch.setattr("sundog.cli.parts._waiting.find_missing_node", lambda *_: "")
    assert sundog(*command.split(), "99999999999d")[0] == sundog(*command.split(), "5s")[0]


def test_endless_suspension_is_refused(coordinator, sundog):  # noqa: F811
    code, _, err = sundog("suspend", "--reason", "work", "--for", "99999999999d")
    assert code == 2 and "one year" in err

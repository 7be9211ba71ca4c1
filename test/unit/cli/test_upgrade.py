"""How `sundog upgrade` handles the exit statuses of pkg(1) and ssh(1)."""

import pytest

from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)


@pytest.mark.parametrize(
    ("status", "code", "said"),
    [(4, 0, "pkg install -I -g FILE"), (5, 1, "new boot environment"), (7, 1, "another pkg"), (255, 1, "pfexec")],
)
def test_remedy_is_printed_when_nothing_was_installed(coordinator, sundog, status, code, said):  # noqa: F811
    coordinator.status.update(nodes={"n2": {"state": "up", "version": "1"}}, timeouts={"timeout_s": 1})
    ended, out, err = sundog("upgrade", "--stretch", "1", "--run", f"exit {status}")
    assert ended == code and said in out + err

"""The simulation as a tool: what it says when it is told to end."""

from typing import Any

import pytest

from simulation import run


def test_an_interrupted_run_gives_the_summary_of_what_it_has_done(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    waits: list[Any] = []
    wait = run.wait

    def interrupted(running: Any, **how: Any) -> Any:
        waits.append(running)
        if len(waits) > 1:
            raise KeyboardInterrupt
        return wait(running, **how)

    monkeypatch.setattr(run, "wait", interrupted)
    monkeypatch.setattr("sys.argv", ["run", "--storm", "1", "--seeds", "3:20", "--jobs", "1"])
    assert run.main() == 130
    told = capsys.readouterr().out
    assert "1 seeds, " in told
    assert "interrupted after the 1 seeds that are counted here; --seeds 4:20 goes on" in told


@pytest.mark.parametrize(
    ("given", "seeds"),
    [
        ("--seed 7", [7]),
        ("--seed 7 --hours 0.5", [7, 8, 9]),
        ("--seed 0 --hours 0.4", [0, 1]),
        ("--seeds 4:5", [4, 5]),
        ("", list(range(6))),
    ],
)
def test_which_seeds_are_run(given: str, seeds: list[int]) -> None:
    assert run.seeds_of(run.arguments_of(given.split())) == seeds


def test_the_same_seeds_have_the_same_fingerprint_and_others_another() -> None:
    arguments = run.arguments_of(["--storm", "5", "--jobs", "2"])
    found = []
    for seeds in ([0, 1], [1, 0], [0, 2]):
        summary = run.Summary()
        assert run.many(seeds, arguments, summary)
        found.append(summary.fingerprint)
    assert found[0] == found[1] != found[2]

"""The simulator's command line: interruption, selection of seeds, and the fingerprint."""

from typing import Any

import pytest

from simulation import run
from simulation.faults import profiles


def test_interrupted_run_prints_the_summary_so_far(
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
    output = capsys.readouterr().out
    assert "1 seeds, " in output
    assert "interrupted after 1 seeds; to continue, use --seeds 4:20" in output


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
    assert run.select_seeds(run.parse_arguments(given.split())) == seeds


def test_fingerprint_depends_on_the_seeds_but_not_on_their_order() -> None:
    arguments = run.parse_arguments(["--storm", "5", "--jobs", "2"])
    fingerprints = []
    for seeds in ([0, 1], [1, 0], [0, 2]):
        summary = run.Summary()
        assert run.run_seeds(seeds, arguments, summary)
        fingerprints.append(summary.fingerprint)
    assert fingerprints[0] == fingerprints[1] != fingerprints[2]


def test_new_seeds_differ_from_run_to_run_and_the_printed_command_repeats_them(monkeypatch, capsys) -> None:
    runs = []
    monkeypatch.setattr(run, "run_seeds", lambda seeds, given, _: not runs.append((seeds, given.profile, given.storm)))
    options = ["--new-seeds", "--profile", "nightly", "--storm", "90"]
    run.main(options)
    run.main(capsys.readouterr().out.partition("test/simulation/run")[2].split())
    run.main(options)
    assert runs[0] == runs[1] != runs[2]


def test_short_run_has_every_profile() -> None:
    arguments = run.parse_arguments(["--short"])
    found = {profiles.profile_for_seed(arguments.profile, seed).name for seed in run.select_seeds(arguments)}
    assert found == set(profiles.PROFILES)

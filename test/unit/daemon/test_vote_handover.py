"""The order in which voters may shut down, when one or all of them are stopped."""

from sundog.daemon.handover.keep_quorum_at_shutdown import ShutdownView, is_vote_needed, shutdown_round

THREE = {"n1": "a", "n2": "b", "n3": "c"}
DISK = {"n1": "a", "n2": "b", "disk1": "d"}
FIVE = {f"n{number}": "x" for number in range(1, 6)}


def view_from(name: str, votes: dict[str, str], silent: str = "", owner: str = "n1") -> ShutdownView:
    return ShutdownView(name, set(FIVE), [votes], set(silent.split()), {owner})


def test_vote_is_needed_only_by_an_owner_that_would_lose_quorum() -> None:
    assert not is_vote_needed(view_from("n2", THREE))
    assert is_vote_needed(view_from("n3", THREE, silent="n2"))
    assert not is_vote_needed(view_from("n3", THREE, silent="n2", owner="n3"))
    assert not is_vote_needed(view_from("n4", THREE, silent="n2"))
    assert not is_vote_needed(view_from("n2", DISK))


def test_nodes_shut_down_in_turns_as_far_as_quorum_allows() -> None:
    assert [shutdown_round(view_from(name, THREE)) for name in ("n2", "n3")] == [0, 1]
    assert shutdown_round(view_from("n3", THREE, silent="n1")) == 0
    assert [shutdown_round(view_from(f"n{number}", FIVE)) for number in range(2, 6)] == [0, 0, 1, 1]
    assert shutdown_round(view_from("n2", DISK)) == 0

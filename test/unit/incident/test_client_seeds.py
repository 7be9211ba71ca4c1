"""Random sequences in which the client has found a false report."""

import pytest

from virtual.judge.sequence import JudgedSequence

pytestmark = [pytest.mark.slow, pytest.mark.full]

SEEDS = {
    "takeover of a group whose check had failed": 731554187,
    "reboot of all nodes undoes a step of the clock": 731554425,
    "failure that dates back to an unverified start": 731554437,
    "offline order during a stop for a shutdown": 412900011,
    "start that ends while a new coordinator has no lease": 412900019,
    "the last node resets itself": 412900110,
    "failure is confirmed while a stop method runs": 412900152,
    "one node shuts down while a group waits for the other": 412900181,
    "suspension of a monitor expires while a node is silent": 583100035,
    "stop is refused while a check hangs": 583100224,
    "owner is cut off while its coordinator is stalled": 583100430,
    "suspension begins during a restart whose checks time out": 583100258,
    "coordinator restarts while its failed group moves": 583100405,
    "offline order for a group whose owner is already lost": 583100484,
    "poll comes before the exit of a failed start method": 583100395,
    "server hangs while a long fault fails its check on both nodes": 583100492,
    "coordinator restarts while the owner is silent": 26990149,
    "stop of a group that has failed while monitord was away": 26990469,
    "ordered start fails while the ledger is slow to record that": 26990244,
    "paused owner greets a new coordinator and resets itself": 135,
    "the next leader has heard the owner only as a follower": 20,
    "server commits nothing, and then stops answering": 257,
    "svcadm fails to enable a group after an aborted stop": 287,
    "bad results wait for a stalled coordinator": 315,
    "owner is lost after a requested start that the ledger never registered": 348,
}


@pytest.mark.parametrize("seed", SEEDS.values(), ids=list(SEEDS))
def test_outputs_agree_with_the_client(tmp_path, seed):
    JudgedSequence(seed).run(tmp_path)

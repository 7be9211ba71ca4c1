"""No effect of a resource exists on two hosts, and every shutdown ends: a few seeds, and the stored scripts."""

import pytest

from virtual.effects.sequence import EffectSequence
from virtual.replay import list_regressions, load_run, run_as_scripted

pytestmark = pytest.mark.full


@pytest.mark.parametrize("seed", range(5, 8))
def test_random_episodes(tmp_path, seed):
    sequence = EffectSequence(seed)
    sequence.run(tmp_path)
    assert sequence.outcomes["initial failure records"] and sequence.outcomes["episodes with all groups online"]


@pytest.mark.parametrize("path", list_regressions("effects"), ids=lambda path: path.stem)
def test_stored_script(tmp_path, path):
    run_as_scripted(load_run(path), tmp_path)

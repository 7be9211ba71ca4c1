"""The lab's getopt reads short options as Python's does."""

import getopt as peer

from hypothesis import given, settings
from hypothesis import strategies as st

from sunlab import getopt


def read(module, argv):
    try:
        return module.getopt(argv, "ab:c")
    except module.GetoptError as wrong:
        return wrong.opt


@settings(derandomize=True)
@given(st.lists(st.sampled_from(["-a", "-b", "-ac", "-abv", "-cb", "-x", "-ax", "-:", "-", "--", "v", ""]), max_size=4))
def test_options_operands_and_wrong_letters(argv):
    assert read(getopt, argv) == read(peer, argv)

"""Boot arguments as zoneadmd reads them (filter_bootargs)."""

import pytest

from sunlab.zones.boot.bootargs import parse


@pytest.mark.parametrize(
    "text, init, milestone",
    [
        ("", "", ""),
        ("-s", "", "single-user"),
        ("-m milestone=none", "", "none"),
        ("-m verbose", "", ""),
        ("-mverbose,milestone=multi-user", "", "multi-user"),
        ("-s -m milestone=all", "", "all"),
        ("-i /sbin/altinit", "/sbin/altinit", ""),
        ("-fs", "", "single-user"),
    ],
)
def test_options_are_read_as_getopt_reads_them(text: str, init: str, milestone: str) -> None:
    found = parse(text)
    assert (found.init, found.milestone, found.unused, found.words) == (init, milestone, [], [])


def test_unknown_arguments_are_collected_separately() -> None:
    found = parse("-v -s -m ghost extra words -s")
    assert (found.milestone, found.unused, found.words) == ("single-user", ["-v", "-m ghost"], ["extra", "words", "-s"])

"""svcs: the order of its rows (svcs(1), cmd/svc/svcs)."""

import pytest

from conformance.rows import both, illumos, row
from conformance.target import (
    QUIET,
    Make,
    Target,
    fmri,
)


@row("SVCS-SORT-01", "svcs(1), -s -S")
def test_rows_are_sorted_up_and_down_by_columns(host: Target, service: Make) -> None:
    names = sorted(fmri(service(QUIET)) for _ in range(3))
    mine = " ".join(names)
    assert host.do(f"svcs -H -o fmri -s fmri {mine}").split() == names
    assert host.do(f"svcs -H -o fmri -S fmri {mine}").split() == names[::-1]


@row("SVCS-SORT-03", "svcs.c, add_sort_column")
@pytest.mark.parametrize("column", ["bogus", "state,fmri"])
def test_unknown_sort_column_is_refused(host: Target, column: str) -> None:
    assert host.fails(f"svcs -s {column}") == f'svcs: Unrecognized sort column "{column}".\n'


def create_three_states(host: Target, service: Make) -> list[str]:
    """Create a failed, an online and a disabled service, and return them in the reverse of svcs's sort order."""
    gone = service(QUIET)
    up = service(QUIET)
    bad = service(QUIET.replace(":true", "sh -c 'exit 95'", 1))
    host.do(f"svcadm disable {fmri(gone)}")
    host.reaches(gone, "disabled")
    host.reaches(up, "online")
    host.reaches(bad, "maintenance")
    return [fmri(n) for n in (bad, up, gone)]


@both
@row("SVCS-SORT-02", "svcs.c, default sort")
def test_by_default_rows_are_sorted_by_state_first(host: Target, service: Make) -> None:
    names = create_three_states(host, service)
    assert [line.split()[-1] for line in host.do(f"svcs -H {' '.join(names)}").splitlines()] == names[::-1]


@illumos
@row("SVCS-SORT-04", "svcs.c, main: the default sort belongs to the default columns")
def test_with_chosen_columns_rows_come_in_the_reverse_order_of_the_operands(host: Target, service: Make) -> None:
    names = create_three_states(host, service)
    for operands in (names, names[::-1]):
        assert host.do(f"svcs -Ho fmri {' '.join(operands)}").split() == operands[::-1]

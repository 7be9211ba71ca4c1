"""Reads abi.txt: the numbers and layouts of the host's C libraries that the product relies on."""

from pathlib import Path
from typing import NamedTuple

TABLE = Path(__file__).with_name("abi.txt")


class Fact(NamedTuple):
    header: str
    value: int
    expression: str


def read_facts() -> list[Fact]:
    rows = [line.split(None, 2) for line in TABLE.read_text(encoding="ascii").splitlines() if not line.startswith("#")]
    return [Fact(header, int(value), expression) for header, value, expression in rows]


def generate_assertions(rows: list[Fact]) -> str:
    """Return C source that compiles only if the host's headers agree with every row."""
    headers = dict.fromkeys(["stddef.h", "sys/types.h", *(row.header for row in rows)])
    lines = [f"#include <{header}>" for header in headers]
    lines += [f'_Static_assert(({row.expression}) == {row.value}, "{row.expression}");' for row in rows]
    return "\n".join(lines) + "\n"

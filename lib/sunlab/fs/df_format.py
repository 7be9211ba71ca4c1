"""Pure functions that format the numbers and columns of df(8) (cmd/fs.d/df.c). Solaris 11.4 uses the XPG4 format."""

from __future__ import annotations

SPECIAL_WIDTH = 20
POINT_WIDTH = 19
DEVICE_WIDTH = 18
BLOCKS_WIDTH = 8
CAPACITY_WIDTH = 9


class Space:
    """The result of statvfs(2). Block counts are in units of `unit` bytes."""

    def __init__(self, unit: int, blocks: int, free: int, available: int, files: int, free_files: int) -> None:
        self.unit = unit
        self.blocks = blocks
        self.free = free
        self.available = available
        self.files = files
        self.free_files = free_files

    @property
    def used(self) -> int:
        return self.blocks - self.free

    @property
    def capacity(self) -> str:
        reserved = self.free - self.available
        share = self.used / (self.blocks - reserved) * 100 + 0.5 if self.blocks - reserved > 0 else 0.0
        return f"{share:5.0f}%"

    def kilobytes(self, number: int) -> int:
        return number * self.unit // 1024

    def sectors(self, number: int) -> int:
        return number * self.unit // 512


def format_size(number: int, unit: int) -> str:
    """Format a size with a unit letter, and with one decimal if it is below 10."""
    number = number * unit // 1024
    before = 0
    letters = "KMGTPE"
    while number >= 1024 and len(letters) > 1:
        letters = letters[1:]
        before = number
        number = (number + 512) // 1024
    if before and before // 1024 < 10:
        return f"{before / 1024:2.1f}{letters[0]}"
    return f"{number:4}{letters[0]}"


def header_k(posix: bool) -> str:
    if posix:
        return (
            f"{'Filesystem':<{SPECIAL_WIDTH}} {'1024-blocks':>11} {'Used':>11} {'Available':>10} {'Capacity':<9} "
            "Mounted on\n"
        )
    return (
        f"{'Filesystem':<{SPECIAL_WIDTH}} {'kbytes':>7} {'used':>7} {'avail':>6} {'capacity':<{CAPACITY_WIDTH}} "
        "Mounted on\n"
    )


def header_h(posix: bool) -> str:
    if posix:
        return (
            f"{'Filesystem':<{SPECIAL_WIDTH}} {'Size':>6} {'Used':>6} {'Available':>10} "
            f"{'Capacity':<{CAPACITY_WIDTH}} Mounted on\n"
        )
    return (
        f"{'Filesystem':<{SPECIAL_WIDTH}} {'size':>6} {'used':>6} {'avail':>6} {'capacity':<{CAPACITY_WIDTH}} "
        "Mounted on\n"
    )


def row_k(special: str, point: str, space: Space, posix: bool) -> str:
    width, avail = (11, 10) if posix else (7, 6)
    size, used, available = (space.kilobytes(blocks) for blocks in (space.blocks, space.used, space.available))
    return (
        f"{special:<{SPECIAL_WIDTH}} {size:>{width}} {used:>{width}} {available:>{avail}} "
        f"{space.capacity:<{CAPACITY_WIDTH}} "
        f"{point}\n"
    )


def row_h(special: str, point: str, space: Space, posix: bool) -> str:
    avail = 10 if posix else 6
    size, used, available = (format_size(blocks, space.unit) for blocks in (space.blocks, space.used, space.available))
    return (
        f"{special:<{SPECIAL_WIDTH}} {size:>6} {used:>6} {available:>{avail}} {space.capacity:<{CAPACITY_WIDTH}} "
        f"{point}\n"
    )


def default_row(special: str, point: str, space: Space) -> str:
    """Return the row that df prints without options."""
    return (
        f"{point:<{POINT_WIDTH}}({special:<{DEVICE_WIDTH}}):{space.sectors(space.free):>{BLOCKS_WIDTH}} blocks "
        f"{space.free_files:>{BLOCKS_WIDTH}} files\n"
    )


def rows_t(special: str, point: str, space: Space) -> str:
    return (
        f"{point:<{POINT_WIDTH}}({special:<{DEVICE_WIDTH}}): {space.sectors(space.free):>{BLOCKS_WIDTH}} blocks "
        f"{space.free_files:>{BLOCKS_WIDTH}} files\n{'total':>{POINT_WIDTH + DEVICE_WIDTH + 2}}: "
        f"{space.sectors(space.blocks):>{BLOCKS_WIDTH}} blocks {space.files:>{BLOCKS_WIDTH}} files\n"
    )

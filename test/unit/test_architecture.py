"""docs/developer/architecture.md and formats.md agree with the source tree."""

import dataclasses
import re
from pathlib import Path

from sundog.core.ledger import formats, ledger
from sundog.core.messages import frames

TOP = Path(__file__).parents[2]
PAGE = (TOP / "docs/developer/architecture.md").read_text(encoding="utf-8")


def test_source_tree_listing_names_every_layer() -> None:
    library = TOP / "lib/sundog"
    parts = {path.relative_to(library).parts[0] for path in library.rglob("*.py")} - {"__init__.py"}
    assert set(re.findall(r"^  (\w+(?:\.py|(?=/)))", PAGE, re.M)) == parts


def test_the_table_of_formats_names_every_added_field() -> None:
    table = "".join(re.findall(r"^\|.*", (TOP / "docs/developer/formats.md").read_text(encoding="utf-8"), re.M))
    kinds = filter(dataclasses.is_dataclass, [*vars(ledger).values(), *vars(frames).values()])
    added = {name for kind in kinds if isinstance(kind, type) for name in formats.added_fields(kind, formats.OLDEST)}
    assert not added - set(re.findall(r"`(\w+)`", table))


def test_the_traced_paths_name_existing_files() -> None:
    files = re.findall(r"[\w/]+\.py", PAGE.partition("## The path of a switchover")[2])
    assert files and [name for name in files if not (TOP / "lib/sundog" / name).exists()] == []

"""New modules are private: each public module in lib/ is in the latest release, or in the list of additions."""

from pathlib import Path

import pytest

from unit.compatibility.releases import COMMITS

TOP = Path(__file__).parents[3]
ADDITIONS = TOP / "test/data/releases/additions.txt"
REMEDY = f"""\
A release would have to keep these modules for ever. Begin the name of each with an underscore.
If it is a deliberate addition, name it in {ADDITIONS.relative_to(TOP)}. See docs/developer/compatibility.md.
"""


def list_public_modules(library):
    paths = (file.relative_to(library).with_suffix("") for file in library.rglob("*.py"))
    modules = {".".join(path.parts).removesuffix(".__init__") for path in paths}
    return {module for module in modules if "._" not in module}


def find_new_names(old_library, new_library):
    """Return the public modules that only the new library has."""
    return list_public_modules(new_library) - list_public_modules(old_library)


def read_additions():
    """Return the reason for each listed name."""
    lines = ADDITIONS.read_text(encoding="utf-8").splitlines()
    rows = (line.partition("#") for line in lines)
    return {name.strip(): reason.strip() for name, _, reason in rows if name.strip()}


@pytest.fixture(scope="module")
def new_names(library_of):
    return find_new_names(library_of(max(COMMITS)), TOP / "lib")


def test_every_new_public_module_is_a_listed_addition(new_names):
    unlisted = sorted(new_names - read_additions().keys())
    assert not unlisted, REMEDY + "\n".join(unlisted)


def test_every_listed_addition_is_new_and_has_a_reason(new_names):
    additions = read_additions()
    assert sorted(additions.keys() - new_names) == [], "remove these lines: the names are released, private or gone"
    assert [name for name, reason in additions.items() if not reason] == [], "write 'NAME  # REASON'"


@pytest.mark.parametrize(
    "file, expected",
    [
        ("old.py", set()),
        ("old/__init__.py", set()),
        ("new.py", {"sundog.new"}),
        ("new/__init__.py", {"sundog.new"}),
        ("_new.py", set()),
        ("_new/part.py", set()),
    ],
)
def test_new_public_modules_are_found(tmp_path, file, expected):
    for path in ("before/sundog/old.py", f"after/sundog/{file}"):
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).touch()
    assert find_new_names(tmp_path / "before", tmp_path / "after") == expected

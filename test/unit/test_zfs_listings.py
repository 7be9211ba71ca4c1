"""Every zfs command that can print free text goes through the one reader that no value can mislead."""

import ast

import pytest

from sundog.solaris.storage._listing import PLAIN_PROPERTIES
from unit.test_layers import SUNDOG

READERS = ("read_listing", "query_zfs")
#: These print no property, but tags, file names or mount points. The reader does not know them.
OTHER_LISTINGS = ("holds", "diff", "userspace", "groupspace", "allow")
#: The files whose columns are not written in the command itself.
EXEMPT = {
    "solaris/storage/_listing.py": "the reader",
    "replication/zfs/held_space.py": "numbers only; `count_held_bytes` takes the text",
    "replication/zfs/_user_holds.py": "the rows of each snapshot must be as many as its `userrefs`",
}


def text_of(node):
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def name_of(node):
    return getattr(node, "id", None) or getattr(node, "attr", None)


def can_print_text(words):
    """Return whether these arguments of zfs, of which None is unknown, may print free text."""
    if words[0] in OTHER_LISTINGS or words in (["mount"], ["share"]):
        return True
    if words[0] not in ("list", "get"):
        return False
    if "-o" not in words:
        return True
    columns, props = [*words[words.index("-o") + 1 :], None, None][:2]
    if words[0] == "get" and columns is not None:
        if "value" not in columns and "received" not in columns:
            return False
        columns = props
    return columns is None or not PLAIN_PROPERTIES.issuperset(columns.split(","))


def zfs_arguments(node):
    """Return the arguments of zfs that a call, list or tuple spells out, or None."""
    items = node.args if isinstance(node, ast.Call) else node.elts
    names, words = list(map(name_of, items)), list(map(text_of, items))
    if isinstance(node, ast.Call) and name_of(node.func) == "call_zfs":
        return words[2:]
    for index, (name, word) in enumerate(zip(names, words)):
        if name in ("ZPOOL", "VIRTINFO"):
            return None
        if name == "ZFS" or (word or "").endswith("bin/zfs"):
            return words[index + 1 :]
        if word in ("list", "get") and any((later or "").startswith("-H") for later in words[index:]):
            return words[index:]
    return None


def find_unsafe_commands(source):
    lines = set()
    tree = ast.parse(source)
    safe = set()
    for scope in (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)):
        calls = [node for node in ast.walk(scope) if isinstance(node, ast.Call) and name_of(node.func) in READERS]
        passed = {name_of(each.value) for call in calls for each in call.args if isinstance(each, ast.Starred)}
        assignments = (node for node in ast.walk(scope) if isinstance(node, ast.Assign))
        safe.update(calls, (node.value for node in assignments if name_of(node.targets[0]) in passed))
    for node in ast.walk(tree):
        if isinstance(node, (ast.Call, ast.List, ast.Tuple)) and node not in safe:
            words = zfs_arguments(node)
            if words and can_print_text(words):
                lines.add(node.lineno)
    return sorted(lines)


@pytest.mark.slow
def test_only_the_reader_runs_zfs_for_free_text():
    sources = {str(path.relative_to(SUNDOG)): path.read_text() for path in SUNDOG.rglob("*.py")}
    found = {name: find_unsafe_commands(text) for name, text in sources.items() if "zfs" in text}
    assert {name: lines for name, lines in found.items() if lines and name not in EXEMPT} == {}


@pytest.mark.parametrize(
    "line",
    [
        'run([ZFS, "list", "-H", "-o", "name,mountpoint", pool])',
        'run([zfs.ZFS, "list", pool])',
        'run(["/usr/sbin/zfs", "mount"])',
        'call_zfs("read", name, "get", "-H", "-o", "value", prop, name)',
        'call_zfs("read", name, "holds", name)',
        'query = ("get", "-Hp", "-o", "name,value", "all"); run([ZFS, *query])',
    ],
)
def test_a_command_that_avoids_the_reader_is_found(line):
    assert find_unsafe_commands(f"def read():\n    {line}\n") == [2]

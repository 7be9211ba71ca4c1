"""No code compares, splits or searches one of Sundog's own sentences, so that every message can be reworded.

The exception is code that reads an earlier release's text. Its function or module has `legacy` in its name.
The scan goes by names and literals. It does not follow a message through variables.
"""

import ast
import re
from pathlib import Path

import pytest

LIBRARY = Path(__file__).parents[2] / "lib/sundog"
#: These shorten, lay out and translate any text, and decide nothing else by it.
TEXT_TOOLS = (
    "language/",
    "message_cuts.py",
    "text.py",
    "core/cause/message_splicing.py",
    "cli/parts/localised_help.py",
)
#: These parse the output of other programs, so only their use of Sundog's messages and fields is checked.
ADAPTERS = ("solaris/", "linux/", "fence/", "monitor/", "resource/", "drill/", "replication/zfs/", "support/")
#: These reword, quote or censor a message by its arguments. What they find is only shown, as a text again.
REWORDERS = (
    "messages.py",
    "message_codec.py",
    "cli/parts/click_messages.py",
    "codes/remedies.py",
    "daemon/control_server.py:_name_caller",
    "daemon/protection/reset_reason.py:_extract_reason",
    "daemon/replication/replica_status.py:_without_node",
    "incident/entry_messages.py:_is_quotation",
    "support/anonymous/name_finder.py",
    "system/_known_secrets.py",
)

MAKES_MESSAGE = re.compile(r"msg(_in|_plural)?|_?describe_\w+|render_(cause|reason)")
HOLDS_MESSAGE = re.compile(r"(\w+_)?(what|why|reason|detail|remedy|warning|problem|verdict|refusal|error)")
HOLDS_TEXT = re.compile(rf"text|message|advice|{HOLDS_MESSAGE.pattern}")
MESSAGE_CONSTANT = re.compile(r"^(\w+)(?:: [^=\n]+)? = (?:Cause\(.*|[(\[{\s]*)msg(?:_in|_plural)?\(", re.MULTILINE)
THREE_WORDS = re.compile(r"[a-z]+ [a-z]+ [a-z]+")
TEXT_METHODS = re.compile(
    r"(starts|ends)with|remove(pre|suf)fix|r?(partition|split|find|index)|replace|(full)?match|search|sub|findall"
)


def name_of(node):
    """Return the name of a variable, attribute, key or called function. Look through `str` and `get`."""
    if isinstance(node, ast.Call):
        name = name_of(node.func)
        return name_of(node.args[0]) if name in ("str", "get") and node.args else name
    if isinstance(node, ast.Subscript):
        return name_of(node.slice)
    if isinstance(node, ast.Constant):
        return str(node.value)
    return getattr(node, "id", getattr(node, "attr", ""))


def list_operands(node):
    """Return the texts that this expression compares or takes apart."""
    if isinstance(node, ast.Compare) and not isinstance(node.ops[0], (ast.Is, ast.IsNot)):
        operands = [node.left, *node.comparators]
    elif isinstance(node, ast.Call) and TEXT_METHODS.fullmatch(getattr(node.func, "attr", "")):
        operands = [node.func.value, *node.args[:1]]
        if name_of(node.func.value) == "re" and node.func.attr != "sub":
            operands.append(node.args[-1])
    else:
        return []
    return [part for one in operands for part in getattr(one, "elts", getattr(one, "values", [one]))]


def is_sentence_match(operands, constants, is_adapter):
    literals = [one.value for one in operands if isinstance(one, ast.Constant) and isinstance(one.value, str)]
    others = [one for one in operands if not isinstance(one, ast.Constant)]
    for one in others:
        name = name_of(one)
        qualified = f"{name_of(one.value)}.{name}" if isinstance(one, ast.Attribute) else name
        if qualified in constants or isinstance(one, ast.Call) and MAKES_MESSAGE.fullmatch(name):
            return True
        if HOLDS_MESSAGE.fullmatch(name) and any(" " in text for text in literals):
            return True
    return not is_adapter and any(text == "; " or THREE_WORDS.search(text) for text in literals)


def is_value_search(node):
    """Return whether the expression looks for a variable's value in a message, or in several that it joins."""
    if not (isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.In, ast.NotIn))):
        return False
    searched = node.comparators[0]
    is_joined = isinstance(searched, ast.Call) and name_of(searched.func) == "join"
    is_field = isinstance(searched, (ast.Attribute, ast.Subscript)) and HOLDS_TEXT.fullmatch(name_of(searched))
    return bool(is_joined or is_field) and not isinstance(node.left, ast.Constant)


def is_argument_lookup(node):
    """Return whether the expression reads the arguments of a message. Those of a process are not a mapping."""
    is_read = isinstance(node, ast.Attribute) and node.attr in ("get", "keys", "values", "items")
    if is_read or (isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice)):
        mapping = node.value
    elif isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.In, ast.NotIn)):
        mapping = node.comparators[0]
    else:
        return False
    return isinstance(mapping, ast.Attribute) and mapping.attr == "arguments"


def find_sentence_matches(source, shared_constants=frozenset(), is_adapter=False, path=""):
    """Yield the offending expressions. `shared_constants` are the messages of all modules, as MODULE.NAME."""
    tree = ast.parse(source)
    constants = {*shared_constants, *MESSAGE_CONSTANT.findall(source)}
    for node in tree.body:
        if isinstance(node, ast.ImportFrom):
            module = node.module.rpartition(".")[2]
            constants.update(one.asname or one.name for one in node.names if f"{module}.{one.name}" in constants)
    pending = [tree]
    while pending:
        node = pending.pop()
        is_function = isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
        if is_function and ("legacy" in node.name or f"{path}:{node.name}" in REWORDERS):
            continue
        pending += ast.iter_child_nodes(node)
        operands = list_operands(node)
        is_search = is_value_search(node) or (is_argument_lookup(node) and path not in REWORDERS)
        if is_search or (operands and is_sentence_match(operands, constants, is_adapter)):
            yield f"{node.lineno}: {ast.unparse(node)}"


@pytest.mark.slow
def test_only_readers_of_earlier_releases_match_sentences():
    sources = {path.relative_to(LIBRARY): path.read_text(encoding="utf-8") for path in LIBRARY.rglob("*.py")}
    constants = {f"{path.stem}.{name}" for path, text in sources.items() for name in MESSAGE_CONSTANT.findall(text)}
    found = [
        f"{path}:{match}"
        for path, source in sorted(sources.items())
        if "legacy" not in path.name and not str(path).startswith(TEXT_TOOLS)
        for match in find_sentence_matches(source, constants, str(path).startswith(ADAPTERS), str(path))
    ]
    assert not found, "decide by a code or a field:\n" + "\n".join(found)


def test_the_console_matches_no_sentences():
    pattern = re.compile(
        r"""([=!]== |case |\.(startsWith|endsWith|includes|indexOf|split)\()(t\(|translate\(|["`](; |\w+ \w+ \w))"""
        r"|\b(why|reason|detail|remedy|message|verdict|error)\??\.(startsWith|endsWith|includes|split|match|replace)\("
    )
    scripts = [path for path in (LIBRARY / "console/static").rglob("*.js") if "vendor" not in path.parts]
    lines = [f"{path.name}: {line}" for path in scripts for line in path.read_text(encoding="utf-8").splitlines()]
    assert lines and not list(filter(pattern.search, lines))


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ('FAILED = msg("failed")\nstate != FAILED', True),
        ("from sundog.stops import KILLED\nstate in (None, KILLED)", True),
        ('FOUND = Cause(OTHER, detail=msg("found"))\nfinding == FOUND', True),
        ("text.startswith(stops.KILLED)", True),
        ("describe_subject(node) in notes", True),
        ('"no such" in str(error)', True),
        ('row["detail"].removeprefix(f"{node}: ")', True),
        ('re.match("group (.*)", entry.reason)', True),
        ('text.split("; ")', True),
        ('text.template == "it has no lease"', True),
        ('facet not in " ".join(reported)', True),
        ("fmri in result.text", True),
        ('cause.detail.arguments.get("service")', True),
        ("fmri in result.failed_services", False),
        ('def read_legacy_reply(text): return text.split("; ")', False),
        ('error.reason == "unknown"', False),
        ("reason != last_logged_reason", False),
    ],
)
def test_the_scan_tells_sentences_from_codes(source, is_found):
    assert any(find_sentence_matches(source, {"stops.KILLED"})) is is_found

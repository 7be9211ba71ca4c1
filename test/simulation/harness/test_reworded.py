"""The core decides by causes: with every sentence replaced by nonsense, a simulation takes the same steps."""

import ast
import os
import re
import shutil
import subprocess
import sys
from itertools import count
from pathlib import Path

from simulation.seed_run import run_seed

TOP = Path(__file__).parents[3]
TRIALS = [
    (1, 40.0, None, 2.0, "ill"),
    (1, 40.0, None, 2.0, "upkeep"),
    (1, 40.0, None, 2.0, "placement"),
    (1, 40.0, None, 2.0, "fences"),
]
#: These modules read stored sentences, or define encoded replies.
FROZEN = ("legacy.py", "query_replies.py")
#: Each cause gets the sentence of another one, which misleads any code that parses it.
MISLEADING = """
from sundog.core.cause.legacy import ENCODING
TEMPLATES = dict(zip(ENCODING, [*list(ENCODING.values())[7:], *list(ENCODING.values())[:7]]))
"""


def is_phrase(node):
    """Return whether the node is a string of several words.

    A single word and a space begins a key, such as "pool tank".
    """
    return (
        isinstance(node, ast.Constant)
        and isinstance(node.value, str)
        and " " in node.value
        and not re.fullmatch(r"\w* ", node.value)
    )


class Nonsense(ast.NodeTransformer):
    """Replaces each phrase, and each f-string that has one, by a text of its own."""

    def __init__(self):
        self.numbers = count()

    def nonsense(self):
        return ast.Constant(f"blah{next(self.numbers)}; stays: blah")

    def visit_Constant(self, node):
        return self.nonsense() if is_phrase(node) else node

    def visit_JoinedStr(self, node):
        return self.nonsense() if any(map(is_phrase, node.values)) else node


def reword(core):
    assert all(any(core.rglob(name)) for name in (*FROZEN, "sentences.py"))
    nonsense = Nonsense()
    for path in sorted(core.rglob("*.py")):
        if path.name not in FROZEN:
            source = ast.unparse(nonsense.visit(ast.parse(path.read_text(encoding="utf-8"))))
            path.write_text(source + (MISLEADING if path.name == "sentences.py" else ""), encoding="utf-8")
    return next(nonsense.numbers)


def test_the_decisions_stay_the_same_when_every_sentence_is_nonsense(tmp_path):
    shutil.copytree(TOP / "lib/sundog", tmp_path / "sundog", ignore=shutil.ignore_patterns("__pycache__", "static"))
    assert reword(tmp_path / "sundog/core") > 500
    program = (
        "import sundog; print(sundog.__file__)\n"
        f"from {run_seed.__module__} import {run_seed.__name__} as run\n"
        f"for arguments in {TRIALS}: print(run(*arguments))"
    )
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tmp_path), str(TOP / "test")])}
    process = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True)
    assert process.returncode == 0, process.stderr[-3000:]
    library, *results = process.stdout.splitlines()
    assert Path(library).is_relative_to(tmp_path)
    assert results == [str(run_seed(*arguments)) for arguments in TRIALS]

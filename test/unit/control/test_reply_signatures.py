"""The type checker knows the right reply for each operation that the command sends, at no cost to its start."""

import ast
import re
import subprocess
import sys
from pathlib import Path

from sundog.control.replies import signatures
from sundog.control.replies.table import REPLY_TYPES

SUNDOG = Path(signatures.__file__).parents[2]


def read_overloads():
    source = Path(signatures.__file__).read_text(encoding="utf-8")
    return {
        constant.value: getattr(getattr(signatures, function.returns.value.id), function.returns.attr)
        for function in ast.walk(ast.parse(source))
        if isinstance(function, ast.FunctionDef)
        for constant in ast.walk(function.args)
        if isinstance(constant, ast.Constant)
    }


def test_the_overloads_agree_with_the_table_of_replies():
    overloads = read_overloads()
    assert overloads == {operation: REPLY_TYPES[operation] for operation in overloads}


def test_every_operation_of_the_command_has_an_overload():
    source = "".join(path.read_text(encoding="utf-8") for path in (SUNDOG / "cli").rglob("*.py"))
    assert set(re.findall(r'\bop="([-\w]+)"', source)) - set(read_overloads()) == {"watch"}  # a stream


def test_the_everyday_commands_do_not_import_the_reply_types():
    program = "import sys; from sundog.cli import group, health, main, status; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", program], cwd=SUNDOG.parent, text=True).split()
    assert "sundog.control.client" in modules
    assert "sundog.control.replies" not in modules

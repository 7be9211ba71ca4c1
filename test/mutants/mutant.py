"""Mutants of the guards outside the core, which ordinary tests must catch. The tables are the files guards_*.py.

This module is also the pytest plugin that loads one mutant. It changes no file, so only the tests' own process sees it.
"""

import json
import os
import subprocess
import sys
from dataclasses import astuple, dataclass
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any

from simulation.mutations.mutation import Mutation

TOP = Path(__file__).resolve().parents[2]
_VARIABLE = "SUNDOG_TEST_MUTANT"


@dataclass(frozen=True)
class Mutant:
    """Replaces `old` by `new` in lib/sundog/`module`.py, by the rules of `Mutation`.

    `test` must then fail. It has the form FILE::NAME, with a path relative to test/unit.
    """

    module: str
    old: str
    new: str
    test: str

    @property
    def name(self) -> str:
        return Mutation(self.module, self.old, self.new).name

    @property
    def path(self) -> Path:
        return TOP / "lib" / "sundog" / f"{self.module}.py"

    def compile(self) -> Any:
        return compile(Mutation(self.module, self.old, self.new).applied(self.path.read_text()), self.path, "exec")

    def run_test(self) -> "subprocess.CompletedProcess[str]":
        variables = {_VARIABLE: json.dumps(astuple(self)), "PYTHONPATH": f"{TOP}/lib:{TOP}/test", "PYTEST_ADDOPTS": ""}
        options = ["-xq", "--tb=short", "-p", "no:cacheprovider", "-p", __name__]
        return subprocess.run(
            [sys.executable, "-m", "pytest", *options, f"test/unit/{self.test}"],
            cwd=TOP,
            env={**os.environ, **variables},
            capture_output=True,
            text=True,
            check=False,
        )


def list_mutants() -> list[Mutant]:
    tables = sorted(Path(__file__).parent.glob("guards_*.py"))
    return [mutant for table in tables for mutant in import_module(f"mutants.{table.stem}").MUTANTS]


def pytest_load_initial_conftests() -> None:
    mutant = Mutant(*json.loads(os.environ[_VARIABLE]))
    code = mutant.compile()
    get_original_code = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> Any:
        return code if Path(loader.path).resolve() == mutant.path else get_original_code(loader, name)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]

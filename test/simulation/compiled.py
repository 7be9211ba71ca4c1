"""Compiles the core and the simulator with mypyc, which speeds up runs of thousands of hours.

usage: python test/simulation/compiled.py FOLDER

The build takes ten minutes, and needs gcc and the headers of this Python (Debian: python3-dev). Then use FOLDER/run
like test/simulation/run, for example with --seeds 0:9999. The code is compiled twice, for profile-guided optimisation.
The result must have the same fingerprint as the source; the exit status is 1 if it does not.
"""

import argparse
import ast
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
_SEEDS = "0:1"
#: The modules that every step executes. The others are not compiled, because mypyc cannot compile all of them.
_HOT = (
    "sundog/config/model",
    "sundog/core/*",
    "sundog/core/*/*",
    *(f"simulation/{name}" for name in ("timeline", "world", "world_builder", "world_view", "faults/voter_faults")),
    *(f"simulation/checks/{name}" for name in ("invariants", "chosen_ledgers", "recovery_limits", "liveness")),
    *(f"simulation/hardware/{name}" for name in ("network", "machine", "host", "storage", "smf", "smf_group")),
    *(f"simulation/hardware/{name}" for name in ("ping_targets", "fence_devices", "health_checks")),
)
_HEAD = """
from typing import Any, ClassVar, Dict, Final, Optional
from dataclasses import make_dataclass
from mypy_extensions import mypyc_attr
_INF: Final = float('inf')
"""
_BUILD = """
from mypyc.build import mypycify
from setuptools import setup
setup(name="sundog", packages=[], py_modules=[], script_args=["-q", "build_ext", "--inplace"],
      ext_modules=mypycify(["--config-file", "mypy.ini", *{files!r}], opt_level="2", debug_level="0"))
"""
_MYPY = "[mypy]\nexplicit_package_bases = True\nnamespace_packages = True\nignore_missing_imports = True\n"
_TRAIN = "from simulation.seed_run import run_seed\nfor seed in range(100, 106): run_seed(seed, 600.0)"


def rewrite_for_mypyc(text: str) -> str:
    """Return the source with dataclasses and named tuples expanded to plain classes, which mypyc makes fast."""
    tree = ast.parse(text)
    body: list[ast.stmt] = []
    for node in _ExpressionRewriter().visit(tree).body:
        if isinstance(node, ast.ClassDef):
            _expand_dataclass(node)
        body += _mark_final(node) if isinstance(node, ast.Assign) else [node]
    tree.body = [body[0], *ast.parse(_HEAD).body, *body[1:]]
    # mypyc would unbox a ballot with known element types, and box it again for every comparison.
    return ast.unparse(tree).replace("Ballot = tuple[int, str]", "Ballot = tuple[Any, ...]")


def _mark_final(node: ast.Assign) -> list[ast.stmt]:
    """Declare constants as Final. mypyc looks up all other names in the module's dictionary."""
    target = node.targets[0]
    value = node.value
    both = isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple)
    pairs = list(zip(target.elts, value.elts)) if both else [(target, value)]
    if len(node.targets) > 1 or not all(ast.unparse(name).isupper() for name, _ in pairs):
        return [node]
    return [
        ast.parse(f"{ast.unparse(name)}: Final{_type_argument(one)} = {ast.unparse(one)}").body[0]
        for name, one in pairs
    ]


def _type_argument(value: ast.expr) -> str:
    """Return the explicit type for Final. Modules that import each other may need it before mypy infers it."""
    is_constructor = isinstance(value, ast.Call) and isinstance(value.func, ast.Name) and value.func.id[0].isupper()
    return f"[{ast.unparse(value.func)}]" if is_constructor else ""


class _ExpressionRewriter(ast.NodeTransformer):
    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        infinite = {"float('inf')": "_INF", "float('-inf')": "-_INF"}.get(ast.unparse(node))
        return node if infinite is None else ast.parse(infinite, mode="eval").body

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        """Rewrite `x in (*some, other)`, which mypyc cannot compile."""
        self.generic_visit(node)
        node.comparators = [
            ast.parse(f"tuple([{ast.unparse(operand)[1:-1]}])", mode="eval").body
            if isinstance(operand, ast.Tuple) and any(isinstance(part, ast.Starred) for part in operand.elts)
            else operand
            for operand in node.comparators
        ]
        return node


def _expand_dataclass(node: ast.ClassDef) -> None:
    kinds = [ast.unparse(base) for base in (*node.decorator_list, *node.bases)]
    if any(kind.endswith(("Exception", "Error")) for kind in kinds):
        node.decorator_list = [ast.parse("mypyc_attr(native_class=False)", mode="eval").body]
    if not any(kind.startswith("dataclass") or kind == "NamedTuple" for kind in kinds):
        return
    fields = [
        member for member in node.body if isinstance(member, ast.AnnAssign) and "ClassVar" not in ast.unparse(member)
    ]
    lazy = [
        member
        for member in node.body
        if isinstance(member, ast.FunctionDef)
        and any(ast.unparse(by) == "cached_property" for by in member.decorator_list)
    ]
    lines = [
        "__dataclass_fields__: ClassVar[Any] = "
        f"make_dataclass('_', [{', '.join(map(_field_spec, fields))}]).__dataclass_fields__",
        f"def __init__(self, {', '.join(map(_init_parameter, fields))}) -> None:",
        *(f"    {_init_assignment(member)}" for member in fields),
        "    self._made: Dict[str, Any] = {}" if lazy else "    pass",
    ]
    for member in lazy:
        lines += [
            "@property",
            f"def {member.name}(self) -> {ast.unparse(member.returns)}:",
            f"    if '{member.name}' not in self._made: self._made['{member.name}'] = self._make_{member.name}()",
            f"    return self._made['{member.name}']",
        ]
        member.name = f"_make_{member.name}"
        member.decorator_list = []
    names = [ast.unparse(member.target) for member in fields if _field_options(member).get("compare") != "False"]
    same = [f"(self.{name} is other.{name} or self.{name} == other.{name})" for name in names]
    lines += [
        "def __eq__(self, other: object) -> bool:",
        f"    return isinstance(other, {node.name}) and {' and '.join(same) or 'True'}",
    ]
    if "dataclass" not in kinds:
        lines += ["def __hash__(self) -> int:", f"    return hash(({''.join(f'self.{name}, ' for name in names)}))"]
    if "NamedTuple" in kinds:
        values = ", ".join(f"changes.get('{name}', self.{name})" for name in names)
        lines += [f"def _replace(self, **changes: Any) -> '{node.name}':", f"    return {node.name}({values})"]
    node.decorator_list = []
    node.bases = []
    node.body = [member for member in node.body if member not in fields] + ast.parse("\n".join(lines)).body


def _field_options(field: ast.AnnAssign) -> dict[str, str]:
    """Return the keyword arguments of `dataclasses.field`, if the field is defined with it."""
    uses_field = isinstance(field.value, ast.Call) and ast.unparse(field.value.func) == "field"
    return {str(keyword.arg): ast.unparse(keyword.value) for keyword in field.value.keywords} if uses_field else {}


def _field_spec(field: ast.AnnAssign) -> str:
    """Return the field's entry for `make_dataclass`, through which its metadata are looked up."""
    name = ast.unparse(field.target)
    return (
        f"({name!r}, Any, {ast.unparse(field).partition(' = ')[2]})"
        if "metadata" in _field_options(field)
        else repr(name)
    )


def _init_parameter(field: ast.AnnAssign) -> str:
    if _field_options(field):
        return f"{ast.unparse(field.target)}: Optional[{ast.unparse(field.annotation)}] = None"
    return ast.unparse(field)


def _init_assignment(field: ast.AnnAssign) -> str:
    name = ast.unparse(field.target)
    given = _field_options(field)
    default = given["default"] if "default" in given else f"({given.get('default_factory')})()"
    value = f"{default} if {name} is None else {name}" if given else name
    return f"self.{name}: {ast.unparse(field.annotation)} = {value}"


def copy_sources(folder: Path) -> list[str]:
    """Copy the sources to `folder` and rewrite the modules in `_HOT`. Return the paths of those modules."""
    for part in ("lib/sundog", "test/simulation"):
        shutil.copytree(TOP / part, folder / Path(part).name, ignore=shutil.ignore_patterns("__pycache__"))
    missing = [name for name in _HOT if not any(folder.glob(f"{name}.py"))]
    if missing:
        raise FileNotFoundError(f"no module matches {', '.join(missing)}")
    hot = sorted(path for name in _HOT for path in folder.glob(f"{name}.py"))
    for path in hot:
        path.write_text(rewrite_for_mypyc(path.read_text(encoding="utf-8")), encoding="utf-8")
    return [str(path.relative_to(folder)) for path in hot]


def ignore_type_errors(folder: Path, files: list[str]) -> None:
    """Mark each line that mypy rejects as ignored. mypyc needs clean types, and the simulator has none."""
    output = subprocess.run(
        [sys.executable, "-m", "mypy", *files], cwd=folder, stdout=subprocess.PIPE, text=True
    ).stdout
    for name, number in set(re.findall(r"^(\S+):(\d+): error", output, re.MULTILINE)):
        lines = (folder / name).read_text(encoding="utf-8").split("\n")
        lines[int(number) - 1] += "  # type: ignore"
        (folder / name).write_text("\n".join(lines), encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder.resolve()
    files = copy_sources(folder)
    (folder / "mypy.ini").write_text(_MYPY)
    ignore_type_errors(folder, files)
    run = folder / "run"
    run.write_text(f'#!/bin/sh\nPYTHONPATH={folder} exec {sys.executable} -m simulation.run "$@"\n')
    run.chmod(0o755)

    def python(code: str, flags: str = "") -> None:
        # Disable fused multiply-add, so that floating-point results are the same as Python's.
        env = {**os.environ, "PYTHONPATH": str(folder), "CFLAGS": f"-march=native -ffp-contract=off {flags}"}
        subprocess.run([sys.executable, "-c", code], cwd=folder, env=env, check=True)

    counts = folder / "counts"
    python(_BUILD.format(files=files), f"-fprofile-generate={counts}")
    python(_TRAIN)
    shutil.rmtree(folder / "build")
    python(_BUILD.format(files=files), f"-fprofile-use={counts} -Wno-missing-profile")
    fingerprints = []
    for program in (run, TOP / "test/simulation/run"):
        output = subprocess.run([program, "--seeds", _SEEDS], stdout=subprocess.PIPE, text=True, check=True).stdout
        fingerprints.append(output.split("fingerprint ")[1].split()[0])
    if fingerprints[0] != fingerprints[1]:
        sys.exit(
            f"compiled: seeds {_SEEDS} behave differently from the source: fingerprints {' and '.join(fingerprints)}"
        )


if __name__ == "__main__":
    main()

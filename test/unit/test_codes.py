"""Each journal code is listed once, and keeps its number."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from sundog.cli.main import run
from sundog.cli.parts import command_context
from sundog.codes import CODES, ERROR, NOTICE, SECTIONS, WARNING

LIBRARY = Path(__file__).parents[2] / "lib/sundog"
SEVERITIES = (NOTICE, WARNING, ERROR)
A_SEVERITY = re.compile(f"[\"']({'|'.join(SEVERITIES)})[\"']")
CODE = re.compile(r"[A-Z][A-Z0-9]*(-[A-Z0-9]+)*")


def logged_codes() -> Iterator[tuple[str, str]]:
    """Yield (code, severity) from every call or tuple that has both in that order, also from conditional
    expressions.
    """
    for path in LIBRARY.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(text)) if A_SEVERITY.search(text) else ():
            parts = node.args if isinstance(node, ast.Call) else node.elts if isinstance(node, ast.Tuple) else []
            for code, severity in zip(parts, parts[1:]):
                severities = {one.value for one in ast.walk(severity) if isinstance(one, ast.Constant)}
                if severities and severities <= set(SEVERITIES) and path.parent.name != "codes":
                    yield from (
                        (one.value, severity.value if isinstance(severity, ast.Constant) else "")
                        for one in ast.walk(code)
                        if isinstance(one, ast.Constant) and isinstance(one.value, str) and CODE.fullmatch(one.value)
                    )


def test_every_logged_code_is_listed_with_its_severity() -> None:
    found = set(logged_codes())
    assert len(found) > 60
    assert {code for code, _ in found if code not in CODES} <= {"DISK", "HOLDER"}  # each with -FAILED or -BACK
    assert [
        (code, severity) for code, severity in found if severity and code in CODES and severity != CODES[code].severity
    ] == [("FORK", WARNING)]


def test_code_numbers_are_unique_and_stable() -> None:
    numbers = sorted(code.number for code in CODES.values())
    assert len(set(numbers)) == len(CODES) and sum(map(len, SECTIONS.values())) == len(CODES)
    kept = {"LEADER-ELECTED": 1, "TAKEOVER": 26, "FENCED": 53, "LINK-NO-DEVICE": 63, "SYSLOG-LOST": 107}
    assert {name: CODES[name].number for name in kept} == kept


def test_the_log_gives_advice_where_there_is_any(monkeypatch, capsys) -> None:
    entries = [{"time": "t", "severity": "error", "code": code, "text": "x"} for code in ("BLOCKED", "JOINED", "LATER")]
    monkeypatch.setattr(command_context.Session, "control", type("Control", (), {"log": lambda *_: entries})())
    assert run(["log", "--local", "--advice"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 4 and "sundog group clear GROUP" in lines[1] and "to do" not in "".join(lines[2:])
    assert run(["log", "--local", "--advice", "--json"]) == 0
    assert capsys.readouterr().out.count('"remedy": ""') == 2

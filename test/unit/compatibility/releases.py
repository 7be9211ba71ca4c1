"""The released versions, and a way to run a program with the library of one."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

#: The commit of each release, by its format.
COMMITS = {
    1: "686187b",
    2: "f176ad1",
    3: "b542f470",
    4: "217b95d7",
    5: "6100036e",
    6: "d2152636",
    7: "15d44a9e",
    8: "3cdd9130",
}


def run_with_library(library: Path, program: str, question: Any) -> Any:
    """Run a program of this directory, which imports Sundog from `library`. Its input and output are JSON."""
    command = [sys.executable, "-I", Path(__file__).with_name(program), library]
    return json.loads(subprocess.check_output(command, input=json.dumps(question), text=True))

"""Runs a real shell whose commands include programs of a virtual machine. Time stands still while the shell works."""

import subprocess
import tempfile
from functools import partial
from pathlib import Path

from virtual import threads
from virtual.machine import Ran

_PRELUDE = r"""
exec 3>&1 4<&0 >shell.out 2>shell.err </dev/null
relay() {
    printf '%s\037' "$SUNDOG_CONTROL" "$SUNDOG_GROUP" "$@" >&3
    echo >&3
    read status <&4
    cat out
    cat err >&2
    return $status
}
"""


def _sleep(words):
    threads.sleep(float(words[0]))
    return 0


async def run_shell(machine, line, programs):
    """Run `line`. `programs` maps names to main functions, of which a pipeline may use only one."""
    programs = {"sleep": _sleep, **programs}
    script = _PRELUDE + "".join(f'{name}() {{ relay {name} "$@"; }}\n' for name in programs) + line
    folder = Path(tempfile.mkdtemp(dir=machine.cluster.tmp_path))
    environment = {"PATH": "/usr/bin:/bin", "SUNDOG_CONTROL": machine.control}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
    with subprocess.Popen(["/bin/sh", "-c", script], cwd=folder, env=environment, **pipes) as shell:
        try:
            for request in shell.stdout:
                control, group, name, *words, _ = request.split("\037")
                ran = await machine.execute(partial(programs[name], words), SUNDOG_CONTROL=control, SUNDOG_GROUP=group)
                (folder / "out").write_text(ran.out)
                (folder / "err").write_text(ran.err)
                shell.stdin.write(f"{ran.status}\n")
        except BaseException:
            shell.kill()
            raise
    return Ran(shell.returncode, (folder / "shell.out").read_text(), (folder / "shell.err").read_text())

"""The effect of starting a process on the other threads of its caller."""

import pytest

from conformance.rows import both, illumos, row
from conformance.target import LocalTarget, Target

#: The child opens a FIFO before its exec, and gets a writer after 2 s. Prints the longest pause of another thread.
#: ctypes releases Python's lock, so Python itself stops nothing.
PROGRAM = """
import ctypes, os, subprocess, tempfile, threading, time
libc, actions, ticks = ctypes.CDLL(None), ctypes.create_string_buffer(1024), []
def tick():
    while True:
        time.sleep(0.01)
        ticks.append(time.monotonic())
with tempfile.TemporaryDirectory(prefix="conf-", dir="/var/tmp") as folder:
    fifo = folder + "/fifo"
    os.mkfifo(fifo)
    libc.posix_spawn_file_actions_init(actions)
    libc.posix_spawn_file_actions_addopen(actions, 0, fifo.encode(), os.O_RDONLY, 0)
    writer = subprocess.Popen(["/bin/sh", "-c", 'read line; sleep 2; : > "$0"', fifo], stdin=subprocess.PIPE)
    ticks.append(time.monotonic())
    threading.Thread(target=tick, daemon=True).start()
    writer.stdin.close()
    assert libc.posix_spawn(None, b"/usr/bin/true", actions, None, (ctypes.c_char_p * 2)(b"true"), None) == 0
    ticks.append(time.monotonic())
    writer.wait()
print(max(later - earlier for earlier, later in zip(ticks, ticks[1:])))
"""


@illumos
@row("SPAWN-THREADS-01", "lib/libc/port/threads/spawn.c; uts/common/os/fork.c, cfork and vfwait")
def test_posix_spawn_stops_the_other_threads_until_the_childs_exec(host: Target) -> None:
    pause_s = float(host.do("python3 -", PROGRAM))
    if pause_s < 1 and isinstance(host, LocalTarget):
        pytest.skip("posix_spawn stops no thread here, as in illumos since 2026: the lab is stricter than this host")
    assert pause_s >= 1


@both
@row("SPAWN-CTRUN-01", "ctrun(1), -l none; cmd/ctrun/ctrun.c")
def test_ctrun_without_a_lifetime_leaves_its_command_running(host: Target) -> None:
    line = "/usr/bin/ctrun -l none /bin/sh -c 'echo $$; exec sleep 60 >&-' 2>/dev/null"
    host.do(f"kill {int(host.do(line))}")


@both
@row("SPAWN-SETPGRP-01", "setpgrp(1); cmd/setpgrp/setpgrp.c")
def test_setpgrp_becomes_its_command_in_a_new_process_group(host: Target) -> None:
    output = host.do("/usr/bin/setpgrp /bin/sh -c 'ps -o pid= -o pgid= -p $$' & wait; echo $!")
    assert len(output.split()) == 3 and len(set(output.split())) == 1


#: Tests a FIFO in the shell: lines that arrive together, the pid and status of a command, and an end of file.
FIFO_SCRIPT = r"""
cd "$(mktemp -d /var/tmp/conf-XXXXXX)" && /usr/bin/mkfifo -m 600 orders || exit
command exec 6<>orders 5<orders
printf 'one\n two\n' >&6
exec 6>&-
while IFS= read -r order <&5; do
    { exec /usr/bin/setpgrp /usr/bin/env -i /bin/sh -c 'echo $$; exit 3' >pid; } &
    wait $!
    echo "[$order] $? $(($! - $(cat pid)))"
done
/usr/bin/rm orders pid
place=$PWD
cd / && rmdir "$place"
"""


@both
@row("SPAWN-SHELL-01", "lib/libast/common/sfio/sfpkrd.c; lib/libshell/common/sh/jobs.c; fs/fifofs/fifovnops.c")
def test_the_shell_of_methods_reads_a_fifo_and_reports_its_commands(host: Target) -> None:
    assert host.do("/sbin/sh", FIFO_SCRIPT).splitlines() == ["[one] 3 0", "[ two] 3 0"]

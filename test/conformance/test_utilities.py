"""The standard utilities, in the forms in which Sundog runs them (docs/developer/host-interfaces.md)."""

import re
from collections.abc import Callable, Iterator

import pytest

from conformance import features
from conformance.rows import both, illumos, row
from conformance.target import Target

#: Runs a script in an empty directory. The script must succeed, and its output is returned.
Script = Callable[[str], str]
IN_NEW_GROUP = "python3 -c 'import os, sys; os.setpgrp(); os.execv(sys.argv[1], sys.argv[1:])'"


@pytest.fixture
def sh(host: Target) -> Iterator[Script]:
    place = host.do("mktemp -d /var/tmp/conf-XXXXXX").strip()
    yield lambda script: host.do(f"cd {place} || exit; umask 22; {script}")
    host.do(f"rm -rf {place}")


# ---- contents of files


@illumos
@row("UTIL-OD-01", "cmd/od/od.c, sig_d")
def test_od_of_illumos_pads_a_number_with_zeros(host: Target, sh: Script) -> None:
    features.require(host, features.OD)
    assert sh(r"printf '\001\000\000\001' | od -A n -t d4").split() == ["0016777217"]


@both
@row("UTIL-DD-01", "dd(8); cmd/dd/dd.c")
def test_dd_reads_a_part_of_a_file_or_of_a_pipe(sh: Script) -> None:
    assert sh("printf abcdef >file; dd if=file bs=4 count=1") == "abcd"
    assert sh("dd if=file bs=524288 count=1") == "abcdef"
    assert sh(r"printf 'abcd\001\000\000\000efgh' | dd bs=4 skip=1 count=1") == "\1\0\0\0"
    assert sh("dd if=file of=/dev/null bs=8k count=1") == ""
    assert sh("{ printf a; sleep 0.2; printf bcdefghij; } | dd obs=4 | dd bs=4 count=2") == "abcdefgh"


@both
@row("UTIL-DD-02", "cmd/dd/dd.c, oflag")
def test_dd_writes_synchronously(sh: Script) -> None:
    assert sh("dd if=/dev/zero of=file bs=8k count=1 oflag=sync && cat file") == "\0" * 8192


@both
@row("UTIL-TAIL-01", "tail(1); cmd/tail/tail.c, obsolete")
def test_tail_prints_the_last_bytes_once_in_one_of_two_syntaxes(sh: Script) -> None:
    assert sh("printf 'one\\ntwo\\nthree\\n' >file; tail -c 8 file || tail -8c file") == "o\nthree\n"
    assert sh("tail -c 16000 file || tail -16000c file") == "one\ntwo\nthree\n"


@both
@row("UTIL-LINES-01", "cat(1), head(1), tail(1), sort(1)")
def test_lines_are_copied_selected_and_sorted(sh: Script) -> None:
    assert sh("printf 'b\\na\\nb\\n' >file; cat -u <file") == "b\na\nb\n"
    assert sh("head -1 file; tail -2 file; cat file | tail -1") == "b\na\nb\nb\n"
    assert sh("sort -u <file") == "a\nb\n"


@both
@row("UTIL-TR-01", "tr(1); cmd/tr")
def test_tr_takes_octal_escapes_and_lets_no_null_byte_through(sh: Script) -> None:
    assert sh(r'printf "a\000b" | tr "\000" " "') in ("a b", "ab")  # the default tr of Solaris may drop the byte
    assert sh(r'printf "a\tb\nc" | tr "\011\012" "\001\001"') == "a\1b\1c"
    assert sh('echo "a   b" | tr -s " "') == "a b\n"


@both
@row("UTIL-CUT-01", "cut(1), fold(1)")
def test_long_lines_are_cut_or_folded_by_bytes(sh: Script) -> None:
    sh("printf '%05000d\\nshort\\n' 0 >file")
    assert sh("cut -b 1-128 <file").split() == ["0" * 128, "short"]
    assert sh("fold -b -w 4096 <file").split() == ["0" * 4096, "0" * 904, "short"]


@both
@row("UTIL-GREP-01", "grep(1), egrep(1); cmd/grep/grep.c")
def test_grep_and_egrep_print_the_lines_that_match(sh: Script) -> None:
    sh(r"printf '/a.ibd\nx/a.ibd\nErrorLog a\nhttp {\n</IfModule>\n  (1)\n\351 Listen\n' >file")
    assert sh('grep "^/.*[.]ibd$" <file; grep "^absent" file >/dev/null; echo $?') == "/a.ibd\n1\n"
    found = sh(r'egrep -i "[{}]|listen|error_?log|</?if|^ +[(]" <file | tr "\351" e')
    assert found.splitlines() == ["ErrorLog a", "http {", "</IfModule>", "  (1)", "e Listen"]
    assert sh('egrep -i "(^[^/]*|[;{}].*)(log|pid)|^x/([;#].*)?$" <file') == "ErrorLog a\n"
    assert sh('printf "%04096d\\n" 0 | egrep -i "^"') == "0" * 4096 + "\n"


@both
@row("UTIL-SED-01", "sed(1); cmd/sed")
def test_sed_prints_a_part_of_a_line_or_the_first_lines(sh: Script) -> None:
    sh(r"printf 'DATADIR=$x\n  DATADIR=/var/db\nend\n' >file")
    assert sh(r"sed -n 's|^ *DATADIR=\(/.*\)|\1|p' file") == "/var/db\n"
    assert sh("sed 1q <file") == "DATADIR=$x\n"
    assert sh("""echo "a'b'" | sed "s/'/''/g" """) == "a''b''\n"


@both
@row("UTIL-AWK-01", "awk(1), operands; cmd/awk and cmd/oawk")
def test_awk_takes_a_variable_as_an_operand_before_its_input(sh: Script) -> None:
    rows = r"printf 'tank/a   /zones/a\ntank/ab  /zones/ab\n'"
    assert sh(f"{rows} | awk '$2 == path {{print $1}}' path=/zones/a -") == "tank/a\n"


# ---- names and attributes of files


@both
@row("UTIL-LS-01", "ls(1); cmd/ls/ls.c, pentry")
def test_ls_prints_mode_owner_size_and_the_text_of_a_link(sh: Script) -> None:
    sh("printf abc >'a file'; chown 1234567890:1234567891 'a file'; ln -s 'a file' link")
    assert sh("/bin/ls -ldnL link").split()[:5] == ["-rw-r--r--", "1", "1234567890", "1234567891", "3"]
    assert re.fullmatch(r"l\S{9} +1 +0 +\d+ +6 [^/]* \./link -> a file\n", sh("/bin/ls -ldn ./link"))
    assert sh("ls .") == "a file\nlink\n"
    assert sh("/bin/ls -ldnL absent; :") == ""


@both
@row("UTIL-LS-02", "cmd/ls/ls.c, pentry")
def test_ls_does_not_escape_a_line_break_in_a_link(sh: Script) -> None:
    assert sh("ln -s 'a\nb' link; /bin/ls -ldn link").endswith(" link -> a\nb\n")


@both
@row("UTIL-FIND-01", "find(1); cmd/find/find.c")
def test_find_tests_only_its_operands(sh: Script) -> None:
    sh("mkdir top top/below; chmod 750 top; ln -s top link; printf abc >file; chown 54321 file; : >one; ln one two")
    assert sh("find file one link top -prune -type f -links 1") == "file\n"
    assert sh("find file one -prune -user 54321; find top link -prune -type d -user 0") == "file\ntop\n"
    assert sh("find file -size +2c; find file -size +3c") == "file\n"
    assert sh('find -H link -prune "(" -perm -001 -o -perm -040 ")"') == "link\n"
    assert sh('find -H link -prune "(" -perm -001 -o -perm -020 ")"') == ""


@both
@row("UTIL-FIND-02", "find(1), -exec; cksum(1)")
def test_find_runs_two_commands_on_different_files_despite_a_missing_one(sh: Script) -> None:
    sh("printf abc >file; ln -s file link; : >module.so; dd if=/dev/zero of=large bs=1024k count=2")
    output = sh(
        'find -H "$PWD/absent" "$PWD/link" "$PWD/large" "$PWD/module.so" "$PWD" -prune -type f '
        '-exec /bin/ls -ldnL {} + -size -2048 ! -name "*.so" -exec cksum {} +; :'
    )
    rows = sorted((line.rpartition("/")[2], line.split()[0]) for line in output.splitlines())
    mode = "-rw-r--r--"
    assert rows == [("large", mode), ("link", mode), ("link", "1219131554"), ("module.so", mode)]


@both
@row("UTIL-MKDIR-01", "mkdir(1), rmdir(1), mktemp(1)")
def test_new_directories_get_their_mode_whatever_the_umask(sh: Script) -> None:
    def read_mode(path: str) -> str:
        return sh(f"/bin/ls -ldn {path}")[:10]

    sh("umask 77; mkdir -m 755 open && mkdir -p -m 1755 deep/sticky && mkdir -p open && ! mkdir -m 700 open")
    assert [read_mode(path) for path in ("open", "deep/sticky")] == ["drwxr-xr-x", "drwxr-xr-t"]
    aside = sh('mktemp -d "$PWD/open.XXXXXX"').strip()
    assert re.fullmatch(r"/var/tmp/conf-[^/]+/open\.[^/]+", aside) and read_mode(aside) == "drwx------"
    sh("rmdir open && ! rmdir deep")


@both
@row("UTIL-FILES-01", "chmod(1), chown(1), cp(1), mv(1), rm(1)")
def test_files_are_copied_and_links_are_changed_without_their_targets(sh: Script) -> None:
    def read_attributes(path: str) -> list[str]:
        return sh(f"/bin/ls -ldn {path}").split()[:4]

    sh("mkdir top copy; echo text >top/file; chmod u+rwx,go-r top/file; chown 54321:54322 top/file; ln -s top link")
    sh("cp -p top/file copy && chown -h 54323:54324 link")
    assert read_attributes("copy/file") == ["-rwx------", "1", "54321", "54322"]
    assert (read_attributes("link")[2:], read_attributes("top")[2]) == (["54323", "54324"], "0")
    assert sh("mv link copy && rm -rf copy && rm -f absent && ls . && ls top") == "top\nfile\n"
    assert sh("echo new >new && mv -f new top/file && cat top/file") == "new\n"


# ---- users and processes


@both
@row("UTIL-ID-01", "id(8); cmd/id/id.c")
def test_id_prints_bare_numbers(sh: Script) -> None:
    assert sh("id -u") == "0\n"
    assert re.fullmatch(r"0( \d+)*\n", sh("/usr/bin/id -G root"))


@both
@row("UTIL-GETENT-01", "getent(8); cmd/getent")
def test_getent_finds_names_and_numbers(sh: Script) -> None:
    root = sh("/usr/bin/getent passwd root")
    assert root.split(":")[2] == "0" and root.count(":") == 6
    assert sh("/usr/bin/getent passwd 0") == root and root in sh("/usr/bin/getent passwd")
    assert sh("/usr/bin/getent group 0") == sh("/usr/bin/getent group root")
    assert sh("/usr/bin/getent passwd conf-absent; echo $?") == "2\n"
    assert sh("/usr/bin/getent hosts localhost").split()[0] in ("127.0.0.1", "::1")
    addresses = sh("getent ipnodes localhost || { [ $? = 1 ] && getent ahosts localhost; }")
    assert "127.0.0.1" in [line.split()[0] for line in addresses.splitlines()]


@both
@row("UTIL-PS-01", "ps(1), -o; cmd/ps/ps.c, print_field")
def test_ps_prints_the_chosen_columns_without_a_heading(sh: Script) -> None:
    pid, *fields = sh("echo $$; /usr/bin/ps -o pid= -o uid= -o s= -o tty= -o comm= -p $$,$$; :").split()
    assert fields[:2] == [pid, "0"] and fields[2] in "ORS" and fields[3] == "?" and fields[4].endswith("sh")
    pid, table = sh("echo $$; /usr/bin/ps -e -o fname= -o pid= -o ppid= -o s= -o time= -o args=; :").split("\n", 1)
    assert re.search(rf"(?m)^\S{{1,8}} +{pid} +\d+ +[ORS] +(\d+:)?\d\d:\d\d +/bin/sh -c ", table)


@illumos
@row("UTIL-PS-02", "proc(5), pr_psargs; uts/common/os/exec.c, exec_args")
def test_ps_of_illumos_prints_only_the_start_of_a_command_line(sh: Script) -> None:
    arguments = sh(f"/usr/bin/ps -p $$ -o time= -o args=; : {'x' * 100}").split(None, 1)[1]
    assert len(arguments.rstrip("\n")) == 79


@both
@row("UTIL-PGREP-01", "pgrep(1), -g and -d; pargs(1), -a")
def test_pgrep_finds_a_process_group_and_pargs_its_arguments(sh: Script) -> None:
    script = "echo $$; /usr/bin/pgrep -d, -g $$; pargs -a $$; :"
    pid, members, *lines = sh(f"{IN_NEW_GROUP} /bin/sh -c '{script}' 'last one'; :").splitlines()
    assert pid in members.split(",")
    assert "argv[3]: last one" in lines


@both
@row("UTIL-ENV-01", "env(1), date(1), dirname(1), sleep(1), true(1), test(1), uptime(1)")
def test_the_small_utilities_are_in_usr_bin(sh: Script) -> None:
    assert sh("/usr/bin/env -i 'A=b c' /usr/bin/env") == "A=b c\n"
    assert sh("dirname top/file; dirname file") == "top\n.\n"
    assert sh("date").count("\n") == 1
    sh("/usr/bin/true && /bin/sleep 0 && echo >file && /usr/bin/test -s file && /usr/bin/uptime")


# ---- the built-in commands of /bin/sh


@both
@row("UTIL-SH-01", "ksh93(1), test, cd and the option noclobber")
def test_the_shell_compares_files_and_finds_real_directories(sh: Script) -> None:
    sh("mkdir top; ln -s top link; ln -s absent dangling; : >old; sleep 1.1; : >new")
    sh("[ link -ef top ] && [ ! old -ef new ] && [ new -nt old ] && [ ! absent -nt old ]")
    sh("[ -O / ] && [ -h dangling ] && [ ! -e dangling ]")
    sh("cd top && [ /proc/$$/cwd/. -ef ../top ] && [ /proc/$$/root/. -ef / ]")
    assert sh("cd -P link/ && pwd -P").endswith("/top\n")
    assert sh("(set -C; : >old) || echo refused") == "refused\n"


@both
@row("UTIL-SH-02", "ksh93(1), printf, read, ulimit and patterns")
def test_the_shell_prints_and_reads_any_text(sh: Script) -> None:
    assert sh(r"printf '\000%s\000' 'a\nb'") == "\0a\\nb\0"
    assert sh(r"printf '%s\n' ' a\b ' | { IFS= read -r line; printf '[%s]' " + '"$line"; }') == "[ a\\b ]"
    assert sh("case 'a\nready' in *[[:cntrl:]]ready*) echo yes;; esac") == "yes\n"
    soft, hard = sh('ulimit -S -n "$(ulimit -H -n)"; ulimit -S -n; ulimit -H -n').split()
    assert soft == hard


@both
@row("UTIL-KILL-01", "kill(1); libshell, jobs.c, job_walk")
def test_kill_goes_on_after_a_process_that_has_exited(sh: Script) -> None:
    script = (
        "/usr/bin/true & gone=$!; wait; /bin/sleep 30 & "
        "/bin/sh -c 'kill -s 0 $2 && ! kill -s 0 $1 && echo probed; kill -s KILL $1 $2' sh $gone $!; wait $!; echo $?"
    )
    assert sh(script).split() == ["probed", "265"]

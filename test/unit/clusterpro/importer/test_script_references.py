"""The files and commands that imported scripts use."""

import pytest

from sundog.clusterpro.importer.conversion import convert
from sundog.clusterpro.importer.options import ImportOptions
from sundog.clusterpro.importer.source import Unreadable
from unit.clusterpro.importer.samples import NETWORKS, SOURCE, TEXT, added_todos, is_as_ready_as_sample, run, todo

FOLDER = "scripts/failover1/exec-db/"
START = FOLDER + "start.sh"


def files_with(start, others=()):
    return {**SOURCE.files, START: start.encode(), **dict(others)}


@pytest.mark.parametrize("line", [". ../../common/lib.sh", '. "${CLP_PATH}/scripts/common/lib.sh"', ". $LIB/lib.sh"])
def test_shared_library_travels_with_what_it_reads(line):
    others = {
        "scripts/common/lib.sh": b". `dirname $0`/site.env\n",
        "scripts/common/site.env": b"A=1\n",
        "scripts/common/old.sh": b"",
        "scripts/gone/exec1/stop.sh": b"",
    }
    result = run(files=files_with(f"# was old.sh\n{line}\nsh ./stop.sh\n", others))
    assert is_as_ready_as_sample(result)
    assert result.files.keys() - SOURCE.files.keys() == {"scripts/common/lib.sh", "scripts/common/site.env"}


def test_large_neighbour_travels_only_if_a_script_names_it():
    others = {FOLDER + "core": b"\xff" * (3 << 20), FOLDER + "schema.sql": b"x" * 300_000}
    result = run(files=files_with("psql -f schema.sql\n", others))
    assert is_as_ready_as_sample(result) and result.files.keys() - SOURCE.files.keys() == {FOLDER + "schema.sql"}


def test_needed_file_that_cannot_travel_needs_a_person():
    link = Unreadable("a symbolic link leads out of the folder", leaves_folder=True)
    source = SOURCE._replace(
        files=files_with(". ./site.env\n. ./設定.sh\n", {FOLDER + "設定.sh": b"", FOLDER + "start.sh~": b""}),
        unreadable={FOLDER + "site.env": link, FOLDER + "unused": link},
    )
    first, second = added_todos(convert(source, ImportOptions(networks=NETWORKS)))
    assert first.text == f"line 1 of {START} names {FOLDER}site.env, which was not copied: {link.reason}"
    assert second.text.startswith(f"line 2 of {START} names {FOLDER}設定.sh")


@pytest.mark.parametrize(
    "line, named",
    [
        ("/opt/nec/clusterpro/bin/clpgrp -m failover1", "/opt/nec/clusterpro/bin"),
        ("PATH=/opt/nec/clusterpro/bin:$PATH", "/opt/nec/clusterpro/bin"),
        ("state=`clpmdstat --mirror md1`", "clpmdstat"),
        ("if clpcfctrl --pull; then :; fi", "clpcfctrl"),
        ('&execution("clpmdstat -l");', "clpmdstat"),
        ("clpcfset add srv server3 2", "clpcfset"),
        ("sudo /usr/sbin/clpmdctrl $ACTION md1", "clpmdctrl"),
        ("TOOL=${TOOL:-clplcnsc}", "clplcnsc"),
        ("clpunheard --of", "clpunheard"),
        ('"${CLP_PATH}"/bin/clpgrp -s', "CLP_PATH"),
        ("clpcl -r --web", "clpcl --web"),
        ("clpcl -r >/dev/null 2>&1 \\\n  --web", "clpcl --web"),
        ('subprocess.run(["clpcl", "-r", "--web"])', "clpcl --web"),
        ("ssh $PEER 'clpgrp -l vm1'", "clpgrp -l"),
        ('LOG="/usr/sbin/clplogcmd"; ${LOG} -m "a; b # c" --mail', "clplogcmd --mail"),
        (r'system("clplogcmd -m \"a -b\" --trap");', "clplogcmd --trap"),
        ('out="$(clplogcmd -m "it\'s" `date -u` $(id -u) --mail)"', "clplogcmd --mail"),
        ("clprexec --script a.sh -h $PEER", "clprexec --script"),
        ("clptoratio -r 1000 -t 1h", "clptoratio -r 1000"),
    ],
)
def test_command_that_cannot_reach_sundog_needs_a_person(line, named):
    harmless = "# /opt/nec/clusterpro/bin/clpstat\nclpstat -g; su clpuser -c true\n"
    (note,) = added_todos(run(files=files_with(harmless + line)))
    assert note.text.startswith(f"line 3 of {START}") and named in note.text


@pytest.mark.parametrize(
    "line",
    [
        "clpstat --grp | grep -v x > /tmp/clpmdstat.log  # not clpmdstat -l",
        'clplogcmd -m "--- stop ---" -l WAR; ls -d $clpmdstat /var/clpmdstat/',
        '[ "`clpgrp -n web`" = a -o $(clpgrp -n db) = b -o -z "$x" ]',
        'system("clpgrp -s web") or system("ls -l");',
        'echo "clpgrp failed" -x; clpgrp -$ACTION web; clptoratio -r 100 -t 1h',
    ],
)
def test_call_that_works_needs_nobody(line):
    assert is_as_ready_as_sample(run(files=files_with(line)))


@pytest.mark.parametrize("command", ["/usr/sbin/clpmdctrl -a md1", "/usr/sbin/clpcl -r --web"])
def test_installed_program_is_checked_like_a_script(command):
    assert todo(run(TEXT.replace("start.sh", command))) == ["clusterpro-command"]


def test_command_of_clusterpro_in_place_of_a_script_needs_a_person():
    assert todo(run(TEXT.replace("start.sh", "/opt/nec/clusterpro/bin/clplogcmd -m up"))) == ["clusterpro-command"]


def test_report_warns_that_a_failed_start_script_runs_again():
    assert "start-attempts" in [note.code for note in run().report.notes_of("safety")]


def test_report_repeats_the_action_for_each_file():
    files = dict.fromkeys((START, FOLDER + "stop.sh"), b"date >> /opt/nec/clusterpro/log/db\n")
    assert run(files=files).report.format().count("line 1 names /opt/nec/clusterpro") == 2

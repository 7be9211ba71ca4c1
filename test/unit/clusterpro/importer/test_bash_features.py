"""A script that needs bash, but that ksh93 would run, needs a person."""

import pytest

from sundog.clusterpro.importer.bash_features import find_bash_features
from sundog.language import PSEUDO
from sundog.language.translation import translate
from unit.clusterpro.importer.samples import SOURCE, added_todos, is_as_ready_as_sample, run

START = "scripts/failover1/exec-db/start.sh"
FUNCTION = b"f() { local a; }\n"


def test_import_names_the_line_and_the_remedy():
    script = b"\xef\xbb\xbf#! /bin/sh\r\n" + FUNCTION * 2
    (note,) = added_todos(run(files={**SOURCE.files, START: script}))
    assert (note.code, note.text) == ("needs-bash", f"line 2 of {START} uses 'local' of bash, but /bin/sh is ksh93")
    assert "uses" not in translate(note.text, PSEUDO) and "#!/bin/bash" in note.action
    assert is_as_ready_as_sample(run(files={**SOURCE.files, START: script.replace(b"/sh", b"/bash")}))


@pytest.mark.parametrize(
    "text, feature",
    [
        ("# it's\n\tlocal a='b'", "local"),
        ('echo "表"\nlocal a="b"', "local"),
        ("cat <<-EOF\nit's\n\tEOF\nif true; then declare -i a; fi", "declare"),
        ("a=$((1 << b))\npopd", "popd"),
        ('cd "$(dirname "${BASH_SOURCE[0]}")"', "BASH_SOURCE"),
        ('[ $# = 0 -a "$HOSTNAME" = n1 ]', "HOSTNAME"),
        ('echo "${a^^}"', "${a^^}"),
        ("echo ${!a}", "${!a}"),
        ("start &>>log", "&>>"),
        ("start |& tee log", "|&"),
        ("/usr/local/bin/start local \\\n local # ; local a", None),
        ("echo \"a; local \\$UID\" '$UID\nlocal a'", None),
        ("sqlplus <<'EOF'\ndeclare\n $UID\nEOF", None),
        ("case $1 in\nlocal) ;;\nesac", None),
        ("alias local=typeset\nlocal a", None),
        ("HOSTNAME=`hostname`; echo $HOSTNAME ${!a[@]}", None),
    ],
)
def test_only_code_counts(text, feature):
    found = dict(find_bash_features({"start.sh": text.encode("cp932")}))
    assert found.get("start.sh") == (feature and (feature, text.count("\n") + 1))


@pytest.mark.parametrize(
    "first_line, is_sh",
    [(b"#!/bin/sh -e", True), (b"#!/usr/bin/env sh", True), (b"", True), (b"#!/bin/bash", False)],
)
def test_library_has_the_shell_of_its_reader(first_line, is_sh):
    files = {
        "a/start.sh": first_line + b'\n. "$(dirname $0)/lib.sh"\ncp pg_hba.conf /pg\n./other.sh\n',
        "a/lib.sh": b"source ../b/functions\n" + FUNCTION,
        "b/functions": b"#!/bin/bash\n" + FUNCTION,
        "a/other.sh": b"#!/bin/bash\n" + FUNCTION,
        "a/pg_hba.conf": b"local all all trust\n",
    }
    assert list(dict(find_bash_features(files))) == (["a/lib.sh", "b/functions"] if is_sh else [])

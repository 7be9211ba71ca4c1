"""A zone restarts only if the meaning of its file changes, and not even then if the change waits for the next boot."""

from dataclasses import replace

import pytest

from sundog import resource
from sundog.config._next_boot import annotate_files
from sundog.config._zone_file_meaning import has_same_meaning
from sundog.config.diff import diff, resources_to_stop
from sundog.config.load import parse
from sundog.daemon.config_changes.impact import changed_resources

TEXT = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      zone: {type: zone, zone: web1, config: %s, needs: [data]}
"""
HEAD = "create -b\nset zonepath=/tank/web1\nset brand=bhyve\nset limitpriv=default,dtrace_proc\n"
NET = "add net\nset physical=%s\nset global-nic=net0\nend\n"
ATTR = "add attr\nset name=%s\nset type=string\nset value=%s\nend\n"
FS = "add fs\nset dir=%s\nset special=/tank/www\nset type=lofs\nadd options [ro,nodevices]\nend\n"
FILE = HEAD + NET % "web0" + ATTR % ("ram", "2G") + FS % "/www"
LARGER = FILE.replace("2G", "4G")


def read(text, name="web1.cfg"):
    return parse(TEXT % name, name="c.yaml", types=resource.parameters(), files={name: text})


def submit(active, text, next_boot=False):
    new = read(text)
    return replace(new, files=annotate_files(active, new, next_boot))


def restarts(old, new):
    return resources_to_stop(old, new, "web") == ["zone"]


@pytest.mark.parametrize(
    "text",
    [
        "# the shop; ask Ann\n\n" + FILE.replace("end\n", "end\n  # more\n"),
        "\ufeff" + FILE.replace("\n", "\r\n").rstrip(),
        FILE.replace("\nset", "; \tset").replace("=2G", ' = "2G"').replace("[ro,", "[ ro, "),
        FILE.replace("default,dtrace_proc", '"default,dtrace_proc"') + "set autoboot=false\nverify\ncommit\nexit\n",
        "create -b\n" + FS % "/www" + ATTR % ("ram", "2G") + NET % "web0" + HEAD.partition("\n")[2],
        FILE.replace("set name=ram\nset type=string", "set type=string\nset name=ram"),
    ],
)
def test_another_text_with_the_same_meaning_changes_nothing(text):
    old = read(FILE)
    new = read(text)
    assert not diff(old, new).changed
    assert resources_to_stop(old, new, "web") == changed_resources(old, new, new.groups["web"]) == []


@pytest.mark.parametrize(
    "one, other, is_same",
    [
        (ATTR % ("a", "1"), ATTR % ("b", "2"), True),
        (FS % "/www", FS % "/www2", True),
        (FS % "/www", FS % "/www/logs", False),
        (NET % "web0", NET % "web1", False),
        ("set cpu-shares=1\n", "set cpu-shares=2\n", False),
        ("set cpu-shares=1\n", "clear cpu-shares\n", False),
        (ATTR % ("a", "1"), "remove attr\n", False),
    ],
)
def test_order_counts_only_where_it_can_have_an_effect(one, other, is_same):
    assert has_same_meaning(HEAD + one + other, HEAD + other + one) is is_same


@pytest.mark.parametrize(
    "value, other",
    [('"a b"', '"a  b"'), ('"a;b"', '"a;c"'), ('"a #b"', '"a #c"'), ("a#b", "a#c"), ("a", "a\xa0"), ('"[a]"', "[a]")],
)
def test_every_character_of_a_value_counts(value, other):
    assert not has_same_meaning(HEAD + ATTR % ("a", value), HEAD + ATTR % ("a", other))


def test_renamed_file_restarts_the_zone_only_with_other_contents():
    assert not restarts(read(FILE), read(FILE, "zones/web.cfg"))
    assert restarts(read(FILE), read(LARGER, "zones/web.cfg"))


def test_deferred_change_restarts_nothing_and_neither_does_its_repetition_or_rollback():
    first = read(FILE)
    assert restarts(first, submit(first, LARGER))
    second = submit(first, LARGER, next_boot=True)
    assert diff(first, second).extended == ("web",)
    assert not restarts(first, second) and not restarts(second, first)
    assert submit(second, LARGER).files == second.files
    third = submit(second, FILE.replace("2G", "8G"), next_boot=True)
    assert not restarts(first, third) and not restarts(third, first)  # a node may miss the second version


def test_comment_in_an_exported_file_defers_no_later_change():
    first = read(FILE)
    exported = submit(first, LARGER, next_boot=True).files["web1.cfg"]
    assert restarts(first, submit(first, exported))


@pytest.mark.parametrize("old, new", [("/tank/web1", "/tank/web2"), ("bhyve", "kvm"), ("-b", "-t sparse")])
def test_change_on_which_the_group_depends_cannot_wait(old, new):
    assert restarts(read(FILE), submit(read(FILE), FILE.replace(old, new), next_boot=True))

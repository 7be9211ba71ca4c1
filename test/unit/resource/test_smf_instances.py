"""The svccfg batch that creates the SMF instances of a configuration."""

import shlex
import subprocess
from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.method_args import build_params, decode_value, encode_value, parse_args
from sundog.resource import module, parameters
from sundog.resource._callers.smf_instances import method_line
from sundog.solaris.smf import quote_value
from unit.smf_batches import cluster_batch

TEXT = """
cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: shopweb}}
      zone: {{type: zone, zone: web1, config: zones/web1.cfg, needs: [data]}}
      app:  {{type: exec, start: '{start}', needs: [data]{more}}}
"""
DATA, ZONE, APP, GROUP = (
    f"svc:/system/sundog/{name}"
    for name in ("resource/zpool:web,data", "resource/zone:web,zone", "resource/exec:web,app", "group:web")
)


def cluster(start: str = '/opt/app/run "$HOME" &', more: str = "") -> Cluster:
    return parse(
        TEXT.format(start=start, more=more), name="test", types=parameters(), files={"zones/web1.cfg": "create -b\n"}
    )


def section(text: str, fmri: str) -> list[str]:
    """Return the lines from the selection of an instance to its refresh."""
    service, _, name = fmri.rpartition(":")
    lines = text.splitlines()
    at = lines.index(f"select {fmri}") if f"select {fmri}" in lines else lines.index(f"add {name}")
    return lines[at : lines.index("refresh", at) + 1]


def test_new_instance_is_disabled_and_has_its_parameters_and_dependencies() -> None:
    lines = section(cluster_batch(cluster(), set()), ZONE)
    assert lines[:3] == ["add web,zone", "select web,zone", "addpg general framework"]
    assert lines[-3:] == [
        f'setprop general/complete = astring: "{ZONE}"',
        "setprop general/enabled = boolean: false",
        "refresh",
    ]
    assert 'setprop sundog/zone = astring: "web1"' in lines
    assert 'setprop sundog/config = astring: "/etc/sundog/files/zones/web1.cfg"' in lines
    assert f'setprop needs/entities = fmri: ("{DATA}")' in lines
    assert "setprop needs/restart_on = astring: restart" in lines


def test_group_depends_on_all_resources_and_first_resource_on_the_coordinator() -> None:
    text = cluster_batch(cluster(), set())
    assert f'setprop needs/entities = fmri: ("{DATA}" "{ZONE}" "{APP}")' in section(text, GROUP)
    root = section(text, DATA)
    assert 'setprop needs/entities = fmri: ("svc:/system/sundog/coordinator:default")' in root
    assert "setprop needs/restart_on = astring: none" in root


def test_service_resource_is_restarted_only_when_its_service_fails() -> None:
    made = parse(
        TEXT.format(start="/bin/true", more="}\n      www: {type: service, fmri: 'svc:/network/http:web'"),
        name="test",
        types=parameters(),
        files={"zones/web1.cfg": "create -b\n"},
    )
    lines = section(cluster_batch(made, set()), "svc:/system/sundog/resource/service:web,www")
    assert "setprop service/grouping = astring: optional_all" in lines
    assert "setprop service/restart_on = astring: error" in lines
    assert 'setprop service/entities = fmri: "svc:/network/http:web"' in lines


def test_existing_instance_is_only_modified() -> None:
    text = cluster_batch(cluster(), {DATA, ZONE, APP, GROUP})
    assert not [line for line in text.splitlines() if line.startswith(("add", "delete", "delpg"))]
    assert "enabled" not in text


def test_obsolete_instances_are_deleted_last_and_group_first() -> None:
    gone = {"svc:/system/sundog/group:old", "svc:/system/sundog/resource/zpool:old,data"}
    lines = cluster_batch(cluster(), gone | {DATA, ZONE, APP, GROUP}).splitlines()
    assert lines[-2:] == [f"delete {fmri}" for fmri in sorted(gone)]


def test_exec_without_stop_command_is_killed_by_smf() -> None:
    assert 'setprop stop/exec = astring: ":kill"' in section(cluster_batch(cluster(), set()), APP)
    other = section(cluster_batch(cluster(more=", stop: /opt/app/stop"), {APP}), APP)
    assert f"setprop stop/exec = astring: {quote_value(method_line('exec', 'stop'))}" in other


def test_stop_method_timeout_follows_stop_timeout() -> None:
    for more, seconds in (("", 600), (", stop_timeout: 90s", 90), (", stop: /opt/app/stop, stop_timeout: 90s", 100)):
        assert f"setprop stop/timeout_seconds = count: {seconds}" in section(
            cluster_batch(cluster(more=more), set()), APP
        )


def token_quoted(value: str) -> str:
    """Quote a value as svc.startd does for a token (smf_method(7)): only these characters get a backslash."""
    return "".join("\\" + c if c in ";&()|^<>\n \t\\\"'`" else c for c in value)


@given(st.text(st.characters(blacklist_categories=("Cc", "Cs", "Zl", "Zp")), min_size=1))
def test_value_survives_token_expansion_and_the_shell(text: str) -> None:
    line = f"start={token_quoted(encode_value(text))}"
    assert not set(encode_value(text)) & set("$*?[]{}~#!")
    assert shlex.split(line, posix=True) == [f"start={encode_value(text)}"]
    assert parse_args([f"start={encode_value(text)}"]) == {"start": text}


def test_a_real_shell_leaves_an_encoded_value_alone() -> None:
    text = "/bin/echo $HOME * ? [a-z] {a,b} ~root 'x y' \"z\" `id` \\ # ! %41 &"
    done = subprocess.run(
        ["/bin/sh", "-c", f"printf %s start={token_quoted(encode_value(text))}"],
        capture_output=True,
        text=True,
        check=True,
    )
    assert decode_value(done.stdout.partition("=")[2]) == text


def test_instance_properties_round_trip_to_the_same_parameters() -> None:
    app = cluster(more=", stop: /opt/app/stop 1, timeout: 30s, user: daemon").groups["web"].resources[2]
    words = [f"{name}={encode_value(str(value or ''))}" for name, value in app.params._asdict().items()]
    again = build_params(module("exec").Params, parse_args(words))
    assert again == app.params
    assert again.timeout.seconds == 30


def test_only_properties_that_differ_are_written() -> None:
    there = {DATA, ZONE, APP, GROUP}
    before = cluster().groups
    assert cluster_batch(cluster(start="/bin/new"), there, before).splitlines() == [
        f"select {APP}",
        'setprop sundog/start = astring: "/bin/new"',
        "refresh",
    ]
    assert section(cluster_batch(cluster(), there - {APP}, before), APP) == section(
        cluster_batch(cluster(), set()), APP
    )


def test_the_right_to_a_zone_gives_no_right_to_svcadm() -> None:
    batch = cluster_batch(cluster(), set())
    assert "solaris.smf.manage.sundog/web" in batch
    assert "solaris.sundog.zone" not in batch and "solaris.zone.manage" not in batch


def test_authorisation_for_one_group_cannot_stop_or_move_related_groups() -> None:
    before = cluster()
    web = before.groups["web"]
    line = 'setprop general/action_authorization = astring: ("solaris.smf.manage.sundog" "solaris.sundog.configure")'
    for rules, restricted in (
        (replace(web.rules, before=("db",)), (DATA, ZONE, APP, GROUP)),
        (replace(web.rules, together=("db",)), (GROUP,)),
    ):
        tied = replace(before, groups={"web": replace(web, rules=rules)})
        assert cluster_batch(tied, {DATA, ZONE, APP, GROUP}, before.groups).splitlines() == [
            command for fmri in restricted for command in (f"select {fmri}", line, "refresh")
        ]

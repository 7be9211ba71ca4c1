"""The conversion of each part of clp.conf."""

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from unit.clusterpro.importer.samples import (
    PASSWORD,
    SOURCE,
    TEXT,
    add,
    added_todos,
    is_as_ready_as_sample,
    ready,
    run,
    todo,
)

NO_DISK = re.sub(r"(?s)<diskhb .*</diskhb>", "", TEXT)
SECRET = "/etc/sundog/m-password"


def with_monitor(kind, settings, relation="relation/type=rsc relation/name=exec-db", text=TEXT):
    return add(" ".join(f"{kind}@m/{word}" for word in f"{relation} {settings}".split()), "</monitor>", text)


def with_resource(kind, settings):
    words = " ".join(f"resource/{kind}@r/parameters/{word}" for word in settings.split())
    return add(words, text=add(f"resource@{kind}@r", "</group>"))


def group(text=TEXT, **options):
    return ready(text, **options)["groups"]["failover1"]


def test_defaults_of_order_timeouts_and_recovery_are_those_of_clusterpro():
    result = run(TEXT.replace("6000", ""))
    assert result.report.is_valid and todo(result) == ["heartbeat-timeout"]
    config = yaml.safe_load(result.cluster_yaml)
    resources, monitor = (config["groups"]["failover1"][key] for key in ("resources", "monitors"))
    assert resources["exec-db"]["needs"] == ["volmgr1", "fip1"] and resources["volmgr1"]["needs"] == ["fip1"]
    assert (resources["exec-db"]["timeout"], resources["exec-db"]["stop_timeout"]) == ("30m", "30m")
    assert config["timing"] == {"timeout": "60s"} and config["recovery"]["on_stop_failed"] == "fence"
    assert [monitor["psqlw1"]["recovery"][key] for key in ("restarts", "moves")] == [3, 1]
    assert "needs" not in group(add("depend", "</exec>"))["resources"]["exec-db"]
    assert group(add("depend@fip1", "</exec>"))["resources"]["exec-db"]["needs"] == ["fip1"]


def test_tie_breaker_is_the_disk_then_the_ping_targets_then_a_person():
    targets = ["10.243.1.253", "10.243.1.254"]
    config = ready()
    assert config["quorum"] == {"holders": {"diskhb1": {"type": "disk", "device": "/dev/rdsk/c0t2d0s6"}}}
    assert config["monitors"] == {"ping-targets": {"type": "ping", "targets": targets}}
    assert ready(NO_DISK)["quorum"] == ready(prefers_ping=True)["quorum"] == {"arbiter": "ping", "targets": targets}
    assert list(ready(NO_DISK)["fence"]) == list(config["nodes"])
    neither = re.sub(r"(?s)<pingnp .*</pingnp>", "", NO_DISK)
    assert todo(run(neither)) == ["no-tie-breaker"]
    assert list(ready(neither, quorum_disk="/dev/rdsk/c0t9d0s6")["quorum"]["holders"]) == ["quorum-disk"]


def test_prefix_length_comes_from_the_host_or_an_answer_or_is_assumed():
    def address(**options):
        return group(networks=(), **options)["resources"]["fip1"]["address"]

    assert address(host_addresses=("10.243.0.2/22",)) == "10.243.1.100/22"
    assert address(ask=lambda question: question.default.replace("0.0/24", "0.0/21")) == "10.243.1.100/21"
    stranger = run(networks=(), host_addresses=("10.0.0.9/8",))
    assert [note.code for note in stranger.report.notes_of("assumed")] == ["prefix-length"] * 3 + ["monitor-defaults"]
    assert todo(stranger) == ["node-address"] * 2
    assert address(addresses=(("n1", "10.243.1.1"), ("n2", "10.243.1.2"))) == "10.243.1.100/24"


@pytest.mark.parametrize(
    ("kind", "settings", "expected"),
    [
        (
            "disk",
            "fs=ufs device=/dev/rdsk/c0t3d0s0 mount/point=/u/",
            "type=filesystem device=/dev/dsk/c0t3d0s0 mountpoint=/u",
        ),
        ("disk", "fs=zfs device=orders/pg mount/point=/pg", "type=dataset dataset=orders/pg mountpoint=/pg"),
        ("nas", "servername=filer sharename=/x mount/point=/far", "type=nas source=filer:/x mountpoint=/far"),
        (
            "ddns",
            "ddnsname=db.example.com dnsserver=10.243.0.53",
            "type=hostname name=db.example.com server=10.243.0.53",
        ),
        ("fip", "ip=10.243.0.9/23%net0", "type=floating-ip address=10.243.0.9/23 interface=net0"),
        ("vm", "vmname=web1", "type=zone zone=web1 config=zones/web1.cfg"),
        (
            "exec",
            "act/path=/opt/run act/sync=0 timeout/start=90",
            "start=/opt/run background=True oneshot=True timeout=90s",
        ),
    ],
)
def test_resource_types(kind, settings, expected):
    zone = "create -b\nset zonepath=/orders/web1\n"
    resource = group(with_resource(kind, settings), export_zone=lambda name: zone)["resources"]["r"]
    assert set(expected.split()) <= {f"{key}={value}" for key, value in resource.items()}


def test_group_cannot_start_without_its_unsupported_storage():
    result = run(with_resource("md", "fs=ext4"))
    assert not result.report.is_valid and ["zfs-replica" in note.action for note in added_todos(result)] == [True]


@pytest.mark.parametrize(
    ("kind", "settings", "expected"),
    [
        ("ipw", "list@0/ip=10.243.0.7", "type=ping every=30s tries=2"),
        ("miiw", "object=net0", "type=nic link=net0"),
        ("miiw", "object=ipmp0", "type=ipmp interface=ipmp0"),
        ("diskw", "object=/dev/dsk/c0t1d0s0", "type=disk read=/dev/rdsk/c0t1d0s0"),
        ("genw", "path=/opt/check sync=0", "type=command background=True environment=clusterpro"),
        ("psw", "processname=/usr/bin/postgres processnum=3", "type=process name=postgres least=3"),
        ("mysqlw", "username=u password=p docreatedrop=3", f"type=mysql level=read password_file={SECRET}"),
        ("oraclew", "database=db:1522/orcl password=p", "type=oracle host=db port=1522 service=orcl role=sysdba"),
        ("db2w", "database=sample", "type=odbc source=sample user=db2inst1"),
        ("odbcw", "datasource=shop monitorlevel=3", "type=odbc source=shop level=read"),
        ("httpw", "https=1 requesturi=/表", "type=http url=https://localhost:443/%E8%A1%A8"),
        ("ftpw", "protocol=1 port=21", "type=ftp tls=starttls"),
        ("smtpw", "ipaddress=10.243.1.100", "type=smtp host=10.243.1.100 port=25"),
        ("pop3w", "username=u", "type=pop3 port=110"),
        ("imap4w", "username=u", "type=imap port=143"),
        ("nfsw", "sharedir=/orders nfsversion=v3", "type=nfs share=/orders version=3"),
        ("sambaw", "sharename=s username=u port=139", "type=smb share=s port=445"),
        ("wlsw", "port=7001", "type=weblogic url=http://localhost:7001/"),
        ("wasw", "port=9081", "type=websphere edition=traditional"),
    ],
)
def test_monitor_types(kind, settings, expected):
    result = run(with_monitor(kind, " ".join(f"parameters/{word}" for word in settings.split())))
    codes = {
        **dict.fromkeys(("ipw", "miiw"), ["compared-monitors"]),
        **dict.fromkeys(("odbcw", "httpw", "ftpw", "smtpw", "nfsw", "wlsw", "wasw"), ["refused-request"]),
    }
    assert result.report.is_valid and todo(result) == codes.get(kind, [])
    monitor = yaml.safe_load(result.cluster_yaml)["groups"]["failover1"]["monitors"]["m"]
    assert {"resource=exec-db", *expected.split()} <= {f"{key}={value}" for key, value in monitor.items()}


def test_monitor_of_the_server_is_a_host_monitor_unless_it_takes_the_server_down():
    local = "relation/type=cls relation/name=LocalServer"
    assert ready(with_monitor("miiw", "parameters/object=net0", local))["monitors"]["m"]["link"] == "net0"
    result = run(with_monitor("miiw", "parameters/object=net0 emergency/action=4", local))
    assert todo(result) == ["behaves-differently", "monitor-actions", "compared-monitors"]
    monitor = yaml.safe_load(result.cluster_yaml)["groups"]["failover1"]["monitors"]["m"]
    assert monitor["recovery"] == {"restarts": 0, "moves": 1, "final": "reset-host"}


def test_pid_monitor_is_the_health_check_of_its_resource():
    text = with_monitor("pidw", "target=r emergency/action=2", "", with_resource("exec", "act/path=/opt/a act/sync=0"))
    resource = group(text)["resources"]["r"]
    assert "oneshot" not in resource and resource["watch"]["every"] == "5s"
    assert resource["recovery"]["final"] == "stop-group"


def test_combination_leaves_a_member_its_own_recovery():
    quiet = "ipw@a/parameters/list@0/ip=10.243.0.7 ipw@a/target=exec-db"
    quiet += " ipw@a/emergency/threshold/restart=0 ipw@a/emergency/threshold/fo=0"
    text = with_monitor(
        "mtw", "parameters/list@0/member=a parameters/list@1/member=psqlw1", text=add(quiet, "</monitor>")
    )
    monitors = group(text)["monitors"]
    assert (monitors["m"]["of"], monitors["m"]["least"]) == (["a", "psqlw1-2"], 1)
    assert monitors["psqlw1"]["recovery"]["restarts"] == 3


def test_scripts_travel_with_their_neighbours_and_without_cr_lf():
    script = "parameters/path=genw.sh emergency/preaction/path=preaction.sh emergency/preaction/usefailover=1"
    own = {"genw.sh": b"#!/bin/sh\r\n# \xc9\xbd\r\n", "preaction.sh": b"", "settings": b"\x95\x5c"}
    files = {**SOURCE.files, **{f"scripts/monitor.s/m/{name}": data for name, data in own.items()}}
    result = run(with_monitor("genw", script), {**files, "scripts/old/x.sh": b""})
    recovery = yaml.safe_load(result.cluster_yaml)["groups"]["failover1"]["monitors"]["m"]["recovery"]
    assert is_as_ready_as_sample(result) and recovery["script_before"] == ["move"]
    assert result.files == {**files, "scripts/monitor.s/m/genw.sh": b"#!/bin/sh\n# \xc9\xbd\n"}
    assert [entry.path for entry in result.report.files if entry.status == "not supported"] == ["scripts/old/x.sh"]


@pytest.mark.parametrize(
    ("relation", "settings", "step", "seen"),
    [
        ("type=rsc relation/name=exec-db", "threshold/script=2", "RESTART", "RECOVERY 1"),
        (
            "type=rsc relation/name=exec-db",
            "threshold/script=2 preaction/userestart=1",
            "RESTART",
            "RECOVERY 1 RESTART 1",
        ),
        ("type=rsc relation/name=exec-db", "threshold/script=2 preaction/usefailover=1", "FAILOVER", "FAILOVER 0"),
        ("type=cls relation/name=LocalServer", "threshold/script=2", "RESTART", "RECOVERY 1"),
        ("type=cls relation/name=LocalServer", "preaction/use=1", "RESTART", "FINALACTION 1"),
    ],
)
def test_recovery_script_sees_the_action_that_clusterpro_gave_it(tmp_path, relation, settings, step, seen):
    words = " ".join(f"emergency/{word}" for word in f"preaction/path=preaction.sh {settings}".split())
    own = {"scripts/monitor.s/m/preaction.sh": b"#!/bin/sh\necho $CLP_ACTION $CLP_RECOVERYCOUNT\n"}
    text = with_monitor("genw", f"parameters/path=/opt/check {words}", f"relation/{relation}")
    result = run(text, {**SOURCE.files, **own})
    assert result.report.is_valid and todo(result) == ([] if "cls" in relation else ["monitor-actions"])
    config = yaml.safe_load(result.cluster_yaml)
    script = {**config["monitors"], **config["groups"]["failover1"]["monitors"]}["m"]["recovery"]["script"]
    for name in (script, *own):
        (tmp_path / Path(name).name).write_bytes(result.files[name])
        (tmp_path / Path(name).name).chmod(0o755)
    variables = {"CLP_ACTION": step, "CLP_RESTARTCOUNT": "1", "CLP_RECOVERYCOUNT": "0"}
    output = subprocess.check_output([tmp_path / Path(script).name], cwd=tmp_path, env=variables, text=True)
    assert output.split() == seen.split()


def test_recovery_script_that_would_never_run_needs_a_person():
    words = "emergency/preaction/path=/opt/repair emergency/threshold/script=2 emergency/threshold/restart=0"
    assert todo(run(with_monitor("genw", f"parameters/path=/opt/check {words}"))) == [
        "recovery-script",
        "monitor-actions",
    ]


def test_policy_failback_order_and_exclusion_of_groups():
    own = "resource@fip@b policy@n1/order=1 policy@n2/order=0 failback=1 start=0 depend/act/depend@failover1"
    rules = "exclusion/rule@x/type=1 exclusion/rule@x/group@web exclusion/rule@x/group@failover1"
    text = add(
        " ".join(f"group@web/{word}" for word in own.split()) + f" resource/fip@b/parameters/ip=10.243.0.9 {rules}"
    )
    web = ready(text)["groups"]["web"]
    assert (web["nodes"], web["failback"], web["start"]) == (["n2", "n1"], "automatic", "manual")
    assert web["after"] == web["apart"] == ["failover1"]


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (add("failover=0", "</group>"), "manual-failover"),
        (add("server@n2/parameters/ip=10.243.0.8", "</fip>"), "per-server-value"),
        (with_monitor("tuxw", ""), "unsupported-monitor"),
        (with_monitor("oraclew", f"parameters/database=scott/{PASSWORD} parameters/password=p"), "missing-value"),
        (TEXT.replace("start.sh", f"/opt/run --password={PASSWORD}"), "password-in-command"),
        (TEXT.replace("<password>", "<encrypwd>1</encrypwd><password>"), "password-needed"),
        (TEXT.replace("<devname>orders", "<devname>mirror"), "invalid"),
    ],
    ids=lambda value: value if len(value) < 30 else "",
)
def test_what_cannot_be_carried_over_needs_a_person(text, code):
    result = run(text)
    assert todo(result) == [code] and "# TODO: " in result.cluster_yaml
    assert PASSWORD not in result.cluster_yaml + result.report.format()


def test_bmcs_mail_and_traps():
    bmc = " ".join(
        f"forcestop/bmc/server@n{n}/parameters/{word}" for n in "12" for word in (f"ip=10.9.0.{n}", "user=u")
    )
    smtp = "mail/address=a@example.com,b@example.com mail/sendtype=SMTP mail/smtp/smtpsrv@0/srvname=relay"
    text = add(f"{smtp} trap/snmpsrv@0/srvname=nms trap/snmpsrv@0/snmpcom=private", "</cluster>")
    text = add(f"forcestop/type=bmc {bmc}", text=text)
    assert todo(run(text)) == ["password-needed"] * 2
    config = ready(text, passwords={"bmc-n1": "one"}, ask=lambda question: "two")
    level = {"type": "ipmi", "address": "10.9.0.2", "user": "u", "password_file": "/etc/sundog/bmc-n2"}
    assert config["fence"]["n2"] == [level] and config["recovery"]["fencing"] == "tried"
    assert config["alerts"]["mail"]["to"] == ["a@example.com", "b@example.com"]
    assert config["alerts"]["snmp1"]["community_file"] == "/etc/sundog/snmp1-community"


def test_one_server_becomes_single_mode():
    config = ready(re.sub(r'(?s)<server name="n2">.*</server>', "", TEXT))
    assert config["mode"] == "single" and not {"nodes", "links", "quorum"} & config.keys()

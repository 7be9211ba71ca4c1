"""Sundog's requirements for a host: each check detects its deviation, and gives a remedy."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.config.fields import FileName, Fmri
from sundog.config.model import Cluster, Group, Resource
from sundog.resource import service, zone
from sundog.solaris.host import Host
from sundog.solaris.smf import RESTARTER
from sundog.support.host import requirements, system_checks
from sundog.support.host.group_readiness import find_unstartable_groups
from sundog.support.host.prerequisites import check_resources_and_monitors
from sundog.system.run import CommandMissing, CommandResult
from unit.scripted import Script, contract

SOLARIS = {
    "uname -s -r": "SunOS 5.11\n",
    "uname -v": "11.4.42.111.0\n",
    "uname -p": "i386\n",
    "zonename": "global\n",
    "hostid": "0a1b2c3d\n",
    "zoneadm list -cp": "0:global:running:/::solaris:shared:-:none:\n",
    "zoneadm help": "attach\ndetach\nboot\nhalt\nshutdown\nmark\n",
    "dumpadm": "Dump content      : kernel with ZFS metadata\nDump device       : /dev/zvol/dsk/rpool/dump\n"
    "Savecore directory: /var/crash\nSavecore enabled  : yes\n",
    "zfs list -H -o name /var": "rpool/VARSHARE\n",
    "zfs list -H -o name /": "rpool/ROOT/be1\n",
    "zfs get -H -o value sync rpool/VARSHARE": "standard\n",
    "svcprop -c -p general_ovr/enabled svc:/system/sundog/absent:default": "",
    f"svcs -H -o state,nstate,fmri {RESTARTER}": f"online - {RESTARTER}\n",
    "svcs -H -o state,nstate,fmri svc:/system/filesystem/local:default": "".join(
        f"online - {fmri}\n" for fmri in system_checks.BASE_SERVICES
    ),
    "svcs -H -o state,nstate,fmri svc:/system/sundog/failfast:default": "".join(
        f"disabled - {fmri}\n" for fmri in system_checks.SUNDOG_SERVICES
    ),
    f"svcs -H -o state,nstate,fmri {system_checks.UPGRADE_SERVICE}": f"online - {system_checks.UPGRADE_SERVICE}\n",
    "svcs -H -R": "",
    "svcs -Z": "global online\n",
    "svcprop -f -p sundog/pool": "",
    f"svcprop -c -p restarter/state {RESTARTER}": "online\n",
    "svcprop -f -p restarter/state": f"{RESTARTER}/:properties/restarter/state astring online\n",
    "svcprop -p stop/timeout_seconds svc:/system/zones:default": "100\n",
    "ctstat -v -t process": contract(7, "svc:/system/cron:default", 312),
    "ipadm show-addr": "lo0/v4:static:ok:127.0.0.1/8\nlo0/v6:static:ok:\\:\\:1/128\nnet0/v4:dhcp:ok:10.0.0.1/24\n",
    "ipadm show-if": "lo0:ok\nnet0:ok\n",
    "ipadm show-addrprop": "lo0/v4:global\n",
    "ipadm create-addr": "usage: create-addr [-t] [-T static] [-d] -a address addrobj\n",
    "zpool status": "  pool: rpool\n\tspares\n\t  c1t3d0  AVAIL\n",
    "zpool list": "rpool\tONLINE\t123\n",
    "zpool status -x": "all pools are healthy\n",
    "zpool import -?": "import [-o property=value] ... [-d dir | -c cachefile] [-f] pool\n",
    "zfs list -H -r": "rpool\tyes\ton\toff\t/rpool\n",
    "zfs get -H -p -d 0": "rpool\tused\t1\nrpool\tavailable\t9\n",
    "zfs list -H -d 0": "rpool\tyes\toff\t/rpool\toff\toff\n",
}
ERRORS = {
    "svcprop -p sundog/absent": "svcprop: Couldn't find property group `sundog' for instance `x'.\n",
    "svcprop -c -p general/enabled": "svcprop: Pattern 'x' doesn't match any entities\n",
    "zfs list -H -o name /proc": "cannot open '/proc': not a ZFS filesystem\n",
}
#: What is not asked of the host's commands, or of this very process.
ELSEWHERE = {
    "commands",
    "/var/run",
    "end of a host",
    "calls of libc",
    "real-time class",
    "rights",
    "ps and fuser",
    "network profile",
    "clock",
}


ROWS = {row.name: row for row in (requirements.SYSTEM, *requirements.REQUIREMENTS) if row.name not in ELSEWHERE}


@pytest.fixture(autouse=True)
def no_votes_yet(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system_checks.os.path, "isdir", lambda path: False)


def check_row(name: str, answer: str = "", text: str = "") -> requirements.RequirementResult:
    """Check one requirement on a host that meets all of them, except for one command's output."""
    answers: dict[str, Any] = {key: (0, said, "") for key, said in SOLARIS.items()}
    answers.update({key: (1, "", said) for key, said in ERRORS.items()})
    if answer:
        answers = {key: said for key, said in answers.items() if not key.startswith(answer)}
        answers[answer] = (0, text, "")
    return requirements.check_requirement(Host(Script(answers)), ROWS[name])


@pytest.mark.parametrize("name", ROWS)
def test_solaris_host_meets_every_requirement(name: str) -> None:
    assert check_row(name) == (ROWS[name], requirements.AS_ASSUMED, "")


@pytest.mark.parametrize(
    ("name", "answer", "text", "seen"),
    [
        ("release", "uname -v", "joyent_20210715T011216Z\n", "its version is joyent"),
        ("processor", "uname -p", "sparc\n", "of kind sparc"),
        ("global zone", "zonename", "web1\n", "this is the zone web1"),
        (
            "files of the host",
            "zoneadm list -cp",
            "0:global:running:/::solaris:shared:-:fixed-configuration:\n",
            "protected by the profile fixed-configuration",
        ),
        ("hostid", "hostid", "00000000\n", "has none"),
        (
            "services",
            "svcs -H",
            "maintenance - svc:/system/filesystem/local:default\n",
            "local:default is in maintenance",
        ),
        ("Sundog's services", "svcs -H", "", "svc:/system/sundog/failfast:default is absent"),
        ("upgrade service", "svcs -H", f"disabled - {system_checks.UPGRADE_SERVICE}\n", "upgrade:default is disabled"),
        ("crash dump", "dumpadm", "      Dump content: all pages\n", "dumps all pages"),
        ("crash dump", "dumpadm", "       Dump device: none (dumps disabled)\n", "no dump device"),
        ("place of the votes", "zfs list -H -o name /var", "rpool/ROOT/be1\n", "the boot environment rpool/ROOT/be1"),
        ("votes on disk", "zfs get -H -o value sync", "disabled\n", "sync of rpool/VARSHARE is disabled"),
        (
            "spares",
            "zpool status",
            "  pool: a\n\tspares\n\t  c1t3d0  AVAIL\n\nerrors: No\n\n  pool: b\n"
            "\t  c1t3d0s1  ONLINE\n\tspares\n\t  c1t3d0  AVAIL\n",
            "c1t3d0 is a spare of pool a and of pool b",
        ),
        (
            "zones left behind",
            "zoneadm list -cp",
            "-:web1:installed:/nowhere/web1:u:ipkg:excl\n",
            "web1 counts as installed",
        ),
        ("svcs", "svcs -H", f"online {RESTARTER}\n", "not understood"),
        ("svcs", "svcs -H", "", "not listed"),
        (
            "ctstat",
            "ctstat -v -t process",
            "7 0 process owned 1 0 - -\n\tmember processes: 3\n",
            "none has an instance",
        ),
        ("ipadm show-addr", "ipadm show-addr", "lo0/v4:static:ok:127.0.0.1/8\nlo0/v6:static:ok:::1/128\n", "lo0/v6"),
        ("ipadm create-addr", "ipadm create-addr", "create-addr [-T static] [-d] -a address\n", "does not name -t"),
        ("zoneadm list", "zoneadm list -cp", "0:global:running:/\n", "global:running:/"),
        ("time for zones", "svcprop -p stop/timeout_seconds", "60\n", "gives them 60 s"),
    ],
)
def test_deviation_is_reported_with_its_remedy(name: str, answer: str, text: str, seen: str) -> None:
    one = check_row(name, answer, text)
    assert one.state == requirements.DIFFERS and seen in one.seen
    assert f"Sundog expects {one.row.made_for}; {one.row.remedy}" in str(one)


def test_smf_that_refuses_the_instance_names_cannot_run_groups() -> None:
    script = Script({"svcs -H -R": (1, "", 'svcs: Restarter FMRI "x" is invalid.\n')})
    found = requirements.check_requirement(Host(script), ROWS["instance names"])
    assert found.is_blocking and "floating-ip:my_web-1,ip_v4-1" in found.seen


def test_timeout_is_unknown_and_a_missing_command_is_a_deviation() -> None:
    def silent(argv: Any, **_: Any) -> CommandResult:
        return CommandResult(tuple(argv), -9, "", "", True, 30.0)

    def absent(argv: Any, **_: Any) -> CommandResult:
        raise CommandMissing("/usr/bin/ctstat cannot be run: No such file or directory")

    row = next(row for row in requirements.REQUIREMENTS if row.name == "ctstat")
    assert requirements.check_requirement(Host(silent), row).state == requirements.UNKNOWN
    missing = requirements.check_requirement(Host(absent), row)
    assert missing.is_blocking and "pkg install" in str(missing) and "makers" not in str(missing)


def test_halt_on_panic_is_reported(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "sundog").write_text("* as always\nset halt_on_panic = 1\n")
    monkeypatch.setattr(system_checks.glob, "glob", lambda pattern: [str(tmp_path / "sundog")])
    assert system_checks.check_reboot_after_panic(Host()) == f"{tmp_path}/sundog sets halt_on_panic"
    (tmp_path / "sundog").write_text("set halt_on_panic=0\n")
    assert system_checks.check_reboot_after_panic(Host()) == ""


def test_load_balancer_address_on_loopback_is_accepted() -> None:
    known = SOLARIS["ipadm show-addr"] + "lo0/vip:static:down:10.0.0.80/32\n"
    assert check_row("ipadm show-addr", "ipadm show-addr", known).state == requirements.AS_ASSUMED


def test_nothing_else_is_checked_on_another_operating_system() -> None:
    linux = Host(Script({"uname": (0, "Linux 6.1\n", "")}))
    assert [str(one)[:30] for one in requirements.check_requirements(linux, ("zone",))] == [
        "system: this host runs Linux 6"
    ]


def test_only_requirements_of_the_configured_resource_types_are_checked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        requirements,
        "check_requirement",
        lambda host, row: requirements.RequirementResult(row, requirements.AS_ASSUMED),
    )
    names = {one.row.name for one in requirements.check_requirements(Host(), ("exec",))}
    assert "ctstat" in names and not names & {"zoneadm list", "zpool list", "ipadm show-addr"}


def test_brand_of_a_zone_that_may_run_here_is_checked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        system_checks.os.path, "isdir", lambda path: path in (zone.BRANDS_DIR, f"{zone.BRANDS_DIR}/sparse")
    )
    web = Resource("z", "zone", (), SimpleNamespace(zone="web1", config="web1.cfg"))
    for text, wrong in (("create -t sparse", 0), ("create -t SYSsolaris-kz", 1), ("create -b; set brand=lx", 1)):
        cluster = Cluster("shop", "key", {}, {}, {"web": Group("web", ("n1",), (web,))}, files={"web1.cfg": text})
        assert (
            len(check_resources_and_monitors(cluster, "n1")) == wrong
            and check_resources_and_monitors(cluster, "n2") == []
        )


def test_group_that_could_not_start_on_this_host_is_reported() -> None:
    answers = {
        "svcs -H -o state,nstate,fmri svc:/system/sundog/resource/* svc:/system/sundog/group:*": (
            0,
            "online - svc:/system/sundog/group:db\n",
            "",
        ),
        "svcs -H -o state,nstate,fmri svc:/site/mail:default": (
            1,
            "",
            "svcs: Pattern 'svc:/site/mail:default' doesn't match any instances\n",
        ),
    }

    def group(name: str, *nodes: str) -> Group:
        serves = Resource("mta", "service", (), service.Params(Fmri("svc:/site/mail:default")))
        unknown = Resource("z", "zone", (), SimpleNamespace(zone="web1", config=FileName("not-laid-out.cfg")))
        return Group(name, nodes, (serves, unknown))

    groups = {one.name: one for one in (group("mail", "n2", "n1"), group("db", "n1"), group("far", "n2"))}
    assert find_unstartable_groups(Cluster("shop", "key", {}, {}, groups), "n1", Host(Script(answers))) == [
        "group mail could not start here now: mta: there is no service svc:/site/mail:default on this host; "
        "install it, "
        "or correct its name"
    ]


def test_python_that_cannot_pass_descriptors_gets_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr("socket.send_fds")
    result = check_row("descriptor passing")
    assert (result.state, result.is_blocking) == (requirements.DIFFERS, False)

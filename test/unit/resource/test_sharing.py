"""The types nfs-share and smb-share: idempotent starts, and client state that survives a failover."""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import BadValue
from sundog.config.load import validate
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit
from sundog.resource import nfs_share, parameters, smb_share
from sundog.resource.parts import nfs_server, smb_server_state
from sundog.resource.parts.share_operations import SharedDirectory, ShareOptions
from sundog.solaris.host import Host
from sundog.solaris.storage import shares
from sundog.system.run import CommandResult
from unit.scripted import host

PERMIT = Permit(4, False, "first start")
NOTHING = (0, "", "")
NFS = nfs_share.SERVER
SMB = smb_share.SERVER


class FakeShareHost:
    """A host with sharetab(5), whose NFS and SMB services follow svcadm, and a real shell."""

    def __init__(self, table: Path, online: Sequence[str] = ()) -> None:
        self.table = table
        self.online = set(online)
        self.asked: list[str] = []
        self.smb_listed = "{}"
        self.paths = ""
        self.started_at = "1000.0"
        self.ignores = False  # share(8) does nothing, as for a disabled sharemgr group
        self.own_setting = ""  # the instance's application/auto_enable
        self.shared_while_enabling: list[str] = []  # the shares that would have enabled a disabled NFS server

    def configure(self, argv: Sequence[str]) -> CommandResult:
        batch = Path(argv[-1]).read_text()
        if "addpg application" in batch and self.own_setting:
            return CommandResult(tuple(argv), 1, "", "svccfg: Property group already exists.\n", False, 0.0)
        self.own_setting = batch.partition("auto_enable = boolean: ")[2].strip()
        return CommandResult(tuple(argv), 0, "", "", False, 0.0)

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: Any = None) -> CommandResult:
        name = os.path.basename(argv[0])
        words = list(argv[1:])
        if name == "sh":
            done = subprocess.run(["/bin/sh", *words], capture_output=True, text=True, check=False)
            return CommandResult(tuple(argv), done.returncode, done.stdout, done.stderr, False, 0.0)
        if name == "svccfg":
            return self.configure(argv)
        if name not in ("svcs", "svcprop", "ctstat"):
            self.asked.append(" ".join([name, *words]))
        words = [word for word in words if word != "-p" or name == "svcprop"]
        rows = self.table.read_text().splitlines() if self.table.exists() else []
        out = ""
        if name == "share":
            options = words[words.index("-o") + 1] if "-o" in words else "rw"
            place, *called = [word for word in words[2:] if word not in ("-o", options)]
            if words[1] == "nfs" and NFS not in self.online and self.own_setting != "false":
                self.shared_while_enabling.append(place)
            if place == "/gone":
                return CommandResult(tuple(argv), 32, "", "Could not share: /gone: invalid path\n", False, 0.0)
            if (words[1] == "nfs" or SMB in self.online) and not self.ignores:
                rows.append("\t".join([place, self.smb_listed.format(*called) if called else "-", words[1], options]))
        elif name == "svcprop" and "sundog/path" in words:
            out = self.paths
        elif name == "svcprop" and "restarter/start_method_timestamp" in words:
            out = self.started_at
        elif name == "unshare":
            rows = [row for row in rows if words[2] not in row.split("\t")[:2] or row.split("\t")[2] != words[1]]
        elif name == "svcadm" and words[0] == "disable":
            self.online -= set(words)
            rows = [row for row in rows if "\tnfs\t" not in row]
        elif name == "svcadm":
            self.online |= set(words[2:])
        elif name == "svcs":
            out = "".join(f"{'online' if one in self.online else 'disabled'} - {one}\n" for one in words[3:])
        self.table.write_text("".join(row + "\n" for row in rows))
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeShareHost:
    """A host with its directories below tmp_path: its /var/nfs, and the pool's file system."""
    monkeypatch.setattr(shares, "SHARETAB", str(tmp_path / "sharetab"))
    monkeypatch.setattr(nfs_share, "STATE_DIR", str(tmp_path / "var/v4_state"))
    monkeypatch.setattr(nfs_share, "OLD_STATE_DIR", str(tmp_path / "var/v4_oldstate"))
    monkeypatch.setattr(nfs_share, "UNSHARED_DIR", str(tmp_path / "unshared"))
    monkeypatch.setattr(nfs_share, "RESTORED_DIR", str(tmp_path / "restored"))
    monkeypatch.setattr(nfs_server, "LOCK", str(tmp_path / "lock"))
    monkeypatch.setattr(smb_server_state, "DIRECTORY", str(tmp_path / "smb"))
    for name in ("var/v4_state", "var/v4_oldstate", "shop"):
        (tmp_path / name).mkdir(parents=True)
    return FakeShareHost(tmp_path / "sharetab")


def test_directory_is_shared_once_and_its_server_is_started(server: FakeShareHost, tmp_path: Path) -> None:
    p = nfs_share.Params(SharedDirectory(f"{tmp_path}/shop"))
    assert nfs_share.probe(Host(server), p).condition is Condition.OFFLINE
    nfs_share.start(Host(server), p, PERMIT)
    nfs_share.start(Host(server), p, PERMIT)
    assert server.asked == [f"share -F nfs {tmp_path}/shop", f"svcadm enable -rt {NFS}"]
    assert nfs_share.probe(Host(server), p).condition is Condition.ONLINE
    server.online.clear()
    assert nfs_share.probe(Host(server), p).condition is Condition.OFFLINE
    nfs_share.stop(Host(server), p)
    nfs_share.stop(Host(server), p)
    assert server.asked[2:] == [f"unshare -F nfs {tmp_path}/shop"] and shares.list_shares() == []
    with pytest.raises(ConfigProblem, match="no directory"):
        nfs_share.start(Host(server), nfs_share.Params(SharedDirectory("/nowhere")), PERMIT)


def test_next_server_gets_the_client_records_before_it_starts(server: FakeShareHost, tmp_path: Path) -> None:
    p = nfs_share.Params(SharedDirectory(f"{tmp_path}/shop"))
    known, grace, kept = (tmp_path / name for name in ("var/v4_state", "var/v4_oldstate", "shop/.nfs-clients"))
    (known / "10.0.0.7-1").write_text("ann's locks")
    nfs_share.start(Host(server), p, PERMIT)
    assert nfs_share.maintain_resource(Host(server), p) == ""
    assert [one.name for one in kept.iterdir()] == ["10.0.0.7-1"] and kept.stat().st_mode & 0o077 == 0
    (known / "10.0.0.7-1").rename(known / "10.0.0.8-2")
    (grace / "10.0.0.9-3").write_text("not back yet")
    assert nfs_share.maintain_resource(Host(server), p) == ""
    written = kept.stat().st_ino
    nfs_share.stop(Host(server), p)
    assert sorted(one.name for one in kept.iterdir()) == ["10.0.0.8-2", "10.0.0.9-3"]
    assert kept.stat().st_ino == written  # nothing is written if nothing has changed
    (grace / "10.0.0.9-3").unlink()
    # On the other host, the server already runs for another group, whose share is temporary.
    (known / "10.0.0.8-2").unlink()
    server.table.write_text("/other\t-\tnfs\tro\n/win\twin\tsmb\t-\n")
    server.asked.clear()
    server.online.add(NFS)
    nfs_share.start(Host(server), p, PERMIT)
    assert (grace / "10.0.0.8-2").read_text() == "ann's locks"
    assert server.asked == [
        f"svcadm disable -t {NFS}",
        f"svcadm enable -rt {NFS}",
        "share -F nfs -o ro /other",
        f"share -F nfs {tmp_path}/shop",
    ]
    # A second share with the same clients does not restart the server.
    clients = nfs_share.ClientsDirectory(str(kept))
    nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/var"), clients=clients), PERMIT)
    assert server.asked[4:] == [f"share -F nfs {tmp_path}/var"]


def test_sharing_again_restarts_the_server_only_if_it_had_clients(server: FakeShareHost, tmp_path: Path) -> None:
    p = nfs_share.Params(SharedDirectory(f"{tmp_path}/shop"))
    nfs_share.start(Host(server), p, PERMIT)
    nfs_share.stop(Host(server), p)
    nfs_share.start(Host(server), p, PERMIT)
    assert f"svcadm disable -t {NFS}" not in server.asked
    (tmp_path / "var/v4_state/10.0.0.7-1").write_text("ann's locks")
    nfs_share.stop(Host(server), p)
    for _ in range(2):
        nfs_share.start(Host(server), p, PERMIT)
    assert server.asked.count(f"svcadm disable -t {NFS}") == 1


def test_records_that_the_stop_of_the_server_deletes_are_restored(server: FakeShareHost, tmp_path: Path) -> None:
    (tmp_path / "shop/.nfs-clients").mkdir()
    for name in ("10.0.0.7-1", "10.0.0.8-2"):
        (tmp_path / "shop/.nfs-clients" / name).write_text("locks")
    read_at_last_start = tmp_path / "var/v4_oldstate/10.0.0.7-1"
    read_at_last_start.write_text("locks")
    server.online.add(NFS)

    def run(argv: Sequence[str], **options: Any) -> CommandResult:
        if "disable" in argv:
            read_at_last_start.unlink()
        return server(argv, **options)

    nfs_share.start(Host(run), nfs_share.Params(SharedDirectory(f"{tmp_path}/shop")), PERMIT)
    assert f"svcadm disable -t {NFS}" in server.asked
    assert sorted(os.listdir(tmp_path / "var/v4_oldstate")) == ["10.0.0.7-1", "10.0.0.8-2"]


def test_records_survive_a_crash_in_the_middle_of_a_save(server: FakeShareHost, tmp_path: Path) -> None:
    (tmp_path / "shop/.nfs-clients.new").mkdir()
    (tmp_path / "shop/.nfs-clients.new/10.0.0.7-1").write_text("ann's locks")
    nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/shop")), PERMIT)
    assert (tmp_path / "var/v4_oldstate/10.0.0.7-1").read_text() == "ann's locks"


def test_clients_keep_their_locks_if_the_pool_import_has_shared_the_directory(
    server: FakeShareHost, tmp_path: Path
) -> None:
    (tmp_path / "shop/.nfs-clients").mkdir()
    (tmp_path / "shop/.nfs-clients/10.0.0.7-1").write_text("ann's locks")
    server.table.write_text(f"{tmp_path}/shop\tshop\tnfs\trw\n")
    server.online.add(NFS)
    for _ in range(2):
        nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/shop")), PERMIT)
    assert (tmp_path / "var/v4_oldstate/10.0.0.7-1").exists()
    assert server.asked == [
        f"svcadm disable -t {NFS}",
        f"svcadm enable -rt {NFS}",
        f"share -F nfs -o rw {tmp_path}/shop",
    ]


def test_starting_share_holds_the_lock_and_makes_no_other_share_unhealthy(
    server: FakeShareHost, tmp_path: Path
) -> None:
    (tmp_path / "shop/.nfs-clients").mkdir()
    (tmp_path / "shop/.nfs-clients/10.0.0.7-1").touch()
    server.table.write_text("/other\t-\tnfs\tro\n")
    server.online.add(NFS)
    p = nfs_share.Params(SharedDirectory(f"{tmp_path}/shop"))
    seen = set()

    def watched(argv: Sequence[str], **more: Any) -> CommandResult:
        assert nfs_share.is_share_changing()
        seen.add(nfs_share.probe(Host(server), nfs_share.Params(SharedDirectory("/other"))).condition)
        return server(argv, **more)

    nfs_share.start(Host(watched), p, PERMIT)
    nfs_share.stop(Host(watched), p)
    assert seen == {Condition.ONLINE, Condition.UNKNOWN} and not nfs_share.is_share_changing()


@pytest.mark.parametrize(("listed", "again"), [("rw", True), ("rw=ann,root=bob", True), ("sec=sys,rw=ann", False)])
def test_share_published_by_the_import_gets_the_configured_options(
    server: FakeShareHost, tmp_path: Path, listed: str, again: bool
) -> None:
    server.table.write_text(f"{tmp_path}/shop\t-\tnfs\t{listed}\n")
    nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/shop"), ShareOptions("rw=ann")), PERMIT)
    assert (f"share -F nfs -o rw=ann {tmp_path}/shop" in server.asked) is again


def test_path_that_the_share_table_would_spell_differently_is_refused(server: FakeShareHost, tmp_path: Path) -> None:
    with pytest.raises(BadValue, match="ends with '/'"):
        SharedDirectory.parse("/shop/")
    (tmp_path / "link").symlink_to("shop")
    with pytest.raises(ConfigProblem, match="symbolic link"):
        nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/link")), PERMIT)


def test_clients_directory_must_have_the_dedicated_name() -> None:
    assert nfs_share.ClientsDirectory.parse("/shop/.nfs-clients") == "/shop/.nfs-clients"
    with pytest.raises(BadValue, match="last component"):
        nfs_share.ClientsDirectory.parse("/shop")


def test_smb_share_is_created_once_with_its_name(server: FakeShareHost, tmp_path: Path) -> None:
    p = smb_share.Params(smb_share.SmbDirectory(f"{tmp_path}/shop"), smb_share.ShareName("Files"))
    assert smb_share.preflight(Host(server), p) == []
    smb_share.start(Host(server), p, PERMIT)
    smb_share.start(Host(server), p, PERMIT)
    assert smb_share.probe(Host(server), p).condition is Condition.ONLINE
    smb_share.stop(Host(server), p)
    smb_share.stop(Host(server), p)
    assert server.asked == [
        f"svcadm enable -rt {SMB}",
        f"share -F smb {tmp_path}/shop Files",
        f"unshare -F smb {tmp_path}/shop",
    ]


@pytest.mark.parametrize("listed", ["-@smb", "-", "{}@smb"])
def test_smb_share_is_found_as_illumos_lists_it(server: FakeShareHost, tmp_path: Path, listed: str) -> None:
    p = smb_share.Params(smb_share.SmbDirectory(f"{tmp_path}/shop"), smb_share.ShareName("Files"))
    server.smb_listed = listed
    smb_share.start(Host(server), p, PERMIT)
    assert smb_share.probe(Host(server), p).condition is Condition.ONLINE
    smb_share.stop(Host(server), p)
    assert shares.list_shares() == []


@pytest.mark.parametrize(("listed", "after"), [("-@smb", Condition.OFFLINE), ("{}", Condition.ONLINE)])
def test_only_unnamed_smb_share_is_lost_when_the_server_restarts(
    server: FakeShareHost, tmp_path: Path, listed: str, after: Condition
) -> None:
    p = smb_share.Params(smb_share.SmbDirectory(f"{tmp_path}/shop"), smb_share.ShareName("Files"))
    server.smb_listed = listed
    smb_share.start(Host(server), p, PERMIT)
    server.started_at = "2000.0"
    assert smb_share.probe(Host(server), p).condition is after
    smb_share.start(Host(server), p, PERMIT)
    assert smb_share.probe(Host(server), p).condition is Condition.ONLINE


def test_share_of_an_earlier_version_is_tracked_from_its_first_health_check(server: FakeShareHost) -> None:
    p = smb_share.Params(smb_share.SmbDirectory("/win"), smb_share.ShareName("win"))
    server.table.write_text("/win\t-@smb\tsmb\t-\n")
    server.online.add(SMB)
    assert smb_share.probe(Host(server), p).condition is Condition.ONLINE
    smb_share.maintain_resource(Host(server), p)
    server.started_at = "2000.0"
    assert smb_share.probe(Host(server), p).condition is Condition.OFFLINE


def test_start_fails_if_share_reports_success_but_does_nothing(server: FakeShareHost, tmp_path: Path) -> None:
    server.ignores = True
    with pytest.raises(shares.ShareUnchanged):
        nfs_share.start(Host(server), nfs_share.Params(SharedDirectory(f"{tmp_path}/shop")), PERMIT)
    p = smb_share.Params(smb_share.SmbDirectory(f"{tmp_path}/shop"), smb_share.ShareName("Files"))
    with pytest.raises(shares.ShareUnchanged):
        smb_share.start(Host(server), p, PERMIT)
    with pytest.raises(ConfigProblem, match="has a built-in share of that name"):
        smb_share.start(Host(server), p._replace(name=smb_share.ShareName("C$")), PERMIT)


def test_shares_of_other_groups_are_restored_before_the_server_starts(server: FakeShareHost) -> None:
    server.table.write_text("/gone\t-\tnfs\trw\n/own\t-\tnfs\trw\n/mail\t-\tnfs\tro\n")
    server.paths = f"{nfs_share.INSTANCES[:-1]}mail.files/:properties/sundog/path astring /mail\n"
    server.online.add(NFS)
    nfs_share.restart_server(Host(server))
    assert server.asked[1:3] == ["share -F nfs -o ro /mail", f"svcadm enable -rt {NFS}"]
    assert [one.path for one in shares.list_shares()] == ["/mail", "/own"]


@pytest.mark.parametrize("setting", ["", "false"])
def test_restored_share_does_not_enable_the_server_before_the_others(server: FakeShareHost, setting: str) -> None:
    names = ("mail", "web")
    server.table.write_text("".join(f"/{name}\t-\tnfs\trw\n" for name in names))
    instance = nfs_share.INSTANCES[:-1]
    server.paths = "".join(f"{instance}{name},files/:properties/sundog/path astring /{name}\n" for name in names)
    server.online.add(NFS)
    server.own_setting = setting
    nfs_share.restart_server(Host(server))
    assert len(shares.list_shares()) == 2 and NFS in server.online
    assert server.shared_while_enabling == [] and server.own_setting == setting


@pytest.mark.parametrize("name", ["", "a@b", "a/b", "-x", "a:b", "x" * 81])
def test_invalid_smb_share_name_is_refused(name: str) -> None:
    with pytest.raises(BadValue):
        smb_share.ShareName.parse(name)


def test_host_without_the_server_is_not_ready() -> None:
    absent = (1, "", f"svcs: Pattern '{NFS}' doesn't match any instances\n")
    p = nfs_share.Params(SharedDirectory("/shop"))
    assert "pkg install" in str(nfs_share.preflight(host(svcs=absent)[0], p))
    assert "svcs -x" in str(nfs_share.preflight(host(svcs=(0, f"maintenance - {NFS}\n", ""))[0], p))


@pytest.mark.parametrize(("version", "warns"), [("3", False), ("4", False), ("4.0", False), ("4.2", True)])
def test_nfs_versions_whose_clients_reclaim_no_locks_cause_a_warning(version: str, warns: bool) -> None:
    here, _ = host(svcs=(0, f"online - {NFS}\n", ""), svcprop=(0, f"{version}\n", ""))
    problems: Any = nfs_share.preflight(here, nfs_share.Params(SharedDirectory("/shop")))
    assert [problem.is_latent for problem in problems] == ([True] if warns else [])


# ---- configuration checks

IQN = "iqn.2026-01.com.example:shop"
SITE = """
cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
groups: {{web: {{nodes: [n1, n2], resources: {{{resources}}}}}}}
"""
IP = "ip: {{type: floating-ip, address: 10.0.0.9/24{}}}"
FILES = "files: {type: nfs-share, access: all, path: /shop}"


@pytest.mark.parametrize(
    ("resources", "said"),
    [
        (
            "a: {type: smb-share, access: all, path: /u, name: a}, "
            "b: {type: smb-share, access: all, path: /u, name: b}",
            ["is already used by web.a"],
        ),
        (f"{FILES}, {IP.format('')}", ["web.ip may be up before files"]),
        (f"{FILES}, {IP.format(', needs: [files]')}", []),
        (f"{FILES}, app: {{type: exec, start: /opt/x, needs: [files]}}, {IP.format(', needs: [app]')}", []),
        (
            "u: {type: nas, source: 'f:/x', mountpoint: /u}, v: {type: nas, source: 'f:/y', mountpoint: /u}",
            ["mountpoint '/u' of web.v is already used by web.u"],
        ),
    ],
)
def test_check_reports_harmful_ordering(resources: str, said: list[str]) -> None:
    found = validate(SITE.format(resources=resources), name="x", types=parameters(), fetch=lambda _: "").problems
    told = [str(one) for one in found if "web." in str(one)]
    assert len(told) == len(said) and all(text in one for text, one in zip(said, told)), told


@pytest.mark.parametrize(
    ("base", "upper"),
    [
        ("nas, source: 'f:/x', mountpoint: /u", "nas, source: 'f:/y', mountpoint: /u/v"),
        ("filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /u", "nfs-share, path: /u"),
        ("zpool, pool: tank", "smb-share, path: /tank/a, name: a"),
        ("zpool, pool: tank", "dataset, dataset: tank/a/b"),
        ("dataset, dataset: tank/a", "dataset, dataset: tank/a/b"),
        ("zpool, pool: tank", f"iscsi-target, target: '{IQN}', volumes: [tank/a, tank/b]"),
        ("vnic, vnic: shop0, over: net0", "floating-ip, address: 10.0.0.9/24, interface: shop0"),
    ],
)
def test_resource_on_top_of_another_must_depend_on_it(base: str, upper: str) -> None:
    def advice(between: str, needs: str = "") -> list[str]:
        text = SITE.format(resources=f"a: {{type: {base}}}{between} b: {{type: {upper}{needs}}}")
        found = validate(text, name="x", types=parameters(), fetch=str).problems
        return [one.remedy for one in found if "is on web.a" in str(one)]

    assert advice(",") == ["add a to its needs"]
    assert advice(",", ", needs: [a]") == []
    assert advice("}}, other: {nodes: [n1, n2], resources: {") == ["put both into one group"]


OTHER_GROUP = "}}, other: {nodes: [n1, n2], resources: {"
NFS_U = "a: {type: nfs-share, access: all, path: /u}"
SMB_UV = "b: {type: smb-share, access: all, path: /u/v, name: v"


@pytest.mark.parametrize(
    ("resources", "remedy"),
    [
        (
            f"{NFS_U}, b: {{type: nfs-share, access: all, path: /u/v}}",
            "share only /u, or make /u/v a separate file system",
        ),
        (
            f"{NFS_U}{OTHER_GROUP} b: {{type: nfs-share, access: all, path: /u/v}}",
            "share only /u, or make /u/v a separate file system",
        ),
        (f"{NFS_U}, {SMB_UV}}}", "add a to the needs of b"),
        (f"{NFS_U}{OTHER_GROUP} {SMB_UV}}}", "make /u/v a separate file system"),
        (f"{NFS_U}, {SMB_UV}, needs: [a]}}", None),
        (f"{NFS_U}, b: {{type: nfs-share, access: all, path: /uv}}", None),
        (f"{NFS_U}, b: {{type: smb-share, access: all, path: /u, name: u}}", None),
        (f"a: {{type: smb-share, access: all, path: /u, name: u}}, {SMB_UV}}}", None),
        (f"{NFS_U}, b: {{type: nfs-share, access: all, path: /u/v/w}}, c: {{type: dataset, dataset: u/v}}", None),
    ],
)
def test_nested_shares_cause_a_warning_but_are_accepted(resources: str, remedy: Any) -> None:
    reading = validate(SITE.format(resources=resources), name="x", types=parameters(), fetch=str)
    assert reading.cluster is not None
    assert [one.remedy for one in reading.problems if "is inside" in str(one)] == ([remedy] if remedy else [])


@pytest.mark.parametrize("name", ["iqn.shop", "iqn.2026-13.com.example", "iqn.2026-01:shop"])
def test_a_target_without_a_date_is_refused_in_a_new_configuration_only(name: str) -> None:
    text = SITE.format(resources=f"a: {{type: iscsi-target, target: '{name}', volumes: [t/a], initiators: [iqn.x]}}")
    reading = validate(text, name="x", types=parameters(), fetch=str)
    assert reading.cluster is None and any("iqn.YYYY-MM." in str(one) for one in reading.problems)
    assert validate(text, name="x", types=parameters(), fetch=str, in_force=True).cluster is not None
    assert validate(text.replace(name, IQN), name="x", types=parameters(), fetch=str).cluster is not None

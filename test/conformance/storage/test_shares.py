"""The refusals of share(8), and the SMB server state that sharetab(5) hides on illumos (sharemgr, libshare, smbd)."""

from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import illumos, row
from conformance.target import Target

POOL = "confshare"
TOP = f"/{POOL}/top"
SERVER = "svc:/network/smb/server:default"
LIST_SHARES = f"grep '^/{POOL}' /etc/dfs/sharetab | cut -f 1-3"


@pytest.fixture
def pool(host: Target) -> Iterator[str]:
    """Yield a pool with the directories top and top/sub and the file system top/own.

    The SMB server is disabled before and after the test.
    """
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    if host.run(f"svcs -Ho state {SERVER}").out not in ("", "disabled\n"):
        pytest.skip("the case disables the SMB server, which this host uses")
    host.do(
        f"zpool create -f -o cachefile=none {POOL} {host.spare_disk} && mkdir -p {TOP}/sub && "
        f"zfs create -o mountpoint={TOP}/own {POOL}/own"
    )
    yield POOL
    host.run(
        f"{LIST_SHARES} | while read place name kind; do unshare -F $kind $place; done; svcadm disable -s {SERVER}"
    )
    host.do(f"zpool list {POOL} || zpool import {POOL}; zpool destroy -f {POOL}")


@illumos
@row("SHARE-02", "libshare.c, checksubdirgroup and sa_add_share; issubdir.c")
def test_nfs_refuses_nested_shares_in_one_file_system(host: Target, pool: str) -> None:
    features.require(host, features.NFS_SERVER)
    host.do(f"share -F nfs {TOP}")
    assert host.fails(f"share -F nfs {TOP}/sub", 32) == f"Could not share: {TOP}/sub: path is a subpath of share\n"
    assert host.fails(f"share -F nfs /{pool}", 32) == f"Could not share: /{pool}: path is parent of a share\n"
    host.do(f"share -F nfs {TOP}/own")


@illumos
@row("SHARE-03", "libshare_smb.c, smb_features: SA_FEATURE_ALLOWSUBDIRS")
def test_nfs_and_smb_shares_nest_only_if_nfs_comes_first(host: Target, pool: str) -> None:
    features.require(host, features.SMB_SERVER)
    host.do(f"svcadm enable -rst {SERVER} && share -F nfs {TOP} && share -F smb {TOP}/sub confsub")
    host.do(f"unshare -F nfs {TOP}")
    assert "path is parent of a share" in host.fails(f"share -F nfs {TOP}", 32)


@illumos
@row("SHARE-04", "sharemgr, sa_legacy_share; libshare_smb.c, smb_enable_resource")
def test_share_refuses_bad_arguments_and_ignores_a_refusal_by_the_smb_server(host: Target, pool: str) -> None:
    features.require(host, features.SMB_SERVER)
    assert host.fails(f"share -F nfs {TOP}/none", 32) == f"Could not share: {TOP}/none: bad path\n"
    assert "operation not allowed" in host.fails(f"share -F smb {TOP} a@b", 32)
    assert host.fails(f"share -F conf {TOP}", 13) == "Invalid protocol specified: conf\n"
    assert host.fails("share -o ro", 32).startswith("usage: ")
    # The server refuses the name of a built-in share, but the command succeeds.
    host.do(f"svcadm enable -rst {SERVER} && share -F smb {TOP} 'c$'")
    assert host.do(LIST_SHARES) == f"{TOP}\t-@smb\tsmb\n"


@illumos
@row("SHARE-05", "smb_share.c, smb_shr_unload; libsharecore.c, sa_fillshare; smb_kshare.c, shr_root_node")
def test_smb_server_restart_drops_a_share_but_leaves_its_sharetab_row(host: Target, pool: str) -> None:
    features.require(host, features.SMB_SERVER)
    host.do(f"svcadm enable -rst {SERVER} && share -F smb {TOP} conftop")
    assert "busy" in host.fails(f"zpool export {pool}")
    host.do(f"svcadm disable -st {SERVER} && svcadm enable -st {SERVER}")
    assert host.do(LIST_SHARES) == f"{TOP}\t-@smb\tsmb\n"
    host.do(f"zpool export {pool}")


@illumos
@row("SHARE-06", "libshare_smb.c, smb_disable_share; libsharecore.c, parse_sharetab_impl")
def test_unshare_removes_only_a_stored_share_from_the_smb_server(host: Target, pool: str) -> None:
    features.require(host, features.SMB_SERVER)
    host.do(f"svcadm enable -rst {SERVER} && share -F smb {TOP} conftop && unshare -F smb {TOP}")
    assert host.do(LIST_SHARES) == ""
    assert "busy" in host.fails(f"zpool export {pool}")
    host.do(f"share -F smb -p {TOP} conftop && unshare -F smb -p {TOP} && zpool export {pool}")

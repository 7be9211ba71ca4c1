"""The types nfs-share, smb-share and iscsi-target. The lab serves no data for them, so the host's lists decide."""

from dataclasses import replace

from lab.claims.subject import (
    DATA,
    FAIL,
    FAIL_AFTERWARDS,
    KILL_METHOD_AFTERWARDS,
    Fault,
    Namesake,
    NotApplicable,
    Slot,
    Subject,
    Use,
)
from lab.claims.subjects import common

SHARE = "/usr/sbin/share"
UNSHARE = "/usr/sbin/unshare"
STMFADM = "/usr/sbin/stmfadm"
OPTIONS = "rw=@10.0.0.0/24"
CLIENTS_DO_NOT_BLOCK = NotApplicable("no client keeps the host from ending it")


def _describe_share(slot: Slot, protocol: str, keys: dict[str, str], share_name: str = "") -> Subject:
    path = f"/{slot.name}/files"
    # The path of the namesake ends with the resource's, and begins with it too.
    other = f"/srv{path}{path}"
    return Subject(
        slot,
        {"type": f"{protocol}-share", "path": path, "options": OPTIONS, **keys},
        populate=f"zfs create {slot.name}/files && echo {DATA} > {path}/data",
        find_traces=lambda host: host.find_shares(protocol, path),
        use=Use(f"grep -x {DATA} {path}/data && grep '^{path}\t.*\t{protocol}\t' /etc/dfs/sharetab"),
        start_by_hand=f"svcadm enable -rst {protocol}/server && share -F {protocol} -o {OPTIONS} {path} {share_name}",
        stop_by_hand=f"unshare -F {protocol} {path}",
        failed_start=Fault(SHARE, f"*\\ {path}*", FAIL_AFTERWARDS),
        killed_start=Fault(SHARE, f"*\\ {path}*", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(UNSHARE, f"*\\ {path}", FAIL),
        start_without_data=(
            f"mkdir -p {path} && svcadm enable -rst {protocol}/server && share -F {protocol} -o ro {path} {share_name}"
        ),
        lacks={"server": common.lack_service(f"svc:/network/{protocol}/server:default")},
        namesake=Namesake(
            f"mkdir -p {other} && svcadm enable -rst {protocol}/server && share -F {protocol} {other} "
            + (share_name and f"{share_name}2"),
            f"grep '^{other}\t' /etc/dfs/sharetab",
            f"unshare -F {protocol} {other}",
        ),
        blockers=CLIENTS_DO_NOT_BLOCK,
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def describe_nfs_path(slot: Slot) -> Subject:
    return _describe_share(slot, "nfs", {})


def describe_nfs_dataset(slot: Slot) -> Subject:
    """The shares come from the property sharenfs, so the import of the pool creates them."""
    share = _describe_share(slot, "nfs", {})
    dataset = f"{slot.name}/files"
    comes_with_pool = NotApplicable("the import of the pool creates the shares, and its export removes them")
    return replace(
        share,
        keys={"type": "nfs-share", "dataset": dataset},
        populate=f"{share.populate} && zfs set sharenfs=on {dataset}",
        stops_only_with_group=True,
        start_by_hand=f"grep '^/{dataset}\t' /etc/dfs/sharetab || zfs share {dataset}",
        stop_by_hand=f"zfs unshare {dataset}",
        failed_start=comes_with_pool,
        killed_start=comes_with_pool,
        failed_stop=comes_with_pool,
        start_without_data=NotApplicable("a dataset cannot be shared without its pool"),
        exemptions={
            **share.exemptions,
            "stray_is_reported_and_not_doubled": comes_with_pool,
            "copy_on_silent_host_is_not_doubled": comes_with_pool,
            "stop_in_suspension_lasts_through_move": NotApplicable("only sharenfs=off outlasts the pool's import"),
        },
    )


def describe_smb_share(slot: Slot) -> Subject:
    return _describe_share(slot, "smb", {"name": "files"}, "files")


def describe_target(slot: Slot) -> Subject:
    target = "iqn.2026-01.com.example:shop"
    volume = f"{slot.name}/disk1"
    device = f"/dev/zvol/rdsk/{volume}"
    enable = "svcadm enable -rst stmf iscsi/target"
    find_unit = (
        f"stmfadm list-lu -v | awk '/^LU Name/ {{ unit = $3 }} /Data File/ && $NF == \"{device}\" {{ print unit }}'"
    )
    list_target = f"itadm list-target | grep '^{target} '"
    return Subject(
        slot,
        {"type": "iscsi-target", "target": target, "volumes": [volume], "access": "all"},
        populate=f"zfs create -V 8M {volume} && {enable} && stmfadm create-lu {device} && "
        f"stmfadm delete-lu $({find_unit})",
        find_traces=lambda host: [f"unit on {volume}"] * host.read_file("/run/stmf/open").split().count(device),
        listing=f"{list_target} | grep -w online",
        use=Use(f'{list_target} | grep -w online && [ "$({find_unit})" ]'),
        start_by_hand=f"{enable} && stmfadm import-lu {device} && "
        f"{{ {list_target} || itadm create-target -n {target}; }}",
        stop_by_hand=f"itadm delete-target -f {target} && stmfadm delete-lu $({find_unit})",
        failed_start=Fault(STMFADM, f"import-lu\\ {device}", FAIL_AFTERWARDS),
        killed_start=Fault(STMFADM, f"import-lu\\ {device}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(STMFADM, "delete-lu*", FAIL),
        start_without_data=NotApplicable("a volume cannot be served without its pool"),
        lacks={"server": common.lack_service("svc:/network/iscsi/target:default")},
        namesake=Namesake(
            f"{enable} && itadm create-target -n {target}2",
            f"itadm list-target | grep '^{target}2 '",
            f"itadm delete-target -f {target}2",
        ),
        blockers=CLIENTS_DO_NOT_BLOCK,
        exemptions=common.NOT_FOUND_AT_BOOT,
    )

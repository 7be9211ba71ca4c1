"""The descriptions of all resource types. A name begins with the type's, so that `-k TYPE` selects its variants."""

from lab.claims.subject import Slot
from lab.claims.subjects import network, programs, servers, sharing, storage, zones

_DESCRIPTIONS = {
    "service-contract": programs.describe_contract_service,
    "service-transient": programs.describe_transient_service,
    "exec-server": programs.describe_server_commands,
    "exec-oneshot": programs.describe_oneshot_commands,
    "exec-script": programs.describe_script_commands,
    "exec-strict": programs.describe_strict_commands,
    "ocf": programs.describe_agent,
    "floating-ip": network.describe_address,
    "vnic": network.describe_vnic,
    "zpool": storage.describe_pool,
    "zfs-replica": storage.describe_replica,
    "dataset": storage.describe_dataset,
    "filesystem": storage.describe_file_system,
    "zone": zones.describe_zone,
    "nfs-share-path": sharing.describe_nfs_path,
    "nfs-share-dataset": sharing.describe_nfs_dataset,
    "smb-share": sharing.describe_smb_share,
    "iscsi-target": sharing.describe_target,
    "nas": storage.describe_nas_mount,
    "hostname": network.describe_name,
    "postgresql": servers.describe_postgresql,
    "mysql": servers.describe_mysql,
    "oracle": servers.describe_oracle,
    "apache": servers.describe_apache,
    "nginx": servers.describe_nginx,
    "service-script": programs.describe_script_service,
}
SUBJECTS = [describe(Slot(name, number)) for number, (name, describe) in enumerate(_DESCRIPTIONS.items())]

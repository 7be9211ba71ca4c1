"""The services of the host that several resource types use."""

#: Shares and iSCSI targets enable these on any host that they run on, and never disable them.
STARTED_BY_OTHER_TYPES = (
    "svc:/network/nfs/server:default",
    "svc:/network/smb/server:default",
    "svc:/system/stmf:default",
    "svc:/network/iscsi/target:default",
)

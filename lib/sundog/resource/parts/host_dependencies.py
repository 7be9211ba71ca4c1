"""Orders a resource's SMF instance after the services of the host that it uses.

When a host shuts down, SMF stops each service as soon as nothing depends on it. Without a dependency, svc:/system/zones
would shut a zone down, and the iSCSI initiator would take a pool's disks away, under the applications that still run.
At a boot, the group waits for these services (daemon/groups/host_service_watch.py).

The dependency is on the instance and not in the manifest, because svccfg ignores a changed manifest on a host that
already has instances.
"""

from collections.abc import Mapping

NAME_SERVICES = "svc:/milestone/name-services:default"
_ISCSI_INITIATOR = "svc:/network/iscsi/initiator:default"
#: Fibre Channel and MPxIO need no entry: they start before the local file systems, and their stops do nothing.
DISK_SERVICES = (_ISCSI_INITIATOR, "svc:/system/fcoe_initiator:default")
#: If one of these is disabled, that may explain a failure. The others are disabled on many hosts.
NORMALLY_ENABLED = (_ISCSI_INITIATOR, "svc:/system/zones:default")
_PROPERTY_GROUP = "host-services dependency"
#: A stop command of a user may need a directory server, and an automounted home directory.
ACCOUNT_SERVICES = (NAME_SERVICES, "svc:/system/filesystem/autofs:default")


def stop_before(*fmris: str) -> dict[str, dict[str, str]]:
    """Return a result of `get_smf_properties`. A service that is missing, disabled or restarted has no effect."""
    entities = " ".join(f'"{fmri}"' for fmri in fmris)
    return {
        _PROPERTY_GROUP: {
            "grouping": "astring: optional_all",
            "restart_on": "astring: none",
            "type": "astring: service",
            "entities": f"fmri: ({entities})",
        }
    }


def list_services(properties: Mapping[str, Mapping[str, str]]) -> list[str]:
    """Return the services that `stop_before` has put into a result of `get_smf_properties`."""
    return properties.get(_PROPERTY_GROUP, {}).get("entities", "").split('"')[1::2]

"""Orders a resource's SMF instance after the services of the host that it uses.

When a host shuts down, SMF stops each service as soon as nothing depends on it. Without a dependency, svc:/system/zones
would shut a zone down, and the NFS client would unmount a `nas`, under the applications that still run there.

The dependency is on the instance and not in the manifest, because svccfg ignores a changed manifest on a host that
already has instances.
"""

#: A stop command of a user may need a directory server, and an automounted home directory.
ACCOUNT_SERVICES = ("svc:/milestone/name-services:default", "svc:/system/filesystem/autofs:default")


def stop_before(*fmris: str) -> dict[str, dict[str, str]]:
    """Return the properties for the hook `in_smf`. A service that is missing, disabled or restarted has no effect."""
    entities = " ".join(f'"{fmri}"' for fmri in fmris)
    return {
        "host-services dependency": {
            "grouping": "astring: optional_all",
            "restart_on": "astring: none",
            "type": "astring: service",
            "entities": f"fmri: ({entities})",
        }
    }

"""The host's pools, file systems, shares and SCSI target."""

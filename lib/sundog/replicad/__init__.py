"""sundog-replicad, the service that copies the datasets of zfs-replica resources to their standbys."""

"""The storage of a lab node: adapts zfs-fuse to each platform, and adds the features that zfs-fuse does not have."""

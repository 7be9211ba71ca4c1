"""The vote file, the disk space that is reserved for it, and the identity of this run."""

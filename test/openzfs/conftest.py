"""Tests of what zfs-fuse lacks. They run only in the guest of `test/run --openzfs`, which reads no conftest.py."""

collect_ignore_glob = ["test_*.py"]

"""Fixtures for the tests of the ZFS adapter: two pools, and a new source dataset for each test."""

import contextlib
import itertools
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from lab.replication.zfs_host import IS_OPENZFS, ZfsHost
from sundog.replication.zfs.interface import SendRequest, Zfs, ZfsError
from sundog.replication.zfs.selection import IMPLEMENTATIONS, open_zfs

NUMBERS = itertools.count()


class Bench:
    """`source` is a mounted file system in one pool. `target` is a name in the other that does not exist yet."""

    def __init__(self, host: ZfsHost, zfs: Zfs) -> None:
        self.host = host
        self.zfs = zfs
        number = next(NUMBERS)
        self.source = f"left/t{number}"
        self.target = f"right/t{number}"
        self.create(self.source)

    def create(self, dataset, *settings):
        self.host.run("zfs", "create", *(word for setting in settings for word in ("-o", setting)), dataset)

    def read(self, root):
        return {dataset.name: dataset for dataset in self.zfs.read_tree(root).datasets}

    def path(self, dataset) -> Path:
        return self.host.folder / dataset

    def mount(self, dataset) -> Path:
        self.host.run("zfs", "mount", dataset)
        return self.path(dataset)

    def write_and_snapshot(self, name, content):
        self.path(self.source).joinpath("file").write_bytes(content)
        self.zfs.snapshot(f"{self.source}@{name}")

    def send(self, request: SendRequest) -> bytes:
        read_end, write_end = os.pipe()
        with open(read_end, "rb") as reader, ThreadPoolExecutor() as threads:
            stream = threads.submit(reader.read)
            try:
                self.zfs.send(request, write_end)
            finally:
                os.close(write_end)
            return stream.result()

    def receive(self, snapshot, stream: bytes, origin=None):
        read_end, write_end = os.pipe()

        def feed():
            with contextlib.suppress(BrokenPipeError), open(write_end, "wb") as writer:
                writer.write(stream)

        with ThreadPoolExecutor() as threads:
            threads.submit(feed)
            try:
                self.zfs.receive(snapshot, read_end, origin=origin)
            finally:
                os.close(read_end)

    def copy(self, name, base=None):
        """Copy a snapshot of the source to the target. Both arguments are short names."""
        request = SendRequest(f"{self.source}@{name}", base and f"{self.source}@{base}", False)
        self.receive(f"{self.target}@{name}", self.send(request))


def failure_of(call, *arguments, **options):
    with pytest.raises(ZfsError) as caught:
        call(*arguments, **options)
    return caught.value.failure


@pytest.fixture(scope="module")
def pools(zfs_host: ZfsHost) -> ZfsHost:
    zfs_host.create_pool("left", 512)
    zfs_host.create_pool("right", 512)
    return zfs_host


@pytest.fixture(scope="module", params=IMPLEMENTATIONS if IS_OPENZFS else ["command"])
def zfs(request, pools: ZfsHost) -> Zfs:
    adapter = open_zfs(request.param)
    assert adapter.capabilities.implementation == request.param
    return adapter


@pytest.fixture
def bench(pools: ZfsHost, zfs: Zfs) -> Bench:
    return Bench(pools, zfs)

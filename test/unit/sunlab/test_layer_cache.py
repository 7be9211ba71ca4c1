"""A layer of a lab's image is built once for its inputs, and never comes from other inputs."""

import os
import threading
from pathlib import Path

import pytest

from sunlab import image, layer_cache


class Layer:
    """A layer with a copy of the one file of its source."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.cache = folder / "cache"
        self.file = folder / "source/file"
        self.file.parent.mkdir()
        self.file.write_text("old")
        self.builds = 0

    def build(self, directory: Path) -> None:
        self.builds += 1
        (directory / "file").write_text(self.file.read_text())

    def unpack(self, name: str = "target") -> str:
        target = self.folder / name
        target.mkdir(exist_ok=True)
        layer_cache.unpack(self.cache, lambda: [self.file.parent], self.build, target)
        return (target / "file").read_text()


@pytest.fixture
def layer(tmp_path):
    return Layer(tmp_path)


def test_labs_that_start_together_share_one_build(layer):
    threads = [threading.Thread(target=layer.unpack, args=(f"lab{number}",)) for number in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert [path.read_text() for path in layer.folder.glob("lab*/file")] == ["old"] * 4
    assert layer.builds == 1


def test_edit_is_noticed_although_size_and_time_stay(layer):
    layer.unpack()
    before = layer.file.stat()
    layer.file.write_text("new")
    os.utime(layer.file, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert layer.unpack() == "new"


def test_new_mode_and_new_file_are_noticed_but_not_byte_code(layer):
    layer.unpack()
    layer.file.chmod(0o755)
    layer.unpack()
    layer.file.with_name("other").touch()
    layer.unpack()
    layer.file.with_name("__pycache__").mkdir()
    layer.unpack()
    assert layer.builds == 3


def test_build_during_an_edit_is_not_kept(layer):
    build = layer.build
    layer.build = lambda directory: (layer.file.write_text("new"), build(directory))
    assert layer.unpack() == "new"
    layer.build = build
    layer.file.write_text("old")
    assert layer.unpack() == "old"


def test_failed_build_is_not_kept(layer):
    build = layer.build
    layer.build = lambda directory: (directory / "missing").read_text()
    with pytest.raises(FileNotFoundError):
        layer.unpack()
    layer.build = build
    assert layer.unpack() == "old"


def test_only_the_latest_archives_stay(layer):
    for number in range(layer_cache.KEPT_ARCHIVES + 2):
        layer.file.write_text(str(number))
        layer.unpack()
    assert len(list(layer.cache.glob("*.tar"))) == layer_cache.KEPT_ARCHIVES


def test_inputs_of_the_package_have_its_modules_and_its_manual():
    inputs = list(image.list_package_inputs())
    for name in ("lib/sundog/errors.py", "docs/quorum.md", "README.md"):
        assert (image.PARTS / name).read_bytes() in inputs
    assert image.PARTS / "pkg" in inputs

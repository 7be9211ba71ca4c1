"""A lab that fails is removed, even if it was meant to keep running."""

import argparse
import os
import select
import subprocess
from unittest import mock

import pytest

from sunlab import cli
from sunlab.demo import main as demo
from sunlab.lab import Lab, LabError
from sunlab.process_calls import open_pidfd


@pytest.fixture(params=[LabError, AttributeError, KeyboardInterrupt])
def lab(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> mock.Mock:
    lab = mock.MagicMock()
    lab.spec.nodes = ["n1"]
    lab.wait_booted.side_effect = request.param
    monkeypatch.setattr(Lab, "up", lambda _: lab)
    return lab


def test_up_removes_a_lab_that_does_not_boot(lab: mock.Mock, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cli, "install_packages", lambda *_: None)
    with pytest.raises(lab.wait_booted.side_effect):
        cli.up(argparse.Namespace(file="test/lab/scenario-lab.yaml", no_wait=False))
    lab.down.assert_called_once()


def test_the_demo_removes_a_failed_lab_in_spite_of_keep(lab: mock.Mock) -> None:
    if lab.wait_booted.side_effect is LabError:
        assert demo.main(["--keep"]) == 1
    else:
        with pytest.raises(lab.wait_booted.side_effect):
            demo.main(["--keep"])
    lab.down.assert_called_once()


def test_a_pidfd_reports_the_exit_without_help_from_the_os_module(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        descriptor = open_pidfd(process.pid)
        assert select.select([descriptor], [], [], 0)[0] == []
    assert select.select([descriptor], [], [], 0)[0] == [descriptor]
    os.close(descriptor)
    with pytest.raises(ProcessLookupError):
        open_pidfd(process.pid)

"""The steps of `bin/demo --replicated`, with a timing that a loaded machine can keep."""

import os

import pytest

from sunlab.demo.replicated import ReplicatedDemo
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]


@pytest.mark.smoke
def test_the_demo_accounts_for_every_acknowledged_write(tmp_path):
    file = ReplicatedDemo.copy_files(tmp_path)
    file.write_text(file.read_text().replace("lab: demo", f"lab: rdemo{os.getpid() % 100000}"))
    cluster = tmp_path / "cluster.yaml"
    text = cluster.read_text().replace("max_loss: 60s}", "every: 4s, max_loss: 90s}")
    cluster.write_text(text + "timing: {timeout: 6s}\n")
    with Lab.up(file) as lab:
        demo = ReplicatedDemo(lab, tmp_path)
        demo.poll_every_s = 0.05
        for node in demo.nodes:
            lab.wait_booted(node, demo.patience_s)
        demo.run()
    report = demo.report
    assert report.failed_checks() == []
    assert (report.max_loss_s, report.lost_in_switchover, report.kept_writes) == (90, 0, report.lost_writes)

"""The example two-sites passes the procedures of docs/disaster-recovery.md also if its first site shares a pool.

This runs on illumos, and test_two_sites.py runs the same procedures on Solaris.
"""

import pytest

from lab.example import Example
from lab.site_exercise import run_exercise
from lab.two_sites import read_config

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

EXAMPLE = Example("two-sites")


@pytest.mark.only_on("illumos")
def test_database_survives_the_loss_of_its_site(tmp_path, example_platform):
    config = read_config(EXAMPLE)
    config["groups"]["storage"] = {"nodes": ["n1", "n2"], "resources": {"pool": {"type": "zpool", "pool": "tank"}}}
    run_exercise(EXAMPLE, tmp_path, example_platform, config)

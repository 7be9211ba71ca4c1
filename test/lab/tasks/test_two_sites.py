"""The example two-sites, with local disks, passes the procedures of docs/disaster-recovery.md.

This runs on Solaris, and test_two_sites_with_shared_pool.py runs the same procedures on illumos.
"""

import pytest

from lab.example import Example
from lab.site_exercise import run_exercise

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

EXAMPLE = Example("two-sites")


@pytest.mark.only_on("solaris11.4")
def test_database_survives_the_loss_of_its_site(tmp_path, example_platform):
    run_exercise(EXAMPLE, tmp_path, example_platform)

"""Old module paths and names work with `import *`, and for a thread that imports while another one does."""

import subprocess
import sys


def run_python(program):
    """Run in another process, since this one has aliases switched off (test/conftest.py)."""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def test_star_import_binds_old_and_present_names():
    run_python("from sundog.link.holder import *\nassert Passive is QuorumDeviceClient and '_import' not in dir()")


def test_module_that_is_registered_while_its_successor_loads_has_the_names_of_the_successor():
    """The `import` statement of a second thread takes this module from `sys.modules`, and keeps it."""
    program = """
import sys
import sundog

seen = []

class Observer:
    def find_spec(self, name, path, target=None):
        if name == "sundog.quorum.device":
            seen.append(sys.modules["sundog.link.holder"])

sys.meta_path.insert(1, Observer())
import sundog.link.holder as module
assert seen[0].Passive is seen[0].QuorumDeviceClient is module.QuorumDeviceClient
"""
    run_python(program)

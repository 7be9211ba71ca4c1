"""Lab hosts that can be reinstalled, which erases all their files and gives them a new hostid."""

import json
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

from lab.site import Site
from sunlab.init import encode_hostid
from sunlab.lab import Lab


class FreshHosts(Site):
    """Hosts that start with Sundog installed, but without the files that the lab file lists."""

    def __init__(self, lab, nodes, group, folder):
        super().__init__(lab, nodes, group)
        self.folder = folder
        self.installations = 0
        for node in nodes:
            lab.wait_booted(node, 120)
            lab.freeze(node)
            subprocess.run(["cp", "-a", lab.path(node, "/"), lab.places.node(node) / "installed"], check=True)
            lab.thaw(node)

    def run(self, node, line, input=""):
        return self.lab.exec(node, ["/bin/sh", "-ec", line], input=input, check=False, timeout=180)

    def sh(self, node, line, check=True, input=""):
        if not check:
            return super().sh(node, line, check)
        done = self.run(node, line, input)
        assert done.returncode == 0, f"{node}: {line}\n{done.stdout}{done.stderr}"
        return done.stdout

    def until(self, what, claim, within_s=120.0):
        return super().until(what, claim, within_s)

    def inside(self, node, path):
        return Path(f"/proc/{self.lab.pid(node)}/root{path}")

    def configure(self, *nodes):
        """Give the nodes the configuration and key that `layout` in test/lab/site.py has written."""
        for node in nodes:
            for name in ("cluster.yaml", "key"):
                self.sh(node, f"umask 077; cat > /etc/sundog/{name}", input=(self.folder / name).read_text())

    def reinstall(self, *nodes):
        for node in nodes:
            self.lab.kill(node)
        for node in nodes:
            self.installations += 1
            shutil.rmtree(self.lab.path(node, "/"))
            subprocess.run(["cp", "-a", self.lab.places.node(node) / "installed", self.lab.path(node, "/")], check=True)
            self.lab.path(node, "/etc/hostid").write_bytes(encode_hostid(0x2A000000 + self.installations))
            self.lab.boot(node)
        for node in nodes:
            self.lab.wait_booted(node, 120)


@contextmanager
def fresh_hosts(lab_file, group):
    plan = json.loads(lab_file.read_text())
    del plan["files"]
    lab_file.write_text(json.dumps(plan))
    with Lab.up(lab_file) as lab:
        yield FreshHosts(lab, tuple(plan["nodes"]), group, lab_file.parent)

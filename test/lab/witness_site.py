"""Two hosts and a witness on a third site, which is a lab client that both hosts reach over a third network."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from lab.site import layout

NODES = ("n1", "n2")
#: A timeout that outlasts a stall of the third site's servers, which are not in the real-time class.
THIRD_SITE_TIMEOUT_S = 6
LIB = str(Path(__file__).parents[2] / "lib")


def third_site(folder: Path, name: str, net: int, quorum: str, timeout_s: int = 3) -> Path:
    """Write the lab file of two hosts that both reach a client `third` at 10.NET.9.9. Return its path."""
    file = layout(folder, name, net, NODES, quorum=quorum, timeout_s=timeout_s)
    plan: dict[str, Any] = json.loads(file.read_text())
    plan["networks"]["third"] = {"subnet": f"10.{net}.9.0/24"}
    for number, node in enumerate(NODES, 1):
        plan["nodes"][node]["addresses"]["third"] = f"10.{net}.9.{number}/24"
    plan["clients"] = {"third": {"addresses": {"third": f"10.{net}.9.9/24"}}}
    file.write_text(json.dumps(plan))
    return file


class WitnessProcess:
    """Runs `sundogd --witness` on the client `host` of a lab, with its files in `folder`."""

    def __init__(self, lab: Any, folder: Path, address: str, host: str = "third") -> None:
        self.lab = lab
        self.host = host
        self.folder = folder
        self.store = folder / "witness"
        self.file = folder / "witness.yaml"
        self.file.write_text(
            f"listen: {address}:3122\ndirectory: {self.store}\nclusters:\n  site: {{key_file: {folder}/key}}\n"
        )
        os.chmod(folder / "key", 0o600)
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        self.process = self.lab.popen(
            self.host,
            [
                "/usr/bin/env",
                f"PYTHONPATH={LIB}",
                sys.executable,
                "-m",
                "sundog.daemon.start",
                "--witness",
                "--config",
                str(self.file),
            ],
            stderr=subprocess.PIPE,
        )
        assert self.process is not None and self.process.stderr is not None
        line = self.process.stderr.readline().decode()
        assert "witness of site" in line, line

    def stop(self) -> int:
        """Send SIGTERM to the witness, and return its exit status."""
        if self.process is None:
            return 0
        process = self.process
        self.process = None
        process.send_signal(signal.SIGTERM)
        try:
            return process.wait(20)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise
        finally:
            if process.stderr is not None:
                process.stderr.close()

    def given(self, key: str) -> None:
        """Configure the witness with `key` instead of the nodes' key."""
        (self.folder / "own-key").touch(0o600)
        (self.folder / "own-key").write_text(key)
        self.file.write_text(self.file.read_text().replace(f"{self.folder}/key", f"{self.folder}/own-key"))

    def wipe(self) -> None:
        shutil.rmtree(self.store)

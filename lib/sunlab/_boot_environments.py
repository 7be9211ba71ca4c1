"""The boot environments of a node, after libbe (be_create.c, be_activate.c, be_utils.c).

An environment is one version of the node's own layer of its root. The running one is `upper` in the node's directory,
and each other one has a directory below `environments`. A clone is a copy, so it lacks all later writes, and other file
systems are shared. Inside the node, that directory is mounted at `INSIDE`.
"""

import json
import shutil
import subprocess
import time
import uuid
from pathlib import Path

INSIDE = Path("/run/sunlab-disk/node")
FIRST_NAME = "initial"
#: An environment with this file hangs during its boot.
NO_BOOT = "/etc/sunlab-no-boot"


class BootEnvironments:
    """`default` boots every time, and `once` only the next time (beadm activate -t)."""

    def __init__(self, directory: Path = INSIDE) -> None:
        self._directory = directory
        self._file = directory / "environments.json"
        state = json.loads(self._file.read_text()) if self._file.exists() else {}
        self.current: str = state.get("current", FIRST_NAME)
        self.default: str = state.get("default", FIRST_NAME)
        self.once: str = state.get("once", "")
        #: Name -> its UUID and its creation time.
        self.known: dict[str, tuple[str, int]] = state.get("known", {FIRST_NAME: (str(uuid.UUID(int=1)), 0)})

    def save(self) -> None:
        state = {"current": self.current, "default": self.default, "once": self.once, "known": self.known}
        new = self._file.with_suffix(".new")
        new.write_text(json.dumps(state))
        new.replace(self._file)

    def layer(self, name: str) -> Path:
        return self._directory / "upper" if name == self.current else self._directory / "environments" / name

    def choose_name(self) -> str:
        """Return the current name with the next free number, as be_get_auto_name does."""
        base, _, number = self.current.rpartition("-")
        base = base if base and number.isdigit() else self.current
        numbers = [name.removeprefix(f"{base}-") for name in self.known if name.startswith(f"{base}-")]
        return f"{base}-{1 + max(map(int, filter(str.isdigit, numbers)), default=0)}"

    def clone(self, name: str) -> Path:
        """Create an environment from the running one, and return its layer."""
        layer = self.layer(name)
        shutil.rmtree(layer, ignore_errors=True)  # a power cut may have interrupted an earlier copy
        layer.parent.mkdir(exist_ok=True)
        # cp keeps the overlay's whiteouts and attributes. It complains of files that vanish meanwhile.
        subprocess.run(["/bin/cp", "-a", self.layer(self.current), layer], check=False, stderr=subprocess.DEVNULL)
        self.known[name] = (str(uuid.uuid4()), int(time.time()))
        self.save()
        return layer

    def activate(self, name: str, is_temporary: bool = False) -> None:
        """Choose the environment of the next boot. A temporary choice also stands for one in the boot loader's menu.

        A permanent choice does not withdraw a temporary one.
        """
        self.once = name if is_temporary else self.once
        self.default = self.default if is_temporary else name
        self.save()

    def destroy(self, name: str) -> None:
        shutil.rmtree(self.layer(name))
        del self.known[name]
        self.default = self.default if self.default in self.known else self.current
        self.once = self.once if self.once in self.known else ""
        self.save()

    def load(self) -> None:
        """Make the chosen environment the node's root. The node must be off."""
        chosen = self.once or self.default
        if chosen != self.current:
            layer = self.layer(chosen)
            self.layer(self.current).rename(layer.with_name(self.current))
            layer.rename(self._directory / "upper")
            shutil.rmtree(self._directory / "work")
            (self._directory / "work").mkdir()
        if self._file.exists():
            self.current = chosen
            self.once = ""
            self.save()

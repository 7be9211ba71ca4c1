"""Gives lab tests the files of an example in examples/, and the commands of its page in docs/examples/."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.site import Site
from sunlab.platform import SOLARIS

TOP = Path(__file__).parents[2]
WITHIN_S = 240.0
#: A command after the prompt of one or more hosts, as in `n1# ` or `n1,n2# `. Other lines of a code block are output.
PROMPTED_COMMAND = re.compile(r"^([a-z][\w,]*)# (.*)$", re.MULTILINE)
#: Lab hosts run no sshd, so the test copies the file itself.
SECURE_COPY = re.compile(r"scp -p (?P<source>\S+) (?P<host>\w+):(?P<target>\S+)")
PASSWORD = "open-sesame"


class Example:
    """An example. Labs are isolated from each other, so a test gives its hosts the example's own addresses."""

    def __init__(self, name: str, page: Path | None = None) -> None:
        self.name = name
        self.folder = TOP / "examples" / name
        self.page = page or TOP / "docs/examples" / f"{name}.md"

    def copy_to(self, site: Site, node: str) -> None:
        """Copy the example's folder to /root on a node, where its page expects it."""
        shutil.copytree(self.folder, path_in_host(site, node, f"/root/{self.name}"))

    def steps(self, heading: str) -> Iterator[tuple[str, str]]:
        """Yield the host and the text of each command with a prompt, from the heading to the next heading."""
        text = self.page.read_text(encoding="utf-8")
        section = re.search(rf"(?ms)^##+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", text)
        assert section, f"{self.page} has no heading {heading!r}"
        found = PROMPTED_COMMAND.findall(section[1])
        assert found, f"{self.page} has no command under {heading!r}"
        for hosts, command in found:
            for host in hosts.split(","):
                yield host, command

    def follow(self, site: Site, heading: str) -> str:
        """Run the commands under a heading of the page, each of which must succeed. Return their output.

        A command that asks for a password gets `PASSWORD`.
        """
        output = ""
        for host, command in self.steps(heading):
            if copy := SECURE_COPY.fullmatch(command):
                shutil.copy2(path_in_host(site, host, copy["source"]), path_in_host(site, copy["host"], copy["target"]))
                continue
            done = site.lab.exec(
                host, ["/bin/sh", "-ec", command], input=f"{PASSWORD}\n", check=False, timeout=WITHIN_S
            )
            failure = f"{host}# {command}\n{done.stdout}{done.stderr}\n"
            assert done.returncode == 0, failure + "\n".join(map(site.told, site.nodes))
            output += done.stdout
        return output

    def adapt_to(self, site: Site, platform: str) -> None:
        """Follow the page's extra steps for Solaris, if that is the platform."""
        if platform == SOLARIS.name:
            self.follow(site, "On Solaris 11.4")


def on_platform(platform: str, plan: dict[str, Any]) -> dict[str, Any]:
    """Return the lab file with this platform on every node."""
    return {**plan, "nodes": {name: {**node, "platform": platform} for name, node in plan["nodes"].items()}}


def path_in_host(site: Site, host: str, path: str) -> Path:
    return Path(f"/proc/{site.lab.pid(host)}/root{path}")

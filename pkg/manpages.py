"""Converts pages of docs/reference to manual pages in man(7) format.

The converter supports only the Markdown that those pages use: headings, paragraphs, lists, fenced examples, tables,
code and links. It uses only the standard library, because it runs on the build host.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

REFERENCE = Path(__file__).resolve().parents[1] / "docs/reference"
_INTRODUCTION = """\
# Description

Sundog keeps services running when a host fails. A group is a set of resources, such as a pool, a zone and an address,
that runs on one node at a time. Sundog checks each group, restarts what fails, and moves the group to a standby node if
that does not help or if its node is lost.

The command `sundog` operates the whole cluster from any node. To create a cluster, run `sundog init` on the first host.
The groups are defined in /etc/sundog/cluster.yaml; see sundog-cluster.yaml(5).

On Solaris and illumos, the console and some drivers and commands are optional parts of the package, which
`pkg change-facet` turns on and off. `sundog check` lists those that a host lacks, and the command that adds one.

# Daily commands

| command | purpose |
| --- | --- |
| `sundog status` | Show the problems, the nodes and where each group runs. |
| `sundog explain GROUP` | Show why a group is in its state, and what to do. |
| `sundog incident list` | List the outages. |
| `sundog log` | Show the cluster's events. |
| `sundog preflight` | Check that the standbys could take over. |
| `sundog zone add ZONE` | Protect a running zone. |
| `sundog zone list` | Show the state of each zone. |
| `sundog group move GROUP --node NODE` | Switch a group over to another node. |
| `sundog group clear GROUP` | Clear a group's failure after you have repaired its cause. |
| `sundog node drain NODE` | Move all groups off a node before you work on it. |
| `sundog node resume NODE` | Let the node run groups again. |
| `sundog apply FILE` | Check a changed configuration, and activate it on all nodes. |
"""


class Page(NamedTuple):
    name: str
    section: int
    summary: str
    synopsis: str
    sources: tuple[str, ...]
    introduction: str = ""

    @property
    def path(self) -> str:
        return f"man/man{self.section}/{self.name}.{self.section}"


PAGES = (
    Page(
        "sundog",
        8,
        "operate a Sundog cluster",
        "sundog [--control PATH] COMMAND [OPTIONS]",
        ("commands", "rights"),
        _INTRODUCTION,
    ),
    Page("sundogd", 8, "the coordinator of a Sundog node", "svcadm enable -r sundog", ("daemons", "files", "events")),
    Page(
        "sundog-cluster.yaml",
        5,
        "the configuration of a Sundog cluster",
        "/etc/sundog/cluster.yaml",
        (
            "configuration",
            "placement",
            "resources",
            *sorted(f"resources/{path.stem}" for path in REFERENCE.glob("resources/*.md")),
            "scripts",
            "monitors",
            "service-monitors",
            "host-monitors",
            "fencing",
            "alerts",
            "cluster-links",
        ),
    ),
)
#: The nroff of Solaris cannot read UTF-8.
_ASCII = str.maketrans({"…": "...", "–": "-", "—": "-", "→": "->", "µ": "u", "×": "x", "≤": "<=", "≥": ">="})


def roff(page: Page, version: str, date: str) -> str:
    """Return the roff source of a manual page."""
    lines = [
        f'.TH {page.name.upper()} {page.section} {date} "Sundog {version}"',
        ".SH NAME",
        f"{page.name} \\- {page.summary}",
        ".SH SYNOPSIS",
        convert_inline(f"`{page.synopsis}`"),
    ]
    lines += convert_markdown(page.introduction)
    for source in page.sources:
        markdown = (REFERENCE / f"{source}.md").read_text(encoding="utf-8")
        if source.startswith("resources/"):
            markdown = markdown.replace("# ", "# Resource type ", 1)
        lines += convert_markdown(markdown)
    lines += [".SH SEE ALSO", ", ".join(f"\\fB{other.name}\\fR({other.section})" for other in PAGES if other != page)]
    text = "\n".join(lines) + "\n"
    # Headings and list items begin paragraphs of their own.
    text = re.sub(r"(?m)^(\.PP\n)+(?=\.(PP|S[HS]|[IT]P))", "", text)
    return re.sub(r"(?m)^(\.S[HS] .*\n)\.PP\n", r"\1", text)


def convert_markdown(markdown: str) -> Iterator[str]:
    verbatim = False
    columns: list[str] = []
    for line in markdown.splitlines():
        heading = re.match(r"(#+) (.*)", line)
        item = re.match(r" *([*-]|\d+\.) (.*)", line)
        if line.lstrip().startswith("```"):
            verbatim = not verbatim
            yield ".nf" if verbatim else ".fi"
        elif verbatim:
            yield escape(line)
        elif line.startswith("|"):
            cells = [cell.strip().replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            if columns and set(line) - set("|-: "):
                yield from convert_row(columns, cells)
            columns = columns or cells
        elif heading:
            yield (
                f".SH {convert_inline(heading[2].upper())}"
                if heading[1] == "#"
                else f".SS {convert_inline(heading[2])}"
            )
        elif item:
            yield from (".IP " + (item[1] if item[1].endswith(".") else "\\(bu") + " 4", convert_inline(item[2]))
        elif not line.strip():
            columns = []
            yield ".PP"
        elif not line.startswith(("<!--", "![")):
            yield convert_inline(line.strip())


def convert_row(columns: list[str], cells: list[str]) -> Iterator[str]:
    """Yield a table row as a tagged paragraph, because the tables are too wide for a terminal."""
    yield from (".TP", convert_inline(cells[0])) if cells[0] else (".IP",)
    entries = [
        cell if len(columns) == 2 else f"{column}: {cell}"
        for column, cell in zip(columns[1:], cells[1:])
        if cell not in ("", "–")
    ]
    yield "\n.br\n".join(map(convert_inline, entries)) or "\\&"


def convert_inline(text: str) -> str:
    text = escape(re.sub(r"\[([^\]]+)\]\([^)]+\)", r"\1", text))
    return re.sub(
        r"`([^`]+)`|\*\*(.+?)\*\*|(?<!\w)\*(\w[^*`]*)\*",
        lambda match: f"\\fB{match[match.lastindex or 0].replace('`', '')}\\fR",
        text,
    )


def escape(text: str) -> str:
    text = text.translate(_ASCII).replace("\\", "\\e").replace("-", "\\-")
    text = re.sub(r"[^\x00-\x7f]", lambda match: f"\\[u{ord(match[0]):04X}]", text)
    return f"\\&{text}" if text.startswith((".", "'")) else text

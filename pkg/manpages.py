"""The manual pages, in man(7), from the pages of docs/reference. Standard library only: it runs on the build host.

It knows the Markdown that those pages use: headings, paragraphs, lists, fenced examples, tables, code and links.
"""

import re
from pathlib import Path
from typing import Iterator, NamedTuple

REFERENCE = Path(__file__).resolve().parents[1] / "docs/reference"


class Page(NamedTuple):
    name: str
    section: int
    summary: str
    synopsis: str
    sources: tuple[str, ...]

    @property
    def path(self) -> str:
        return f"man/man{self.section}/{self.name}.{self.section}"


PAGES = (
    Page("sundog", 8, "operate a Sundog cluster", "sundog [--control PATH] COMMAND [OPTIONS]", ("commands", "rights")),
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
            "monitors",
            "service-monitors",
            "host-monitors",
            "fencing",
            "alerts",
            "cluster-links",
        ),
    ),
)
#: The nroff of Solaris reads no UTF-8.
_ASCII = str.maketrans({"…": "...", "–": "-", "—": "-", "→": "->", "µ": "u", "×": "x", "≤": "<=", "≥": ">="})


def roff(page: Page, version: str, date: str) -> str:
    lines = [
        f'.TH {page.name.upper()} {page.section} {date} "Sundog {version}"',
        ".SH NAME",
        f"{page.name} \\- {page.summary}",
        ".SH SYNOPSIS",
        inline(f"`{page.synopsis}`"),
    ]
    for source in page.sources:
        lines += converted((REFERENCE / f"{source}.md").read_text(encoding="utf-8"))
    lines += [".SH SEE ALSO", ", ".join(f"\\fB{one.name}\\fR({one.section})" for one in PAGES if one != page)]
    text = "\n".join(lines) + "\n"
    # Headings and list items begin paragraphs of their own.
    text = re.sub(r"(?m)^(\.PP\n)+(?=\.(PP|S[HS]|[IT]P))", "", text)
    return re.sub(r"(?m)^(\.S[HS] .*\n)\.PP\n", r"\1", text)


def converted(markdown: str) -> Iterator[str]:
    verbatim = False
    columns: list[str] = []
    for line in markdown.splitlines():
        heading = re.match(r"(#+) (.*)", line)
        item = re.match(r" *([*-]|\d+\.) (.*)", line)
        if line.lstrip().startswith("```"):
            verbatim = not verbatim
            yield ".nf" if verbatim else ".fi"
        elif verbatim:
            yield escaped(line)
        elif line.startswith("|"):
            cells = [cell.strip().replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            if columns and set(line) - set("|-: "):
                yield from row(columns, cells)
            columns = columns or cells
        elif heading:
            yield f".SH {inline(heading[2].upper())}" if heading[1] == "#" else f".SS {inline(heading[2])}"
        elif item:
            yield from (".IP " + (item[1] if item[1].endswith(".") else "\\(bu") + " 4", inline(item[2]))
        elif not line.strip():
            columns = []
            yield ".PP"
        elif not line.startswith(("<!--", "![")):
            yield inline(line.strip())


def row(columns: list[str], cells: list[str]) -> Iterator[str]:
    """A row as a tagged paragraph: the tables are too wide for a terminal."""
    yield from (".TP", inline(cells[0])) if cells[0] else (".IP",)
    said = [
        cell if len(columns) == 2 else f"{column}: {cell}"
        for column, cell in zip(columns[1:], cells[1:])
        if cell not in ("", "–")
    ]
    yield "\n.br\n".join(map(inline, said)) or "\\&"


def inline(text: str) -> str:
    text = escaped(re.sub(r"\[([^\]]+)\]\([^)]+\)", r"\1", text))
    return re.sub(
        r"`([^`]+)`|\*\*(.+?)\*\*|(?<!\w)\*(\w[^*`]*)\*",
        lambda found: f"\\fB{found[found.lastindex or 0].replace('`', '')}\\fR",
        text,
    )


def escaped(text: str) -> str:
    text = text.translate(_ASCII).replace("\\", "\\e").replace("-", "\\-")
    text = re.sub(r"[^\x00-\x7f]", lambda found: f"\\[u{ord(found[0]):04X}]", text)
    return f"\\&{text}" if text.startswith((".", "'")) else text

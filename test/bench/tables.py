"""Turns the figures of a part into a Markdown table, and puts that between the part's markers in the manual."""

import re
import statistics
from collections.abc import Sequence
from random import Random
from typing import NamedTuple

from bench.plan import Figures

MARKED_RATIO = 1.15
RESAMPLES = 4000
BEGINNING = "<!-- written by test/bench/run {} -->"
END = "<!-- end of the figures -->"


def estimate_interval(ours: Sequence[float], theirs: Sequence[float]) -> tuple[float, float]:
    """Return the 95 % confidence interval of the ratio of the means, by the percentile bootstrap."""
    draw = Random(0)

    def resample(values: Sequence[float]) -> float:
        return statistics.fmean(draw.choices(values, k=len(values)))

    bounds = statistics.quantiles([resample(ours) / resample(theirs) for _ in range(RESAMPLES)], n=40)
    return bounds[0], bounds[-1]


def format_number(value: float) -> str:
    if isinstance(value, int) or abs(value) >= 100:
        return f"{value:.0f}"
    return f"{value:.2f}"


class Table(NamedTuple):
    """A row for each figure, and a column for each contestant. The ratio of this tree follows each other contestant."""

    figures: Figures
    last_release: str = ""
    has_intervals: bool = False

    @property
    def ours(self) -> dict[str, list[float]]:
        return next(iter(self.figures.values()))

    def average(self, values: Sequence[float]) -> float:
        """Intervals are for means, because the median jumps if the values fall into two clusters."""
        return statistics.fmean(values) if self.has_intervals else statistics.median(values)

    def find_ratio(self, figure: str, contestant: str) -> float | None:
        theirs = self.figures.get(contestant, {}).get(figure)
        if not theirs or self.average(theirs) <= 0:
            return None
        return round(self.average(self.ours[figure]) / self.average(theirs), 2)

    def is_marked(self, figure: str, contestant: str) -> bool:
        return contestant == self.last_release and (self.find_ratio(figure, contestant) or 0) > MARKED_RATIO

    def list_marked(self) -> list[str]:
        marked = [figure for figure in self.ours if self.is_marked(figure, self.last_release)]
        return [f"{figure}: {self.find_ratio(figure, self.last_release):.2f}" for figure in marked]

    def format_values(self, values: Sequence[float]) -> str:
        if not values:
            return ""
        least, most = format_number(min(values)), format_number(max(values))
        return least if least == most else f"{format_number(self.average(values))} ({least} to {most})"

    def format_ratio(self, figure: str, contestant: str) -> str:
        ratio = self.find_ratio(figure, contestant)
        if ratio is None:
            return ""
        text = f"**{ratio:.2f} (!)**" if self.is_marked(figure, contestant) else f"{ratio:.2f}"
        if self.has_intervals:
            text += " [{:.2f} to {:.2f}]".format(
                *estimate_interval(self.ours[figure], self.figures[contestant][figure])
            )
        return text

    def format(self) -> str:
        this_tree, *others = self.figures
        heading = ["figure", this_tree]
        for contestant in others:
            heading += [contestant, "ratio"]
        rows = [heading, ["---"] * len(heading)]
        for figure, values in self.ours.items():
            row = [figure, self.format_values(values)]
            for contestant in others:
                row.append(self.format_values(self.figures[contestant].get(figure, [])))
                row.append(self.format_ratio(figure, contestant))
            rows.append(row)
        turns = {name: max(map(len, figures.values())) for name, figures in self.figures.items()}
        if max(turns.values()) > 1:
            rows.append(["Turns", str(turns[this_tree]), *(cell for name in others for cell in (str(turns[name]), ""))])
        return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def find_block(page: str, part: str) -> re.Match[str]:
    """Return the match of the text between the part's markers. Raises ValueError."""
    found = re.search(f"(?s)(?<={re.escape(BEGINNING.format(part))}).*?(?=<!--)", page)
    if not found or not page.startswith(END, found.end()):
        raise ValueError(f"the page lacks the markers {BEGINNING.format(part)} and {END}")
    return found


def replace_block(page: str, part: str, text: str) -> str:
    block = find_block(page, part)
    return f"{page[: block.start()]}\n\n{text}\n\n{page[block.end() :]}"

"""Reads pacemaker.yaml, which names the cluster and configures its alerts."""

import os
from pathlib import Path

from sundog.config.fields import BadValue, Field, Name, Word
from sundog.config.load import read_text_file
from sundog.config.model import Cluster
from sundog.config.schema import PluginSections
from sundog.config.schema_shapes import TOP, Key, ListOf, Named, ProblemCollector, Scalar, Section, Typed
from sundog.config.sections import alerts
from sundog.config.validation_errors import ERROR, ConfigError, Problem, SourcePosition
from sundog.config.yaml_parser import compose
from sundog.kinds import ALERTS


class ProblemCondition(Word):
    """A value of `when`. The other values select incidents, of which the agent keeps no history."""

    kind = alerts.AlertCondition.kind
    allowed = ("down", "moved", "degraded", "unknown")


#: Pacemaker's IDs need not be valid names, and its groups change without this file.
_ALERT_KEYS = {
    **alerts.KEYS,
    "when": Key(ListOf(Scalar(ProblemCondition), least=1)),
    "groups": Key(ListOf(Scalar(Field), least=1)),
}
_SHAPE = Section(
    {
        "cluster": Key(Scalar(Name), required=True),
        "alerts": Key(Named(Typed(PluginSections(ALERTS, lambda _: _ALERT_KEYS)))),
    }
)


def load_settings(path: str) -> Cluster:
    """Return the settings as a cluster without nodes or groups, which is what alertd takes. Raises ConfigError."""
    try:
        text = read_text_file(Path(path))
    except BadValue as error:
        raise ConfigError((Problem(ERROR, path, SourcePosition(1, 1), error.what, error.remedy),)) from None
    report = ProblemCollector(path, dict)
    top = _SHAPE.read(compose(text, path), report, TOP)
    if top is not None:
        alerts.check(top, report, checks_groups=False)
    if top is None or report.failed:
        raise ConfigError(tuple(report.problems))
    return Cluster(str(top.value("cluster")), "", {}, {}, {}, alerts=alerts.build(top.record("alerts")))


class SettingsReader:
    """Returns the last valid settings, and reads the file again when it changes. Raises ConfigError at the start.

    `error` is the problem with the present file, or "".
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self.error = ""
        self._signature = self._read_signature()
        self._settings = load_settings(path)

    def _read_signature(self) -> tuple[int, int, int] | None:
        try:
            file = os.stat(self.path)
        except OSError:
            return None
        return file.st_mtime_ns, file.st_ino, file.st_size

    def __call__(self) -> Cluster:
        signature = self._read_signature()
        if signature != self._signature:
            self._signature = signature
            try:
                self._settings = load_settings(self.path)
                self.error = ""
            except ConfigError as error:
                self.error = str(error.problems[0])
        return self._settings

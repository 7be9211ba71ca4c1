"""The key `drill` of a group: the schedule and the limits of its drills."""

from sundog.config.fields import Duration, Size
from sundog.config.model import DrillSettings
from sundog.config.schema_shapes import Key, ParsedSection, ProblemCollector, Scalar, Section
from sundog.config.sections.placement import DailyWindow
from sundog.messages import msg


class DrillInterval(Duration):
    kind = msg("an interval between drills")
    example = msg("1d or 7d; from 1m to 365d")
    least_s = 60
    most_s = 365 * 86400


class DrillTimeout(Duration):
    kind = msg("a time limit for a drill")
    example = msg("15m or 2h; from 1s to 1d")
    least_s = 1
    most_s = 86400


class DrillSpace(Size):
    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or (msg("it is less than 1M") if cls(text).bytes < 1 << 20 else "")


SECTION = Section(
    {
        "every": Key(Scalar(DrillInterval)),
        "window": Key(Scalar(DailyWindow)),
        "timeout": Key(Scalar(DrillTimeout)),
        "space": Key(Scalar(DrillSpace)),
    }
)


def check(top: ParsedSection, report: ProblemCollector) -> None:
    for name, spec in top.record("groups").records():
        if "drill" not in spec:
            continue
        keys = spec.record("drill")
        if "window" in keys and "every" not in keys.names:
            report.say(
                keys["window"].key,
                msg("the drills of group {group} have no schedule", group=name),
                msg("add 'every: 1d'"),
            )


def build(spec: ParsedSection) -> DrillSettings | None:
    if "drill" not in spec.names:
        return None
    keys = spec.record("drill")
    return DrillSettings(
        keys.value("every").seconds if "every" in keys else DrillSettings.every_s,
        str(keys.value("window", DrillSettings.window)),
        keys.value("timeout").seconds if "timeout" in keys else DrillSettings.timeout_s,
        keys.value("space").bytes if "space" in keys else DrillSettings.space,
    )

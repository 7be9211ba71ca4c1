"""Warns of a zone that can create volumes which an iSCSI target would serve."""

from collections.abc import Mapping

from sundog.config._resource_values import resource_values, zone_files
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING
from sundog.messages import msg


def check(top: ParsedSection, files: Mapping[str, str], report: ProblemCollector) -> None:
    """`files` has the contents of the zones' files."""
    targets = [
        keys["volumes_below"]
        for _, group in top.record("groups").records()
        for _, keys in group.record("resources").records()
        if keys.value("volumes_below")
    ]
    described = zone_files(list(resource_values(top)), dict(files)) if targets else {}
    used = [(zone, name) for zone, (file, text) in described.items() for name in file.datasets(text)]
    for target in targets:
        for zone, name in used:
            if f"{name}/".startswith(f"{target.value}/") or target.value.startswith(f"{name}/"):
                report.say(
                    target.mark,
                    msg(
                        "volumes_below overlaps {dataset} of zone {zone}: if that is delegated, the zone can add disks "
                        "to the target, and displace others",
                        dataset=name,
                        zone=zone,
                    ),
                    msg("name a dataset that no zone uses, or list the volumes"),
                    WARNING,
                )

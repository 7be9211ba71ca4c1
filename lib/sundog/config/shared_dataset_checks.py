"""Validates the nfs-share resources that name a dataset, and so cover the shares of its property `sharenfs`."""

from collections.abc import Callable

from sundog.config.nested_share_warnings import find_shared_dataset
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING
from sundog.messages import msg


def check_shared_datasets(
    group: str,
    resources: ParsedSection,
    all_dependencies: Callable[[str, ParsedSection], set[str]],
    report: ProblemCollector,
) -> None:
    """Check each nfs-share that names a dataset: it has no options, and starts after the resources below it."""
    for name, params in resources.records():
        top = find_shared_dataset(params)
        if not top:
            continue
        if "options" in params:
            report.say(
                params["options"].mark,
                msg(
                    "{group}.{resource} names a dataset, whose shares get their options from ZFS",
                    group=group,
                    resource=name,
                ),
                msg("remove options, and run 'zfs set sharenfs=OPTIONS {dataset}'", dataset=top),
            )
        needs = all_dependencies(name, resources)
        for other, keys in resources.records():
            dataset = keys.value("dataset", "")
            if getattr(dataset, "exclusive", "") and dataset.startswith(f"{top}/") and other not in needs:
                report.say(
                    params["dataset"].mark,
                    msg(
                        "{group}.{resource} may start before {dataset} is mounted, so clients that connect early "
                        "would get errors",
                        group=group,
                        resource=name,
                        dataset=dataset,
                    ),
                    msg("add {resource} to its needs", resource=other),
                    WARNING,
                )

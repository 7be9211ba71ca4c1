"""Creates, changes and deletes this host's SMF instances so that they match a configuration. All calls block.

All groups go to svccfg in one batch. svccfg stops at its first error and keeps the earlier changes, so after an error
each group is retried in its own batch. A group that SMF rejects therefore does not affect the others.
"""

import contextlib
import hashlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from sundog import fmris
from sundog.config.model import Cluster, Group
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.messages import join, msg
from sundog.platforms import SOLARIS
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.resource._callers import smf_instances
from sundog.solaris import smf, smf_operator_rights, svccfg
from sundog.system.run import CommandFailed, Run

INSTANCE_PATTERNS = (f"{fmris.RESOURCE_PREFIX}*", f"{smf_instances.GROUP_PREFIX}*")


class SmfSync:
    """Writes instances to SMF, and remembers what this coordinator has written. The first `apply` writes everything."""

    def __init__(self, separator: str = fmris.COMMA) -> None:
        self._separator = separator
        self._written_groups: dict[str, Group] = {}  # the groups whose instances are known to be written
        self._written_services: set[str] = set()  # types whose service has this release's methods
        self._factors: Mapping[str, float] = {}

    def apply(self, run: Run, cluster: Cluster) -> None:
        """Make the SMF instances match the configuration. Raises UnitSetupFailed."""
        groups = [group for group in cluster.groups.values() if self._written_groups.get(group.name) is not group]
        self._written_groups = {name: group for name, group in self._written_groups.items() if name in cluster.groups}
        try:
            causes = self._write_all(run, cluster, groups)
        except SundogError as error:
            if not groups:
                raise
            causes = {group.name: _describe_error(error) for group in groups}
        if self._factors:
            self.set_timeout_multipliers(
                run, cluster, self._factors
            )  # the batch wrote the timeouts without their multipliers
        if causes:
            raise UnitSetupFailed.for_groups(SOLARIS.units_noun, causes)

    def set_timeout_multipliers(self, run: Run, cluster: Cluster, factors: Mapping[str, float]) -> None:
        """Apply each group's timeout multiplier to its SMF method timeouts. Raises CommandFailed."""
        self._factors = factors
        states = smf.read_states(run, *INSTANCE_PATTERNS)
        present = {
            name: group
            for name, group in cluster.groups.items()
            if all(fmri in states for fmri in smf_instances.group_fmris(group, self._separator))
        }
        smf.run_svccfg(run, smf_instances.timeouts_batch(replace(cluster, groups=present), factors, self._separator))

    def _write_all(self, run: Run, cluster: Cluster, groups: Sequence[Group]) -> dict[str, str]:
        """Write the groups, and return the reason for each one that failed.

        Raises SundogError if SMF does not respond.
        """
        states = smf.read_states(run, *INSTANCE_PATTERNS)
        try:
            self._write(
                run, groups, states, set().union(*_obsolete_instances(cluster, states, self._separator).values())
            )
            return {}
        except SundogError as error:
            if _is_timeout(error):
                raise
        states = smf.read_states(run, *INSTANCE_PATTERNS)
        obsolete = _obsolete_instances(cluster, states, self._separator)
        causes = {}
        for name in dict.fromkeys([*(group.name for group in groups), *obsolete]):
            try:
                self._write(run, [group for group in groups if group.name == name], states, obsolete.get(name, set()))
            except SundogError as error:
                if _is_timeout(error):
                    raise
                causes[name] = _describe_error(error)
        return causes

    def _write(
        self, run: Run, groups: Sequence[Group], states: Mapping[str, smf.InstanceState], obsolete: set[str]
    ) -> None:
        previous = {
            group.name: self._written_groups.pop(group.name) for group in groups if group.name in self._written_groups
        }
        known = {
            fmri
            for group in previous.values()
            for fmri in smf_instances.group_fmris(group, self._separator)
            if fmri in states
        }
        others = [
            fmri for group in groups for fmri in smf_instances.group_fmris(group, self._separator) if fmri not in known
        ]
        types = {
            type_name for group in groups for type_name in smf_instances.group_types(group)
        } - self._written_services
        svccfg.run_batch(run, "".join(_service_batch(type_name) for type_name in sorted(types)))
        self._written_services |= types
        # Solaris may create `general` with the instance, and an interrupted batch can leave an instance incomplete.
        property_groups = svccfg.add_instances(run, others, existing=states.keys())
        unfinished = {fmri for fmri in others if fmri not in states or states[fmri].state in smf.UNFINISHED}
        present = smf_instances.RepositoryState(known | set(others), property_groups, unfinished)
        svccfg.run_batch(
            run,
            "".join(_group_batch(group, present, previous, self._separator) for group in groups)
            + smf_instances.deletion_batch(obsolete),
        )
        self._written_groups.update({group.name: group for group in groups})


def fingerprint(cluster: Cluster, separator: str = fmris.COMMA) -> str:
    """Return a digest of everything that this release writes to SMF for the configuration."""
    digest = hashlib.sha256(" ".join(smf_operator_rights.PROPERTIES).encode())
    for group in cluster.groups.values():
        with contextlib.suppress(SundogError):  # `apply` reports it
            digest.update(_group_batch(group, smf_instances.RepositoryState(), {}, separator).encode())
    for type_name in sorted(
        {type_name for group in cluster.groups.values() for type_name in smf_instances.group_types(group)}
    ):
        digest.update(_service_batch(type_name).encode())
    return digest.hexdigest()


def _service_batch(type_name: str) -> str:
    return smf_instances.service_batch(type_name) + smf_instances.NO_THROTTLE


def _group_batch(
    group: Group, present: smf_instances.RepositoryState, previous: Mapping[str, Group], separator: str
) -> str:
    try:
        return smf_instances.group_batch(group, present, previous.get(group.name), separator)
    except SundogError:
        raise
    except Exception as error:
        raise defect(join(msg(" or "), sorted({resource.type for resource in group.resources})), error) from error


def _obsolete_instances(cluster: Cluster, existing: Iterable[str], separator: str) -> dict[str, set[str]]:
    """Return the instances that are no longer in the configuration, by the group that they belonged to."""
    wanted = {fmri for group in cluster.groups.values() for fmri in smf_instances.group_fmris(group, separator)}
    by_group: dict[str, set[str]] = {}
    for fmri in set(existing) - wanted:
        by_group.setdefault(fmris.split_fmri(fmri)[1] or fmri.rpartition(":")[2], set()).add(fmri)
    return dict(sorted(by_group.items()))


def _is_timeout(error: SundogError) -> bool:
    """Return whether SMF hangs, in which case a batch for each group would only time out again."""
    return isinstance(error, CommandFailed) and error.done.timed_out


def _describe_error(error: SundogError) -> str:
    return msg("{what}: {output}", what=error.what, output=error.said) if error.said else error.what

"""The schema of cluster.yaml, built from the shapes in config/schema_shapes.py."""

from collections.abc import Mapping

from sundog.config._timeout_limit import MAX_CLUSTER_TIMEOUT_S
from sundog.config.fields import AbsPath, Address, Boolean, Duration, Name, Network, Word
from sundog.config.plugin_sections import PluginSections as PluginSections
from sundog.config.plugin_sections import params_section as params_section
from sundog.config.plugin_sections import with_resource_formats
from sundog.config.schema_shapes import (
    Integer,
    Key,
    ListOf,
    Named,
    Scalar,
    ScalarOrList,
    Section,
    Shape,
    Switch,
    Typed,
)
from sundog.config.sections import (
    alerts,
    cluster_links,
    clusterpro_names,
    drills,
    fencing,
    heartbeat_links,
    host_protection,
    monitors,
    ping_tie_breaker,
    placement,
    recovery,
    scripts,
    single_mode,
    sites,
)
from sundog.config.sections.quorum_devices import QUORUM_DEVICE, ZOOKEEPER, LedgerBackend
from sundog.kinds import ALERTS, FENCES, MONITORS, ByType, usable
from sundog.messages import join, msg


class Timeout(Duration):
    """The value of `timing.timeout` (docs/developer/timing.md)."""

    kind = msg("a timeout")
    example = msg("500ms, 1s or 2s; from 500ms to 60s")
    least_s = 0.5
    most_s = MAX_CLUSTER_TIMEOUT_S


class OnUnprovenStop(Word):
    allowed = ("wait", "reset")


class NoTieBreaker(Word):
    allowed = ("warn", "accept")


class OnStopFailed(Word):
    allowed = ("fence", "block")


NODE = Section(
    {
        "addresses": Key(ListOf(Scalar(Address), least=1), required=True),
        "votes": Key(Integer(0, 1)),
        "site": Key(Scalar(sites.SiteName)),
        "capacity": Key(
            placement.AMOUNTS,
            False,
            msg("the total that groups may use on the node: memory, cpu, custom units"),
            msg("no limit"),
        ),
    }
)
QUORUM = Section({"holders": Key(Named(QUORUM_DEVICE)), **ping_tie_breaker.KEYS})
RECOVERY = Section(
    {
        "window": Key(Scalar(Duration)),
        "on_stop_failed": Key(Scalar(OnStopFailed)),
        "fencing": Key(Scalar(fencing.Fencing)),
        **recovery.STEPS,
    }
)
#: The keys that every resource has, whatever its type.
COMMON_RESOURCE_KEYS = ("type", "needs", "watch", "recovery", "critical", "only_processes", "on_unproven_stop")
#: The maximum number of sections that a message suggests for a misplaced key.
MAX_SUGGESTED_SECTIONS = 3
TIMING = Section({"timeout": Key(Scalar(Timeout))})


def cluster_shape(types: Mapping[str, type]) -> Section:
    """Return the shape of the whole file, with `types` as its resource types."""
    resource = Typed(ByType(types, lambda name: with_resource_formats(resource_section(types[name]), name)))
    monitor = Typed(PluginSections(MONITORS, lambda _: monitors.KEYS))
    group = Section(
        {
            **placement.KEYS,
            "recovery": Key(recovery.RECOVERY),
            "resources": Key(Named(resource, least=1), required=True),
            "monitors": Key(Named(monitor)),
            "drill": Key(drills.SECTION),
        }
    )
    return Section(
        {
            "cluster": Key(Scalar(Name), required=True),
            "key_file": Key(Scalar(AbsPath)),
            "timing": Key(TIMING),
            "nodes": Key(Named(NODE, least=1), required=True),
            "links": Key(Named(heartbeat_links.LINK, least=1), required=True),
            "networks": Key(Named(ScalarOrList(Network))),
            "quorum": Key(QUORUM),
            "recovery": Key(RECOVERY),
            "protection": Key(host_protection.SECTION),
            "groups": Key(Named(group)),
            "ledger": Key(Scalar(LedgerBackend)),
            "zookeeper": Key(ZOOKEEPER),
            "fence": Key(Named(ListOf(Typed(PluginSections(FENCES, fencing.common_keys)), least=1))),
            "on_double_owner": Key(Scalar(ping_tie_breaker.OnDoubleOwner)),
            "unfenced_vms": Key(Scalar(fencing.UnfencedVms)),
            "no_tie_breaker": Key(Scalar(NoTieBreaker), since=9),
            "site_failover": Key(Scalar(sites.SiteFailover)),
            "silent_site": Key(Scalar(sites.SilentSite)),
            "mode": Key(Scalar(single_mode.Mode)),
            "monitors": Key(Named(monitor)),
            "cluster_links": Key(cluster_links.SECTION),
            "alerts": Key(Named(Typed(PluginSections(ALERTS, lambda _: alerts.KEYS)))),
            "scripts": Key(scripts.SECTION),
            "clusterpro": Key(clusterpro_names.SECTION),
        }
    )


def resource_section(params: type) -> Section:
    """Return the section of a resource type."""
    return params_section(
        params,
        {
            "needs": Key(ListOf(Scalar(Name))),
            "critical": Key(Scalar(Boolean)),
            "only_processes": Key(Scalar(Boolean)),
            "on_unproven_stop": Key(Scalar(OnUnprovenStop)),
            "watch": Key(recovery.WATCH),
            "recovery": Key(recovery.RECOVERY),
        },
    )


def key_locations(top: Section) -> dict[str, str]:
    """Return the sections in which each key is valid, so that a misplaced key can be told from a misspelt one."""
    places: dict[str, list[str]] = {}

    def visit(shape: Shape, path: str) -> None:
        if isinstance(shape, Section):
            for key, known in shape.keys.items():
                places.setdefault(key, []).append(path or msg("the top of the file"))
                visit(known.shape, join(".", (path, key)) if path else key)
        elif isinstance(shape, Named):
            visit(shape.item, path + ".NAME")
        elif isinstance(shape, Typed):
            kinds = usable(shape.kinds)
            for kind, section in kinds.items():
                for key, known in section.keys.items():
                    is_common = all(key in other.keys for other in kinds.values())
                    visit(
                        Section({key: known}), path if is_common else msg("{path} of type {kind}", path=path, kind=kind)
                    )
        elif isinstance(shape, Switch):
            visit(shape.section, path)

    visit(top, "")
    return {
        key: join(msg(" or "), list(dict.fromkeys(paths))[:MAX_SUGGESTED_SECTIONS])
        for key, paths in places.items()
        if key not in COMMON_RESOURCE_KEYS
    }

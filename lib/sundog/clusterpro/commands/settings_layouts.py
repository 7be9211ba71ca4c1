"""The layout in which clpstat shows the configuration."""

from collections.abc import Iterator, Mapping, Sequence

from sundog.clusterpro.commands.names import Named, NameTable, find
from sundog.clusterpro.commands.status_layouts import FOOTER

_HEADER = " " + "=" * 23 + "  CLUSTER INFORMATION  " + "=" * 23
_LABEL_WIDTH = 55
#: Each option, with the kind of object that it shows and that kind's heading.
KINDS = {
    "--sv": ("server", "Server"),
    "--hb": ("heartbeat", "HB"),
    "--np": ("heartbeat", "NP"),
    "--grp": ("group", "Group"),
    "--rsc": ("resource", "Resource"),
    "--mon": ("monitor", "Monitor"),
}


def render_settings(names: NameTable, wanted: Mapping[str, str]) -> Iterator[str]:
    """Yield the settings. `wanted` maps an option to the name of one object, or to "" for all."""
    yield _HEADER
    if "--cl" in wanted:
        yield f" [Cluster : {names.cluster}]"
    for option, (kind, heading) in KINDS.items():
        if option not in wanted:
            continue
        objects = _objects(names, option)
        for entry in [find(kind, objects, wanted[option])] if wanted[option] else objects:
            yield f" [{heading}{objects.index(entry)} : {entry['name']}]"
            settings = {**({"Type": entry["type"]} if entry["type"] else {}), "Comment": entry["comment"]}
            for label, value in {**settings, **entry["settings"]}.items():
                yield f"   {label.ljust(_LABEL_WIDTH)}: {value}".rstrip()
    yield FOOTER


def _objects(names: NameTable, option: str) -> Sequence[Named]:
    if option in ("--hb", "--np"):
        return [entry for entry in names.heartbeats if (entry["type"] == "pingnp") == (option == "--np")]
    return {"--sv": names.servers, "--grp": names.groups, "--rsc": names.resources, "--mon": names.monitors}[option]

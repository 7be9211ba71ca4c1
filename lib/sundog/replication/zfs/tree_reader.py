"""Reads a tree of datasets with two zfs commands: one for names and states, and one for properties that are set."""

from collections import defaultdict
from collections.abc import Sequence

from sundog.replication.model import Dataset, PartialReceive, Snapshot, Tree
from sundog.replication.planning.names import ROUND_SNAPSHOT
from sundog.replication.store import is_of_drill
from sundog.replication.zfs import resume_tokens
from sundog.replication.zfs._queries import query_zfs
from sundog.replication.zfs.dialect import ZfsDialect
from sundog.replication.zfs.hidden_properties import reveal_stored_values
from sundog.replication.zfs.interface import ZfsError, ZfsFailure
from sundog.replication.zfs.invocation import call_zfs, read_altroot
from sundog.solaris.storage._zone_values import MAX_COMPONENT_BYTES, is_valid_mountpoint

DATASET_TYPES = ("filesystem", "volume")
#: Properties that cannot be inherited stay local once they are set. With these values they count as not set.
NEUTRAL_VALUES = {
    "canmount": "on",
    **dict.fromkeys(("quota", "refquota", "reservation", "refreservation"), "0"),
    **dict.fromkeys(("filesystem_limit", "snapshot_limit"), str(2**64 - 1)),
}
#: These come with the stream, or cannot be changed after a dataset's creation.
_UNSETTABLE = frozenset(
    [
        "volsize",
        "volblocksize",
        "version",
        "casesensitivity",
        "normalization",
        "utf8only",
        "encryption",
        "keyformat",
        "pbkdf2iters",
    ]
)
#: Solaris computes these, but can show their source as local.
_SOLARIS_COMPUTED = frozenset(
    {"effectivereadlimit", "effectivewritelimit", "keychangedate", "keystatus", "rekeydate"}
    | {f"share.{name}" for name in ("auto", "fs", "name", "path", "point", "protocols", "state")}
)
_TEMPORARY = "temporary"
PROPERTY_SOURCES = ("local", "received", _TEMPORARY)
_ATTEMPTS = 3

#: Values by dataset and property.
_Settings = dict[str, dict[str, str]]


class TreeReader:
    def __init__(self, dialect: ZfsDialect) -> None:
        self._dialect = dialect
        self._columns = ["type", "guid", "createtxg", "creation", "origin", "userrefs", "mounted"]
        if dialect.capabilities.has_written:
            self._columns += ["written", "clones"]
        if dialect.capabilities.can_resume and not dialect.is_solaris:
            self._columns.append("receive_resume_token")
        if dialect.encryption_property:
            self._columns.append(dialect.encryption_property)
        #: On Solaris: the GUID of the snapshot that this process last began to receive into each dataset.
        self.arriving_guids: dict[str, int] = {}
        #: By tree: its mount points as printed, and the pool's alternate root, which cannot change while they stay.
        self._altroots: dict[str, tuple[dict[str, str], str]] = {}
        self._listed_names: dict[str, set[str]] = {}

    def read(self, root: str) -> Tree:
        """Read the tree. It is read again if a dataset disappears between the commands."""
        for _ in range(_ATTEMPTS - 1):
            try:
                return self._read_once(root)
            except ZfsError as error:
                if error.failure is not ZfsFailure.NOT_FOUND:
                    raise
        return self._read_once(root)

    def _read_once(self, root: str) -> Tree:
        states = self._read_settled_states(root)
        snapshots = defaultdict(list)
        for name, state in states.items():
            if "@" in name:
                dataset, _, short_name = name.partition("@")
                snapshots[dataset].append(_build_snapshot(short_name, state))
        names = [name for name, state in states.items() if state.get("type") in DATASET_TYPES]
        # No plan needs the properties of a drill's clones, which may disappear at any time.
        lasting = [name for name in names if not is_of_drill(name, root)]
        properties, temporary = self._read_properties(root, lasting) if lasting else ({}, {})
        partials = self._read_partials(root, states)
        datasets = [
            Dataset(
                name,
                snapshots=tuple(sorted(snapshots[name], key=lambda snapshot: snapshot.createtxg)),
                properties=properties.get(name, {}),
                is_volume=states[name]["type"] == "volume",
                origin=states[name].get("origin"),
                written=_optional_number(states[name].get("written")),
                is_mounted=states[name].get("mounted") == "yes",
                encryption_root=_encryption_root(name, states[name]),
                partial=partials.pop(name, None),
                guid=int(states[name]["guid"]),
            )
            for name in names
        ]
        datasets = reveal_stored_values(root, datasets, temporary, self._dialect.is_solaris)
        return Tree(root, (*datasets, *(Dataset(name, partial=partial) for name, partial in partials.items())))

    def _read_settled_states(self, root: str) -> dict[str, dict[str, str]]:
        """List the tree again if something has disappeared, until two listings agree or the attempts are used up.

        zfs walks the tree while it changes. It silently leaves out what a rename or a promotion moves to a place that
        it has passed (libzfs_iter.c). A standby would take that for a removal, and destroy its copy.
        """
        states = self._read_states(root)
        names = _list_lasting_names(states)
        if not names >= self._listed_names.get(root, set()):
            for _ in range(_ATTEMPTS):
                states = self._read_states(root)
                earlier, names = names, _list_lasting_names(states)
                if names == earlier:
                    break
        self._listed_names[root] = names
        return states

    def _read_states(self, root: str) -> dict[str, dict[str, str]]:
        """Return the values of the columns that apply to each dataset and snapshot."""
        try:
            rows = query_zfs("read", root, "get", "-Hpr", "-o", "name,property,value", ",".join(self._columns), root)
        except ZfsError as error:
            if error.failure is not ZfsFailure.NOT_FOUND or "/" not in root:
                raise
            # The message is the same if the pool is not imported, and that must not look like an empty copy.
            pool = root.partition("/")[0]
            call_zfs("read", pool, "get", "-H", "-o", "value", "type", pool)
            return {}
        states: dict[str, dict[str, str]] = defaultdict(dict)
        for name, prop, value in rows:
            if value not in ("", "-") and "#" not in name:
                states[name][prop] = value
        return states

    def _read_partials(self, root: str, states: dict[str, dict[str, str]]) -> dict[str, PartialReceive]:
        if self._dialect.is_solaris and self._dialect.capabilities.can_resume:
            names = resume_tokens.list_solaris_incomplete(root)
            return {
                name: PartialReceive(resume_tokens.read_solaris_checkpoint(name), self.arriving_guids.get(name, 0))
                for name in names
            }
        tokens = {name: state.get("receive_resume_token") for name, state in states.items()}
        return {
            name: PartialReceive(token, resume_tokens.read_snapshot_guid(token))
            for name, token in tokens.items()
            if token
        }

    def _read_properties(self, root: str, names: Sequence[str]) -> tuple[_Settings, _Settings]:
        """Return the properties that are set on each dataset, and those that a mount option overrides."""
        # Without -e, Solaris prints the one line "share.* ..." for all settings of shares.
        query = ("get", "-Hpe" if self._dialect.is_solaris else "-Hp", "-s", ",".join(PROPERTY_SOURCES), "-o")
        rows = query_zfs("read", root, *query, "name,property,source,value", "all", *names)
        properties: _Settings = defaultdict(dict)
        temporary: _Settings = defaultdict(dict)
        for name, prop, _, shown in rows:
            value = _keep_length(shown)
            if _is_replicable(prop, value):
                properties[name][prop] = value
        for name, prop, _, value in rows:
            if prop == "volsize" and _exceeds(properties[name].get("refreservation", ""), value):
                # A volume also reserves room for its metadata. illumos accepts such a size only as "auto".
                properties[name]["refreservation"] = "auto"
        self._remove_altroot(root, properties)
        for name, prop, source, _ in rows:
            if source == _TEMPORARY and prop in properties[name]:
                temporary[name][prop] = properties[name].pop(prop)
        return properties, temporary

    def _remove_altroot(self, root: str, properties: dict[str, dict[str, str]]) -> None:
        """After `zpool import -R`, zfs prints mount points with a prefix, which must not reach the other nodes."""
        places = {name: own["mountpoint"] for name, own in properties.items() if own.get("mountpoint", "")[:1] == "/"}
        if not places:
            return
        known_places, altroot = self._altroots.get(root, ({}, ""))
        if places != known_places:
            altroot = read_altroot(root.partition("/")[0])
            self._altroots[root] = places, altroot
        for name, place in places.items():
            properties[name]["mountpoint"] = place.removeprefix(altroot) or "/"


def _list_lasting_names(states: dict[str, dict[str, str]]) -> set[str]:
    """Return all names except those of Sundog's snapshots, of which some disappear in every round."""
    return {name for name in states if not ROUND_SNAPSHOT.fullmatch(name.partition("@")[2])}


def _exceeds(size: str, limit: str) -> bool:
    return size.isdecimal() and limit.isdecimal() and int(size) > int(limit)


def _keep_length(value: str) -> str:
    """A byte that is not UTF-8 has been read as a character of three bytes, so a standby could refuse a long value."""
    return value.replace("\ufffd", "?") if len(value.encode()) > MAX_COMPONENT_BYTES else value


def _is_replicable(prop: str, value: str) -> bool:
    if prop == "keylocation":
        return value not in ("none", "prompt")  # a receive chooses between these two by itself
    if prop == "mountpoint":
        return is_valid_mountpoint(value)
    # `zfs create` accepts a user property that begins with a hyphen, but `zfs set` takes it for an option.
    if prop in _SOLARIS_COMPUTED or prop.endswith("*") or prop.startswith("-"):
        return False
    return prop not in _UNSETTABLE and NEUTRAL_VALUES.get(prop) != value


def _build_snapshot(name: str, state: dict[str, str]) -> Snapshot:
    return Snapshot(
        name,
        int(state["guid"]),
        createtxg=int(state["createtxg"]),
        written=_optional_number(state.get("written")),
        holds=int(state.get("userrefs", 0)),
        created=int(state["creation"]),
        clones=tuple(state["clones"].split(",")) if "clones" in state else (),
    )


def _encryption_root(name: str, state: dict[str, str]) -> str | None:
    """Solaris does not name the dataset that has the key, so each encrypted dataset counts as a root there."""
    return state.get("encryptionroot") if state.get("encryption", "off") == "off" else name


def _optional_number(value: str | None) -> int | None:
    return None if value is None else int(value)

"""Leaves to a person each setting that a site has chosen, and that Sundog does not follow.

The sections say what became of an element. The tables here say which of those changes alter what the cluster does, as
opposed to its names, logs and means. They map a pattern of tags to the values that need no person: those that Sundog
follows anyway, and NEC's default. Where a default differs from Sundog, every site is affected, and the section says so
in a note of its own.
"""

from collections.abc import Mapping
from fnmatch import fnmatchcase

from sundog.clusterpro.importer.draft import TODO, Draft
from sundog.clusterpro.importer.elements import CARRIED_OVER, NOT_SUPPORTED, Element, KeyPath
from sundog.clusterpro.importer.report import UNKNOWN
from sundog.messages import msg

#: In place of the values: the element matters by its presence, unless it is imported in some form.
_IF_DROPPED = "*"
_CLUSTER = {
    "cluster/haltp": "1",
    "cluster/networkpartition/npaction": "2 4 5 6 7 9 10",
    "cluster/rsctimeout/rsctoaction": "0 2",
    "cluster/survive*": "0",
    "cluster/scriptforcestop/use": "0",
    "cluster/cialert/use": "0",
    "cluster/dn1000s/use": "0",
    "cluster/messages/use": "0",
    "cluster/trap/snmpsrv/snmpver": "",
    "server/survive*": "0",
    "pm/exec?/recover": "2",
    "servergroup": _IF_DROPPED,
    "exclusion/rule": _IF_DROPPED,
}
_SEVERAL_SERVERS = {
    "heartbeat/*hb": _IF_DROPPED,
    "networkpartition/*np": _IF_DROPPED,
    **{f"networkpartition/pingnp/{tag}": "" for tag in ("interval", "timeout", "count", "retry")},
}
_GROUP = {
    "failover": "",
    "exclusive": "",
    "depend/*act/timeout": "1800",
    "depend/act/depend/sameserver": "",
    "depend/deact/depend": _IF_DROPPED,
    "depend/deact/cluster/use": "1",
}
_RESOURCE = {
    "act/retry": "2",
    "act/fo*": "1",
    "act/action": "1 2",
    "deact/retry": "0",
    "*act/preaction/use*": "0",
    "pre*act/use": "0",
    "post*act/use": "0",
    "parameters/deact/sync": "",
    "parameters/mount/option": "rw",
    "parameters/mount/action": "1",
    "parameters/mount/timeout": "180",
    "parameters/umount/timeout": "120",
    "parameters/umount/interval": "5",
    "parameters/*mount/retry": "3",
    "parameters/fsck/option": "-y",
    "parameters/fsck/timing": "2",
    "parameters/fsck/interval": "10",
    "parameters/fsck/timeout": "7200",
    "parameters/reqtimeout": "30",
    "parameters/starttimeout": "0",
    "parameters/stoptimeout": "240",
    **{f"parameters/{tag}/*": "" for tag in ("ping", "arp", "ifconfig", "zfspool", "import", "export")},
}
_MONITOR = {
    "target": "",
    "polling/interval": _IF_DROPPED,
    "polling/reconfirmation": _IF_DROPPED,
    "emergency/*collect/use": "0",
    "parameters/diskfullerr": "0",
    "parameters/docreatedrop": "",
    "parameters/monitorlevel": "",
    "parameters/monmethod": "",
    "parameters/ignore*": "0",
    "parameters/*version": "",
    "parameters/sharename": "",
}


def add_todos_for_differences(draft: Draft) -> None:
    settled = {note.element for note in draft.notes if note.kind == TODO}

    def review(parent: Element, above: str, rules: Mapping[str, str], target: KeyPath) -> None:
        for element in parent.children:
            tags = f"{above}{element.tag}"
            if not _is_difference(element, tags, rules):
                review(element, f"{tags}/", rules, target)
            elif element not in settled:
                draft.add_difference(element, target)

    review(draft.root, "", _CLUSTER if draft.is_single else {**_CLUSTER, **_SEVERAL_SERVERS}, ())
    for owners, rules in (
        (draft.root.all("group"), _GROUP),
        (draft.list_typed("resource"), _RESOURCE),
        (draft.list_typed("monitor"), _MONITOR),
    ):
        for owner in owners:
            if owner.outcome is not None and owner.outcome.status != NOT_SUPPORTED:
                review(owner, "", rules, owner.outcome.target)
    _add_todos_for_unknown(draft, draft.root, settled)


def _is_difference(element: Element, tags: str, rules: Mapping[str, str]) -> bool:
    if element.outcome is None or element.outcome.status == CARRIED_OVER:
        return False
    harmless = next((values for pattern, values in rules.items() if fnmatchcase(tags, pattern)), None)
    if harmless == _IF_DROPPED:
        return element.outcome.status == NOT_SUPPORTED
    return harmless is not None and bool(element.text) and element.text not in harmless.split()


def _add_todos_for_unknown(draft: Draft, parent: Element, settled: set[Element]) -> None:
    """Nothing shows that an unknown setting is harmless, unless it is empty."""
    for element in parent.children:
        if any(part.outcome for part in element.walk()):
            _add_todos_for_unknown(draft, element, settled)
        elif element not in settled and any(part.text or part.key for part in element.walk()):
            draft.add_note(
                TODO,
                "unknown-setting",
                element,
                (),
                msg("{path}; {text}", path=element.path, text=UNKNOWN.text),
                UNKNOWN.action,
            )

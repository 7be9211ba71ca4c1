"""Translates the texts of an earlier coordinator for the console, and reads its health checks for the metrics.

The texts of released versions never change. control/_legacy_replies.py adds the fields that such replies lack.
"""

from collections.abc import Iterator

from sundog.json_types import Answer
from sundog.language.records import translate_record
from sundog.messages import Message


def translate_legacy_texts(record: Answer, language: str) -> Iterator[tuple[str, str]]:
    """Yield the English and the translation of a record's texts that have no ID, and so are of an earlier version.

    Only fields that always hold Sundog's own sentences are matched by their wording.
    """
    kind = ""
    cause = record.get("cause")
    texts = [record.get("why"), record.get("headline")]
    if {"code", "time", "text"} <= record.keys() and record["code"] != "NOTE":
        kind = "events"
        texts = [record["text"], record.get("remedy")]
        cause = record["fields"].get("cause") if isinstance(record.get("fields"), dict) else None
    elif {"code", "message"} <= record.keys():
        kind = "problems"
        texts = [record["message"], record.get("remedy")]
    elif isinstance(record.get("not_ready"), dict):
        texts = list(record["not_ready"].values())
    elif isinstance(record.get("todo"), list):
        texts += [cause, *record["todo"]]
    elif isinstance(cause, dict):
        texts.append(record.get("reason"))
    for text in texts:
        if text and isinstance(text, str) and not isinstance(text, Message):
            yield text, translate_record(text, language, kind, str(record.get("code", "")), cause)


def is_unhealthy(group: Answer) -> bool:
    """Return whether a group of an earlier version is unhealthy, for `sundog_group_ill`.

    Every node knows the failure that the ledger records, but only the owner has the check results.
    """
    results = (*group.get("watch", {}).values(), *group.get("monitors", {}).values())
    has_failed = any(result["state"] == "bad" and result.get("acts", True) for result in results)
    return group["state"] == "online" and (bool(group.get("ill")) or has_failed)

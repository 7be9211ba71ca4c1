"""Translates the disk paths of clp.conf, and finds those that Solaris does not have."""

import re

from sundog.clusterpro.importer.draft import PLACEHOLDER, Draft
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.config.fields import quoted
from sundog.messages import msg

_SOLARIS_DISK = re.compile(r"/dev/(?:[\w-]+/){0,2}r?(?:dsk|dmp)/\S+")


def convert_device(draft: Draft, element: Element, path: KeyPath, is_raw: bool) -> str:
    """Return the raw or the block device of the disk that `element` names, or a placeholder."""
    if not _SOLARIS_DISK.fullmatch(element.text):
        text = (
            msg("{device} is not a disk of Solaris", device=quoted(element.text))
            if element.text
            else msg("clp.conf gives no device")
        )
        example = "/dev/rdsk/c0t1d0s6" if is_raw else "/dev/dsk/c0t1d0s0"
        draft.add_todo(
            "foreign-device",
            element,
            path,
            text,
            msg("write the disk's path on the new hosts, like {example}", example=example),
        )
        return PLACEHOLDER
    device = re.sub(r"/r?(dsk|dmp)/", r"/r\1/" if is_raw else r"/\1/", element.text, count=1)
    if device == element.text:
        element.mark_carried(path)
    else:
        element.mark_changed(
            path,
            msg("Sundog uses the raw device of the same disk")
            if is_raw
            else msg("Sundog uses the block device of the same disk"),
        )
    return device

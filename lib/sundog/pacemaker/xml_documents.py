"""Parses the XML that Pacemaker's commands print, within a size limit."""

from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from sundog.messages import msg
from sundog.pacemaker.model import UnreadableOutput

MAX_BYTES = 32 << 20


def parse_document(text: str, command: str) -> Element:
    """Return the root element of the output of `command`. Raises UnreadableOutput."""
    remedy = msg("run '{command}' to see its output", command=command)
    if len(text) > MAX_BYTES:
        raise UnreadableOutput(
            msg("the output of '{command}' is larger than {size} MiB", command=command, size=MAX_BYTES >> 20),
            remedy,
        )
    # A document type can define entities. Pacemaker writes none, and escapes every '<' in a value.
    if "<!DOCTYPE" in text:
        raise UnreadableOutput(msg("the output of '{command}' has a DOCTYPE", command=command), remedy)
    try:
        return ElementTree.fromstring(text)
    except ElementTree.ParseError as error:
        raise UnreadableOutput(
            msg("the output of '{command}' is not valid XML: {error}", command=command, error=error), remedy
        ) from None

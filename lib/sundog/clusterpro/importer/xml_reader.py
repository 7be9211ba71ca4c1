"""Parses clp.conf into elements with line numbers. Document types, and with them all entities, are refused."""

import re
from typing import NoReturn
from xml.parsers import expat

from sundog.clusterpro.importer.elements import Element
from sundog.clusterpro.importer.errors import InputFault, InputRefused
from sundog.config.fields import quoted
from sundog.messages import msg

MAX_BYTES = 4 << 20
MAX_ELEMENTS = 100_000
MAX_DEPTH = 20
FETCH_AGAIN = msg("fetch the configuration again with 'clpcfctrl --pull'")
_TRUNCATED = {
    expat.errors.codes[message]
    for message in (
        expat.errors.XML_ERROR_NO_ELEMENTS,
        expat.errors.XML_ERROR_UNCLOSED_TOKEN,
        expat.errors.XML_ERROR_PARTIAL_CHAR,
        expat.errors.XML_ERROR_UNCLOSED_CDATA_SECTION,
    )
}
#: The XML declaration, and the blank lines that an editor or a mail program may have put before it.
_PROLOGUE = re.compile(r"\s*<\?xml\s[^>]*\?>")
_BARE_AMPERSAND = re.compile(r"&(?!#?\w+;)")


def parse(text: str, file: str) -> Element:
    """Return the root element. Raises InputRefused."""
    return _TreeBuilder(file).build(text)


class _TreeBuilder:
    def __init__(self, file: str) -> None:
        self.file = file
        self.count = 0
        self.roots: list[Element] = []
        self.open: list[tuple[Element, list[str]]] = []  # each open element, with the pieces of its text
        self.parser = expat.ParserCreate()
        self.parser.buffer_text = True
        self.parser.StartElementHandler = self.start_element
        self.parser.EndElementHandler = self.end_element
        self.parser.CharacterDataHandler = self.add_text
        self.parser.StartDoctypeDeclHandler = self.refuse_doctype

    def build(self, text: str) -> Element:
        if not text.strip():
            self.refuse("empty", msg("the file is empty"), FETCH_AGAIN)
        if not text.lstrip().startswith("<"):
            self.refuse(
                "not-xml",
                msg("the file does not begin with '<', so it is not XML"),
                msg("name a clp.conf, or remove the text before '<?xml'"),
            )
        prologue = _PROLOGUE.match(text)
        if prologue:  # replaced by blanks, which keeps all positions
            text = re.sub(r"[^\r\n]", " ", prologue[0]) + text[prologue.end() :]
        try:
            self.parser.Parse(text.rstrip("\0\x1a"), True)
        except expat.ExpatError as error:
            if error.code in _TRUNCATED:
                code = "truncated"
                if self.open:
                    problem = msg("the file is cut off inside {path}", path=self.open[-1][0].path)
                else:
                    problem = msg("the file is cut off")
            elif _BARE_AMPERSAND.search(re.split(r"\r\n?|\n", text)[error.lineno - 1][: error.offset + 1]):
                code, problem = "not-xml", msg("this is not valid XML: '&' must be written as '&amp;'")
            else:
                code, problem = (
                    "not-xml",
                    msg("this is not valid XML: {output}", output=expat.ErrorString(error.code)),
                )
            fault = InputFault(
                code,
                error.lineno,
                error.offset + 1,
                problem,
                msg("correct it, or fetch the configuration again with 'clpcfctrl --pull'"),
            )
            raise InputRefused(self.file, [fault]) from None
        return self.roots[0]

    def refuse(self, code: str, text: str, remedy: str) -> NoReturn:
        line, column = max(self.parser.CurrentLineNumber, 1), self.parser.CurrentColumnNumber + 1
        raise InputRefused(self.file, [InputFault(code, line, column, text, remedy)])

    def refuse_doctype(self, *_: object) -> None:
        self.refuse(
            "doctype",
            msg("the file has a DOCTYPE, which can define entities; CLUSTERPRO writes none, and no entity is expanded"),
            msg("remove the DOCTYPE, and write the values out"),
        )

    def start_element(self, tag: str, attributes: dict[str, str]) -> None:
        self.count += 1 + len(attributes)
        if self.count > MAX_ELEMENTS:
            self.refuse(
                "too-large",
                msg("the file has more than {max_elements} elements and attributes", max_elements=MAX_ELEMENTS),
                msg("is it clp.conf?"),
            )
        if len(self.open) >= MAX_DEPTH:
            self.refuse(
                "too-large",
                msg("elements are nested more than {max_depth} levels deep", max_depth=MAX_DEPTH),
                msg("is it clp.conf?"),
            )
        if not self.open and tag != "root":
            self.refuse(
                "not-clusterpro",
                msg("the top element is {tag}, not 'root'", tag=quoted(tag)),
                msg("is it clp.conf?"),
            )
        parent = self.open[-1][0] if self.open else None
        line, column = self.parser.CurrentLineNumber, self.parser.CurrentColumnNumber + 1
        key = attributes.pop("name" if "name" in attributes else "id", "")
        element = Element(tag, parent, line, column, key.strip())
        for name, value in sorted(attributes.items()):
            attribute = Element(f"@{name}", element, line, column)
            attribute.text = value
            element.children.append(attribute)
        (parent.children if parent else self.roots).append(element)
        self.open.append((element, []))

    def add_text(self, text: str) -> None:
        self.open[-1][1].append(text)

    def end_element(self, _: str) -> None:
        element, pieces = self.open.pop()
        text = "".join(pieces)
        if any(not child.tag.startswith("@") for child in element.children):
            if text.strip():
                element.children.append(Element("text()", element, element.line, element.column))
        else:
            element.text = text.strip()
            element.exact_text = text

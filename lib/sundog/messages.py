"""Messages for people: English text that also carries its ID and its arguments.

The ID is the English template, as in gettext. A `Message` is a `str`, so code that only passes text on needs to know
nothing about it. It is translated where it is displayed (sundog.language). An argument is translated only if it is a
`Message` itself, so names and the output of other programs stay as they are.

`+`, `str()`, `join` and `Message.format` keep the ID. An f-string, `str.join`, a slice and the other methods of `str`
return plain text. SMF methods import this module, so it imports nothing but `sys`.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from typing import Any

#: The ID of the operating system's text for an error. Its context is the name of the errno, such as ENOENT.
STRERROR = "{strerror}"
#: Begins the context of a template that was cut (sundog.message_cuts). The whole template follows.
CUT_FROM = "cut from: "


class Message(str):
    """Either a `template` with its `arguments`, or the concatenation of `parts`. The value is the English text.

    A template without arguments is literal text, until `format` fills it.
    """

    template = ""
    plural = ""  # the template for an argument `count` other than 1
    context = ""  # tells equal templates with different meanings apart
    arguments: Mapping[str, Any] = {}  # each is a text or a number
    parts: tuple[str, ...] = ()

    def format(self, /, *positional: object, **arguments: object) -> str:
        # click 8.0 has the template "Error: {e.message}". An argument that is kept as text has no such member.
        reads_members = any(_has_placeholder(self.template, name, ".[") for name in arguments)
        if positional or self.parts or self.arguments or reads_members:
            return super().format(*positional, **arguments)
        used = {name: value for name, value in arguments.items() if _has_placeholder(self.template, name)}
        return msg_in(self.context, self.template, **used) if used or "{" not in self else super().format()

    def __add__(self, other: str) -> str:
        return join("", (self, other)) if isinstance(other, str) else NotImplemented

    def __radd__(self, other: str) -> str:
        return join("", (other, self)) if isinstance(other, str) else NotImplemented

    def __str__(self) -> str:
        return self

    def __deepcopy__(self, memo: object) -> Message:
        return self

    def __reduce__(self) -> tuple[object, ...]:
        # Pickle's protocols 0 and 1 would store `str(self)`, which is this object again.
        return type(self), (plain(self),), vars(self)


def msg(template: str, /, **arguments: object) -> str:
    """Return a message. The template must be a literal with named placeholders, so that it can be extracted."""
    return _create(template, template, arguments)


def msg_plural(singular: str, plural: str, count: float, /, **arguments: object) -> str:
    """Return a message whose wording depends on a number, which the templates may show as {count}."""
    message = _create(singular if count == 1 else plural, singular, {"count": count, **arguments})
    message.plural = plural
    return message


def msg_in(context: str, template: str, /, **arguments: object) -> str:
    """Return a message whose English has other meanings elsewhere, such as "active"."""
    message = _create(template, template, arguments)
    message.context = context
    return message


def join(separator: str, texts: Iterable[str]) -> str:
    """Like `separator.join(texts)`, but keep the IDs of the messages among them."""
    parts: list[str] = []
    for index, text in enumerate(texts):
        if index and separator:
            parts.append(separator)
        if isinstance(text, Message) and text.parts:
            parts.extend(text.parts)
        elif text != "":
            parts.append(text)
    english = "".join(parts)
    if not any(isinstance(part, Message) for part in parts):
        return english
    if len(parts) == 1:
        return parts[0]
    message = Message(english)
    message.parts = tuple(parts)
    return message


def edit(text: str, change: Callable[[str], str]) -> str:
    """Return `change(text)`, such as a masked text. Keep the ID if changing the arguments has the same result."""
    if not isinstance(text, Message):
        return change(text)
    changed = change(plain(text))
    if changed == text:
        return text
    if text.parts:
        edited = join("", (edit(part, change) if part.strip(";:,. ") else part for part in text.parts))
    else:
        arguments = {
            name: edit(argument, change) if isinstance(argument, str) else argument
            for name, argument in text.arguments.items()
        }
        if text.plural:
            edited = msg_plural(text.template, text.plural, text.arguments["count"], **arguments)
        else:
            edited = msg_in(text.context, text.template, **arguments)
    return edited if edited == changed else changed


def strerror(error: BaseException) -> str:
    """Return `error.strerror or str(error)`. The system's own text, which varies by platform, gets the errno as ID."""
    import errno
    import os

    if not isinstance(error, OSError) or not error.strerror:
        return str(error)
    if error.errno and error.errno in errno.errorcode and error.strerror == os.strerror(error.errno):
        return msg_in(errno.errorcode[error.errno], STRERROR, strerror=error.strerror)
    return str(error.strerror)


def text_of(value: object) -> str:
    """Return `str(value)`. In the text of an OSError, the part that `strerror` returns keeps its ID."""
    if not isinstance(value, OSError) or not value.strerror:
        return str(value)
    reason = strerror(value)
    before, found, after = str(value).partition(reason)
    return join("", (before, reason, after)) if found else str(value)


def plain(text: str) -> str:
    """Return the English as an exact `str`, for libraries that refuse a subclass."""
    return str.__str__(text)


def _create(wording: str, template: str, arguments: dict[str, object]) -> Message:
    message = Message(wording.format_map(arguments) if arguments else wording)
    message.template = template
    if arguments:
        message.arguments = {
            name: value if isinstance(value, (str, int, float)) else text_of(value) for name, value in arguments.items()
        }
    return message


def _has_placeholder(template: str, name: str, ends: str = "}:!") -> bool:
    return any("{" + name + end in template for end in ends)


def _register_with_yaml() -> None:
    """Let PyYAML, if it is loaded, write a message as its English. By itself it refuses a subclass of `str`."""
    base = getattr(sys.modules.get("yaml.representer"), "SafeRepresenter", None)
    pending = [base] if base else []
    while pending:
        representer = pending.pop()
        pending += representer.__subclasses__()
        # A class that has added a representer has a copy of the table, and no longer inherits entries.
        if representer is base or "yaml_multi_representers" in vars(representer):
            representer.add_multi_representer(Message, lambda dumper, text: dumper.represent_data(plain(text)))


class _YamlImportObserver:
    """An entry of `sys.meta_path` that finds no module, but notices that PyYAML is imported after this module."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if name == "yaml.cyaml":  # PyYAML tries this last, even without libyaml
            _register_with_yaml()


_register_with_yaml()
sys.meta_path.insert(0, _YamlImportObserver())

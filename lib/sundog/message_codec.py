"""Carries the IDs and arguments of messages through JSON, beside their English text.

`attach` adds the key `message_ids` to a document: a list that describes each message in it. `restore` removes that key,
and turns each text that a description renders exactly into a `Message` again. So a description can neither change a
text nor bring back a part that was masked, and a reader that ignores the key sees the document as before.

A description is {"id": TEMPLATE, "args": {...}}, perhaps with "plural" and "context", or a list of parts. Where the
same English may mean something else, such as a group named "never", "keys" lists the keys under which it applies.
"""

from __future__ import annotations

from sundog.messages import CUT_FROM, Message, join, msg_in, msg_plural

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

KEY = "message_ids"
#: In levels of JSON. A deeper part travels as plain text, because readers of the journal refuse 32 levels.
MAX_DEPTH = 26
MAX_LENGTH = 1 << 20


def describe(text: Any, depth: int = 0) -> Any:
    """Return the description of a message. Any other value describes itself."""
    if not isinstance(text, Message) or depth >= MAX_DEPTH:
        return text
    if text.parts:
        return [describe(part, depth + 1) for part in text.parts]
    arguments = {name: describe(value, depth + 2) for name, value in text.arguments.items()}
    if any(isinstance(value, (int, float)) and not abs(value) < 1e19 for value in arguments.values()):
        return text  # strict readers of JSON refuse NaN, infinity and very long integers
    optional = {"args": arguments, "plural": text.plural, "context": text.context}
    return {"id": text.template, **{key: value for key, value in optional.items() if value}}


def rebuild(description: Any) -> str:
    """Reverse `describe`. Return "" if the description is malformed."""
    try:
        text = _rebuild(description)
    except (ArithmeticError, AttributeError, LookupError, RecursionError, TypeError, ValueError):
        return ""
    return text if isinstance(text, str) else ""


def find_messages(value: Any) -> list[Message]:
    """Return the distinct messages among the values of a JSON document."""
    return list(dict.fromkeys(text for _, text in _find_texts(value) if isinstance(text, Message)))


def attach(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of the document that is ready for `json.dumps`."""
    result = dict(restore(document))
    texts = _find_texts(result)
    places: dict[tuple[Message, str], set[str]] = {}
    for key, text in texts:
        if isinstance(text, Message):
            places.setdefault((text, text.context), set()).add(str(key))
    if not places and KEY not in document:  # in a request, even an empty list asks for the IDs of the reply
        return result
    names = {text for _, text in texts if not isinstance(text, Message) and " " not in text}
    result[KEY] = []
    for (message, context), keys in places.items():
        description = describe(message)
        if isinstance(description, dict) and (context or message in names):
            description["keys"] = sorted(keys)
        result[KEY].append(description)
    return result


def restore(document: Any) -> Any:
    """Reverse `attach` after `json.loads`. Any other value is returned as it is."""
    if not isinstance(document, dict) or not isinstance(document.get(KEY), list):
        return document
    content = {key: value for key, value in document.items() if key != KEY}
    texts = {text for _, text in _find_texts(content)}
    messages: dict[str, dict[str | None, str]] = {}
    for description in document[KEY]:
        message = rebuild(description)
        if message and message in texts:
            keys = description.get("keys") if isinstance(description, dict) else None
            for key in keys if isinstance(keys, list) else [None]:
                messages.setdefault(message, {})[key if isinstance(key, str) else None] = message
    try:
        return _replace("", content, messages)
    except RecursionError:
        return content


def _find_texts(value: Any) -> list[tuple[Any, str]]:
    """Return each text among the values of a document, after the nearest key above it."""
    found = []
    pending = [("", value)]
    while pending:
        key, item = pending.pop()
        if isinstance(item, str):
            found.append((key, item))
        elif isinstance(item, dict):
            pending.extend(item.items())
        elif isinstance(item, (list, tuple)):
            pending.extend([(key, element) for element in item])
    return found


def _replace(key: str, value: Any, messages: Mapping[str, Mapping[str | None, str]]) -> Any:
    if isinstance(value, str):
        by_key = messages.get(value)
        return by_key.get(key, by_key.get(None, value)) if by_key else value
    if isinstance(value, dict):
        return {name: _replace(name, item, messages) for name, item in value.items()}
    return [_replace(key, item, messages) for item in value] if isinstance(value, list) else value


def _rebuild(description: Any) -> Any:
    if isinstance(description, list):
        return join("", map(_rebuild, description))
    if not isinstance(description, dict):
        return description
    template, plural, context = description["id"], description.get("plural", ""), description.get("context", "")
    if not all(isinstance(text, str) for text in (template, plural, context)):
        raise TypeError("a template is no text")
    arguments = {name: _rebuild(value) for name, value in description.get("args", {}).items()}
    if arguments:
        _check_template(template, arguments)
        _check_template(plural, arguments)
        if context.startswith(CUT_FROM):
            from collections import defaultdict

            _check_template(context, defaultdict(str, arguments))
    if plural:
        return msg_plural(template, plural, arguments.pop("count"), **arguments)
    return msg_in(context, template, **arguments)


def _check_template(template: str, arguments: Mapping[str, Any]) -> None:
    """Refuse a template that reads attributes or would render a huge text: it may come from any file."""
    from string import Formatter

    length = 0
    for _, name, spec, _ in Formatter().parse(template):
        if name is None:
            continue
        length += len(str(arguments[name]))
        is_simple = not spec or ("{" not in spec and sum(map(str.isdigit, spec)) <= 3)
        if not name.isidentifier() or not is_simple or length > MAX_LENGTH:
            raise ValueError("unsupported placeholder")

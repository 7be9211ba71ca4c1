"""Extracts the English templates of each area of the source, for pkg/translations.

An area is a package of sundog, or one of `OTHER_AREAS`. Babel is given an extraction method for each programming
language, because its own miss a call inside an f-string, and a JavaScript call among the arguments of another.
"""

import ast
import inspect
import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import IO, Any

import click
from babel.messages import Catalog
from babel.messages.extract import extract_from_file

import sundog
from sundog.messages import Message

ROOT = Path(sundog.__file__).parent
#: The modules outside any package, the builder's help for each field, the command's help, and the console's JavaScript.
OTHER_AREAS = ("common", "fields", "help", "page")
PYTHON_KEYWORDS = {"msg": (1,), "msg_plural": (1, 2), "msg_in": ((1, "c"), 2)}
JAVASCRIPT_KEYWORDS = {"t": (1,), "tIn": ((1, "c"), 2)}
_CLICK_HELP_TEXTS = ("Usage:", "Options", "Commands", "Show this message and exit.", "default", "required")
_STRING = r'"(?:[^"\\\n]|\\.)*"' + r"|'(?:[^'\\\n]|\\.)*'"
_SUM_OF_STRINGS = rf"(?:{_STRING})(?:\s*\+\s*(?:{_STRING}))*"

#: What an extraction method yields: the line, the function, its literal arguments, and comments.
Call = tuple[int, str, tuple[str, ...], list[str]]


def list_areas() -> list[str]:
    return sorted([*(path.parent.name for path in ROOT.glob("*/__init__.py")), *OTHER_AREAS])


def extract_area(area: str) -> Catalog:
    if area == "page":
        scripts = [path for path in ROOT.glob("console/static/**/*.js") if not path.match("vendor/*/*")]
        return _extract_files(scripts, find_javascript_calls, JAVASCRIPT_KEYWORDS)
    if area in ("fields", "help"):
        template = Catalog()
        for text in filter(has_words, _field_texts() if area == "fields" else _help_texts()):
            template.add(text)
        return template
    modules = ROOT.glob("*.py" if area == "common" else f"{area}/**/*.py")
    return _extract_files(modules, find_python_calls, PYTHON_KEYWORDS)


def has_words(template: str) -> bool:
    return bool(re.search("[A-Za-z]", re.sub(r"\{\w+(?:[!:][^{} ]+)?\}|`[^`]*`", "", template)))


def find_python_calls(file: IO[bytes], *_: Any, **__: Any) -> Iterator[Call]:
    source = file.read()
    for node in ast.walk(ast.parse(source)) if b"msg" in source else ():
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in PYTHON_KEYWORDS:
            texts = node.args[: len(PYTHON_KEYWORDS[node.func.id])]
            if all(isinstance(text, ast.Constant) and text.value for text in texts):
                yield node.lineno, node.func.id, tuple(text.value for text in texts), []


def find_javascript_calls(file: IO[bytes], *_: Any, **__: Any) -> Iterator[Call]:
    source = file.read().decode()
    for name, positions in JAVASCRIPT_KEYWORDS.items():
        arguments = r",\s*".join([f"({_SUM_OF_STRINGS})"] * len(positions))
        for call in re.finditer(rf"\b{name}\(\s*{arguments}\s*[,)]", source):
            texts = tuple("".join(map(ast.literal_eval, re.findall(_STRING, text))) for text in call.groups())
            yield source.count("\n", 0, call.start()) + 1, name, texts, []


def walk_commands(command: click.Command, *words: str) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    """Yield the command and all below it, each with the words that call it."""
    yield words, command
    context = click.Context(command)
    for name in command.list_commands(context) if isinstance(command, click.Group) else ():
        yield from walk_commands(command.get_command(context, name), *words, name)


def _extract_files(paths: Iterable[Path], method: Callable[..., Iterator[Call]], keywords: dict[str, Any]) -> Catalog:
    template = Catalog()
    for path in sorted(paths):
        for _, texts, _, context in extract_from_file(method, path, keywords):
            if has_words("".join(texts)):
                template.add(texts, locations=[(str(path.relative_to(ROOT)), None)], context=context)
    return template


def _help_texts() -> Iterator[str]:
    """Yield the pieces in which cli/parts/localised_help.py translates the help."""
    from sundog.cli import main
    from sundog.cli.parts.localised_help import split_example, split_option_help

    yield from (*main.HELP_SECTIONS, main.OTHER_SECTION, *_CLICK_HELP_TEXTS)
    for _, command in walk_commands(main.sundog):
        texts = [command.get_short_help_str(1000)]
        for parameter in command.params:
            texts += split_option_help(getattr(parameter, "help", None) or "")[::2]
        for text in filter(None, (command.help, command.epilog)):
            for paragraph in inspect.cleandoc(text).split("\n\n"):
                if paragraph.startswith("\b"):
                    texts += [split_example(line)[1] for line in paragraph.splitlines()[1:]]
                else:
                    texts.append(paragraph)
        yield from (" ".join(text.split()) for text in texts)


def _field_texts() -> Iterator[str]:
    """Yield the texts of the builder's form, from field_help.yaml and the types, unless they are an ID elsewhere."""
    from sundog.console.builder.field_help import build_form_schema

    pending = [build_form_schema()]
    while pending:
        item = pending.pop()
        for key, value in item.items() if isinstance(item, dict) else enumerate(item):
            if isinstance(value, (dict, list)):
                pending.append(value)
            elif isinstance(value, Message) and value == value.template:
                continue
            elif key in ("title", "meaning", "defaultText") or (key == "example" and " " in value):
                yield value

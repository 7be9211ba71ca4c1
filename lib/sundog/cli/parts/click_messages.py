"""Gives click's own texts their IDs, so that they are translated like Sundog's, with pkg/po/*/click.po.

click passes its texts through gettext, which would look for compiled files and would also translate the errors that
--json prints. So its modules get functions in place of gettext's that return a message.
"""

import click

from sundog.language.translation import translate
from sundog.messages import Message, join, msg, msg_in, strerror


def mark_click_texts() -> None:
    for module in (click.core, click.exceptions, click.parser, click.types):
        vars(module).update(_=_mark, ngettext=lambda singular, plural, count: _mark(singular if count == 1 else plural))
    vars(click.termui).update(_=lambda text: translate(_mark(text)))  # a prompt prints its texts at once


def describe_click_error(error: click.ClickException) -> str:
    """Return `error.format_message()` as a message. Where click joins fragments, this makes a whole sentence."""
    if isinstance(error, click.MissingParameter) and error.param and error.ctx:
        return _describe_missing(error.param, error.ctx)
    possibilities = getattr(error, "possibilities", None)
    if possibilities:
        names = ", ".join(map(repr, sorted(possibilities)))
        return msg("{error} Did you mean {names}?", error=error.message, names=names)
    text = error.format_message()
    if isinstance(text, Message) and isinstance(error, click.BadParameter):
        return msg_in(text.context, text.template, **{**text.arguments, "message": _describe_bad_value(error)})
    return text


def _mark(template: str) -> str:
    return msg_in("click", template)


def _describe_missing(parameter: click.Parameter, context: click.Context) -> str:
    name = parameter.get_error_hint(context)
    if isinstance(parameter.type, click.Choice):
        return msg("Missing {name}. Choose from: {choices}", name=name, choices=", ".join(parameter.type.choices))
    if isinstance(parameter, click.Option):
        return msg("Missing option {name}.", name=name)
    return msg("Missing argument {name}.", name=name)


def _describe_bad_value(error: click.BadParameter) -> str:
    text = error.message
    if isinstance(text, Message):
        if "number_type" not in text.arguments:
            return text
        return _mark(text.template).format(**{**text.arguments, "number_type": _mark(text.arguments["number_type"])})
    if isinstance(error.__context__, OSError):  # click.File
        reason = strerror(error.__context__)
        if text.endswith(reason):
            return join("", (text.removesuffix(reason), reason))
    return text

"""Prints text and asks questions in the user's language. Commands use these functions in place of click's."""

from collections.abc import Callable
from typing import Any

import click

from sundog.language.translation import translate
from sundog.terminal.formatting import sanitise


def echo(text: str, err: bool = False) -> None:
    click.echo(_prepare(text), err=err)


def confirm(question: str, **options: Any) -> bool:
    return click.confirm(_prepare(question), **options)


def prompt(question: str, value_proc: Callable[[str], str] = str, **options: Any) -> str:
    """Ask until `value_proc` accepts the answer. It rejects one by raising `click.BadParameter`."""

    def parse(answer: str) -> str:
        try:
            return value_proc(answer)
        except click.BadParameter as error:
            raise click.BadParameter(_prepare(error.message)) from error

    return str(click.prompt(_prepare(question), value_proc=parse, **options))


def _prepare(text: str) -> str:
    return sanitise(translate(text))

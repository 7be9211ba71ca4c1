"""Collects the texts of `sundog --help` and of every subcommand's help."""

import inspect

import click

from sundog.cli.main import HELP_SECTIONS, OTHER_SECTION, sundog
from sundog.cli.parts.localised_help import split_example


def all_commands(command=sundog, words=()):
    """Yield each command with the words that call it."""
    yield words, command
    context = click.Context(command)
    for name in command.list_commands(context) if isinstance(command, click.Group) else ():
        yield from all_commands(command.get_command(context, name), (*words, name))


def paragraph_texts(paragraph):
    if not paragraph.startswith("\b"):
        return [" ".join(paragraph.split())]
    return [split_example(line)[1] for line in paragraph.splitlines()[1:]]


def help_texts():
    texts = [*HELP_SECTIONS, OTHER_SECTION, "Usage:", "Options", "Commands", "Show this message and exit."]
    for _, command in all_commands():
        for text in filter(None, (command.help, command.epilog)):
            for paragraph in inspect.cleandoc(text).split("\n\n"):
                texts += paragraph_texts(paragraph)
        texts.append(command.get_short_help_str(1000))
        texts += [" ".join((getattr(one, "help", None) or "").split("  [")[0].split()) for one in command.params]
    return list(dict.fromkeys(filter(None, texts)))

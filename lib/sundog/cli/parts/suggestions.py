"""Answers words that are no command with the commands that they probably mean. It never runs one.

A suggestion omits the arguments and options, because other products give them other meanings.
"""

from collections.abc import Iterable, Sequence
from difflib import get_close_matches
from itertools import product

import click

from sundog.cli.parts import completion
from sundog.cli.parts.guessed_commands import GUESSES, GUIDED_PRODUCTS, NODE_OPTIONS, NOTES, PROGRAMS, SUBJECTS
from sundog.messages import join, msg

Phrase = tuple[str, ...]

#: The similarity of a word of four letters to itself with two neighbours swapped.
_MIN_SIMILARITY = 0.75
_HELP_WORDS = ("help", "man", "usage", "?")


class CommandVocabulary:
    """The real commands and the known guesses, as phrases of one or two words."""

    def __init__(self, root: click.Group, context: click.Context, names: Iterable[str]) -> None:
        """Of the real commands, only those in `names` are imported and known."""
        self.commands: list[Phrase] = []
        for name in names:
            subcommands = getattr(root.get_command(context, name), "commands", ())
            self.commands += [(name,), *((name, subcommand) for subcommand in subcommands)]
        self.meanings: dict[Phrase, list[str]] = {}
        for command, guesses in GUESSES.items():
            for guess in guesses.split(","):
                for phrase in product(*(choices.split("|") for choices in guess.split())):
                    self.meanings.setdefault(phrase, []).append(command)
        self.meanings.update({phrase: [" ".join(phrase)] for phrase in self.commands})
        self._words = {word: word for phrase in (*self.meanings, _HELP_WORDS) for word in phrase}
        self._words.update({name: subject for subject, names in SUBJECTS.items() for name in names.split()})

    def suggest(self, typed: Sequence[str]) -> list[str]:
        """Return the commands that the words may mean, without the leading 'sundog'."""
        words = [word.lower().lstrip("-") for word in typed if not word.startswith("--")]
        if len(words) > 1 and words[0] in PROGRAMS:
            del words[0]
        for index, word in enumerate(words[:2]):
            if word in _HELP_WORDS or self._read(word)[:1] == ["help"]:
                return self._suggest_help(words[:index] + words[index + 1 :])
        found = self._look_up(words)
        if len(found) == 1 and self.list_verbs(found[0]):
            return self.meanings.get((found[0], "list"), found) if len(words) == 1 else [f"{found[0]} --help"]
        return found

    def list_verbs(self, subject: str) -> list[str]:
        return [phrase[1] for phrase in self.commands if phrase[:-1] == (subject,)]

    def is_known(self, word: str) -> bool:
        return self._words.get(word) == word

    def _suggest_help(self, topic: list[str]) -> list[str]:
        return [f"{command} --help" for command in self._look_up(topic) if not command.startswith("-")] or ["--help"]

    def _look_up(self, words: list[str]) -> list[str]:
        if not words:
            return []
        firsts = self._read(words[0])
        pairs = list(product(firsts, self._read(words[1]))) if len(words) > 1 else []
        hyphenated = tuple(words[0].split("-", 1))
        if len(hyphenated) == 2:
            pairs.append((hyphenated[0], hyphenated[1]))
        for pair in pairs:
            found = self.meanings.get(pair) or self.meanings.get(pair[::-1])
            if found:
                return found
        if not firsts:
            return []
        if (firsts[0],) in self.meanings:
            return self.meanings[firsts[0],]
        # A verb without a subject most often concerns a group.
        of_group = self.meanings.get(("group", firsts[0]), [])
        likely = list(dict.fromkeys([*of_group, *self.find_verb(firsts[0], self.commands)]))
        return likely or self.find_verb(firsts[0], self.meanings)

    def find_verb(self, verb: str, phrases: Iterable[Phrase]) -> list[str]:
        """Return the meanings of the phrases that have this second word."""
        return list(
            dict.fromkeys(meaning for phrase in phrases if phrase[1:] == (verb,) for meaning in self.meanings[phrase])
        )

    def _read(self, word: str) -> list[str]:
        """Return the known words for which this one may stand, the likeliest first."""
        for form in (word, word.removesuffix("s")):
            if form in self._words:
                return [self._words[form]]
        # The first letter must agree, so that "unfence" does not lead to its opposite.
        candidates = [known for known in self._words if known[0] == word[:1]]
        similar = get_close_matches(word, candidates, cutoff=_MIN_SIMILARITY)
        similar.sort(key=lambda known: sorted(known) != sorted(word))  # swapped letters are the likeliest slip
        completed = [known for known in candidates if len(word) > 2 and known.startswith(word)]
        return [self._words[known] for known in (*similar, *completed)]


def refuse_guess(root: click.Group, context: click.Context, args: Sequence[str]) -> None:
    """Raise a usage error for arguments that begin with no command.

    Return if they are the short form 'fence NODE', or a command with a surplus argument, which click reports.
    """
    name = args[0]
    command = root.get_command(context, name)
    names = [name] if isinstance(command, click.Group) else root.list_commands(context)
    vocabulary = CommandVocabulary(root, context, names)
    found = vocabulary.suggest(args)
    if command is None:
        raise click.UsageError(_describe_guess(name, found), context)
    typed = " ".join(args[:2])
    inner = command.context_class(command, parent=context, info_name=name)
    if not isinstance(command, click.Group):
        if found == [name]:
            found = vocabulary.find_verb(name, vocabulary.commands)
        if found:
            raise click.UsageError(_describe_guess(typed, found), inner)
        return
    if name == "import" and args[1].lower() in GUIDED_PRODUCTS:
        inner.fail(msg("There is no importer for that product; see docs/from-veritas-and-solaris-cluster.md."))
    is_vague = found == [f"{name} --help"] and args[1] not in _HELP_WORDS
    is_any_name = is_vague and not vocabulary.is_known(args[1]) and not args[1].startswith("-")
    if name == "fence" and (is_any_name or _may_be_node(context, args[1], vocabulary)):
        return
    if is_vague:
        choices = ", ".join(map(repr, vocabulary.list_verbs(name)))
        inner.fail(msg("No such command {word!r}. Choose from: {choices}", word=typed, choices=choices))
    inner.fail(_describe_guess(typed, found))


def _may_be_node(context: click.Context, word: str, vocabulary: CommandVocabulary) -> bool:
    """A node may have a name such as 'test1'. If the coordinator does not say, only a known word is a guess."""
    nodes = completion.fetch_nodes(context)
    return word in nodes if nodes else not vocabulary.is_known(word)


def _describe_guess(typed: str, commands: Sequence[str]) -> str:
    if not commands:
        return msg("No such command {word!r}.", word=typed)
    hint = join(msg(" or "), (f"'sundog {command}'" for command in commands))
    question = msg("No such command {word!r}. Did you mean {hint}?", word=typed, hint=hint)
    return join(" ", [question, *(NOTES[command] for command in commands if command in NOTES)])


def explain_option(error: click.NoSuchOption, args: Sequence[str]) -> click.UsageError:
    """Return a clearer error for an option of Veritas, of which click reports only the first letter."""
    option = next((word for word in args if word in NODE_OPTIONS and word.startswith(error.option_name)), "")
    if not option or error.ctx is None or not any("--node" in parameter.opts for parameter in error.ctx.command.params):
        return error
    return click.UsageError(msg("Use --node in place of {option}.", option=option), error.ctx)

"""Puts placeholders into the texts of a support bundle. A name gets the same placeholder in all of them."""

import json
import re
from re import Match

from sundog.secret.redaction import REMOVED
from sundog.support.anonymous.safe_words import is_common
from sundog.trial.anonymise import COMMON_NAMES, PUBLIC_SERVERS, Anonymiser

#: `Anonymiser` replaces names of these kinds on its own.
_SITE_KINDS = ("host", "group", "domain", "pool", "zone", "user")
_OWN_ACCOUNTS = ("sundog", "sundogui")
#: In JSON a name may follow an escaped line break.
_START = r"(?:(?<=\\[nt])|(?<![\w.+\\-]))"
_MAIL = rf"{_START}[\w.+-]+@(?:[A-Za-z0-9-]+\.)+[A-Za-z]{{2,}}\b"
_DOMAIN = (
    rf"{_START}(?:[A-Za-z0-9-]+\.)+"
    r"(?:com|net|org|edu|gov|io|biz|local|internal|lan|corp|example|jp|de|uk|fr|ch|eu|us)(?![\w-]|\.\w)"
)
_PEM = r"(?s)-----BEGIN ([A-Z ]+)-----.*?(?:-----END \1-----|\Z)"
_FINGERPRINT = r"\b[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){15,}\b"
#: A part of a certificate's subject, or of a name in a directory.
_DISTINGUISHED_NAME = r"\b((?:CN|OU?|L|ST|DC|cn|ou|dc) ?= ?)([^,/'\"\\\n;)}]+)"
_LETTERS_AND_DIGITS = r"[^\W_]+"
#: An escape, or a word with the numeric suffix that makes it a placeholder.
_TOKEN = re.compile(rf"\\(?:u[0-9a-f]{{4}}|[ntr\\])|({_LETTERS_AND_DIGITS})(-\d+\b)?")


class Anonymizer:
    def __init__(self) -> None:
        self._standins = Anonymiser()
        self._mail_addresses: set[str] = set()
        self._learned: dict[str, str] = {}  # text -> kind
        self._phrases: dict[str, str] | None = None  # the same, as the text looks after _replace_shapes
        self._lengths: dict[str, list[int]] = {}  # first word -> lengths of phrases, the longest first

    def learn(self, kind: str, text: str) -> None:
        """Register `text` for replacement wherever it occurs. Make all calls before the first `anonymize`."""
        if kind == "home":
            # Anonymiser would learn this user halfway through the bundle, and texts with the name would no longer
            # match.
            self._standins.placeholder("user", text)
        elif kind == "user" and (text.isdigit() or text in _OWN_ACCOUNTS):
            return
        elif kind in _SITE_KINDS:
            self._standins.learn(kind, [text])
        elif kind == "mail":
            self._mail_addresses.add(text)
        elif not text.isdigit() and text not in COMMON_NAMES and text not in _OWN_ACCOUNTS:
            # A reason such as "test" reveals nothing, and would replace that word in every message.
            is_plain_word = text.isalnum() and text == text.lower() and is_common(text)
            if kind != "text" or not is_plain_word:
                self._learned.setdefault(text, kind)

    def anonymize(self, text: str) -> str:
        phrases = self._prepared_phrases()
        text = self._replace_shapes(text)
        placeholders = set(self._standins.names.values())
        pieces: list[str] = []
        done = 0
        for token in _TOKEN.finditer(text):
            if token.start() < done or not token[1]:
                continue
            end, kind = self._phrase_at(text, token, phrases)
            if not kind and token[0] not in placeholders and not is_common(token[1]):
                end = token.end(1)
                kind = "word"
            if kind:
                pieces += text[done : token.start()], self._standins.placeholder(kind, text[token.start() : end])
                done = end
        return "".join(pieces) + text[done:]

    def _phrase_at(self, text: str, token: Match[str], phrases: dict[str, str]) -> tuple[int, str]:
        """Return the end and the kind of the longest learned text that begins at `token`; the kind may be empty."""
        for length in self._lengths.get(token[1], ()):
            end = token.start() + length
            kind = phrases.get(text[token.start() : end])
            is_whole = not text[end : end + 1].isalnum()
            if kind and is_whole and (end >= token.end() or token[0] not in self._standins.names.values()):
                return end, kind
        return 0, ""

    def _prepared_phrases(self) -> dict[str, str]:
        if self._phrases is None:
            self._phrases = {}
            lengths: dict[str, set[int]] = {}
            for learned, kind in self._learned.items():
                for spelling in dict.fromkeys((learned, json.dumps(learned)[1:-1])):
                    shaped = self._replace_shapes(spelling)
                    tokens = [token for token in _TOKEN.finditer(shaped) if token[1]]
                    if tokens and shaped not in self._standins.names.values():
                        phrase = shaped[tokens[0].start() : tokens[-1].end()]
                        self._phrases[phrase] = kind
                        lengths.setdefault(tokens[0][1], set()).add(len(phrase))
            self._lengths = {word: sorted(match, reverse=True) for word, match in lengths.items()}
        return self._phrases

    def _replace_shapes(self, text: str) -> str:
        """Replace certificates, addresses and URLs, and the names of hosts, groups, pools and zones."""
        placeholder = self._standins.placeholder
        text = re.sub(r"(?<!\\)(?:\\u[0-9a-f]{4})+", _unescape_letters, text)
        text = re.sub(_PEM, REMOVED, text)
        text = re.sub(_FINGERPRINT, lambda match: placeholder("certificate", match[0]), text)
        text = re.sub(_DISTINGUISHED_NAME, lambda match: match[1] + placeholder("name", match[2]), text)
        configured = sorted(self._mail_addresses, key=len, reverse=True)
        text = re.sub("|".join([_MAIL, *map(re.escape, configured)]), lambda match: placeholder("mail", match[0]), text)
        text = re.sub(
            _DOMAIN, lambda match: match[0] if match[0] in PUBLIC_SERVERS else placeholder("server", match[0]), text
        )
        return self._standins.text(text)


def _unescape_letters(escapes: Match[str]) -> str:
    """Decode JSON escapes of non-ASCII letters, which would otherwise hide those letters from every pattern."""
    letters = str(json.loads(f'"{escapes[0]}"'))
    return letters if letters.isprintable() and min(letters) > "\x7f" else escapes[0]


def without_comments(source: str) -> str:
    """Return YAML without its comments. Raises yaml.YAMLError."""
    import yaml

    pieces: list[str] = []
    done = 0
    for token in yaml.scan(source):
        assert token.start_mark and token.end_mark  # the scanner marks every token
        start = max(token.start_mark.index, done)
        end = max(token.end_mark.index, done)
        pieces += re.sub(r"[ \t]*#.*", "", source[done:start]), source[start:end]
        done = end
    return "".join(pieces)

"""Decodes clp.conf. An XML parser cannot do that itself: it knows neither multi-byte encodings nor the name SJIS."""

import codecs
import re
from typing import NamedTuple

from sundog.clusterpro.importer.errors import InputFault, InputRefused
from sundog.config.fields import quoted
from sundog.messages import msg

#: The codecs to try for each encoding. The later ones add vendor characters, such as circled digits.
_CODECS = {
    "UTF-8": ("utf_8",),
    "EUC-JP": ("euc_jp", "euc_jis_2004"),
    "Shift_JIS": ("shift_jis", "cp932"),
    "GB2312": ("gb18030",),
    "ISO-8859-1": ("latin_1",),
    "ASCII": ("ascii",),
}
#: The names that files declare, in lower case and without punctuation.
_DECLARED_NAMES = {
    **dict.fromkeys(("utf8", "utf16"), "UTF-8"),  # real UTF-16 is recognised before the declaration is read
    **dict.fromkeys(("eucjp", "xeucjp", "eucjpms", "ujis", "cp51932"), "EUC-JP"),
    **dict.fromkeys(("sjis", "shiftjis", "xsjis", "cp932", "ms932", "windows31j", "pck"), "Shift_JIS"),
    **dict.fromkeys(("gb2312", "gbk", "gb18030", "euccn"), "GB2312"),
    **dict.fromkeys(("iso88591", "latin1", "windows1252"), "ISO-8859-1"),
    **dict.fromkeys(("ascii", "usascii", "646"), "ASCII"),
}
_DECLARATION = re.compile(rb"""\s*<\?xml[^>]{0,100}?encoding\s*=\s*["']([^"'>]{0,60})["']""")
#: The signatures of gzip, compress, bzip2, xz, zip and tar.
_ARCHIVE = re.compile(rb"\x1f[\x8b\x9d]|BZh|\xfd7zXZ|PK\x03\x04|.{257}ustar[\0 ]", re.DOTALL)


class DecodedText(NamedTuple):
    """`encoding` is the one that was used. It differs from `declared` if the file was converted or mislabelled."""

    text: str
    encoding: str
    declared: str


def decode(data: bytes, file: str) -> DecodedText:
    """Decode the bytes of clp.conf. Raises InputRefused."""
    if _ARCHIVE.match(data) and not _DECLARATION.match(data):
        remedy = msg("unpack it, and name the folder that has clp.conf")
        raise InputRefused(file, [InputFault("archive", 1, 1, msg("the file is an archive, or is compressed"), remedy)])
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        try:
            return DecodedText(data.decode("utf-16"), "UTF-16", "UTF-16")
        except UnicodeDecodeError:
            raise _refusal(file, 1, msg("the file begins as UTF-16, but is cut off or damaged")) from None
    data = data.removeprefix(codecs.BOM_UTF8)
    match = _DECLARATION.match(data)
    name = match[1].decode("ascii", "replace") if match else "UTF-8"
    declared = _DECLARED_NAMES.get(re.sub(r"[^a-z0-9]", "", name.lower()))
    if data.isascii():
        return DecodedText(data.decode(), declared or "ASCII", declared or "ASCII")
    if declared is None:
        raise _refusal(file, 1, msg("the encoding {encoding} is not known", encoding=quoted(name)))
    for encoding in (_guess_encoding(data, declared), declared):
        text = _try_decode(data, encoding)
        if text is not None:
            return DecodedText(text, encoding, declared)
    position = _first_invalid_byte(data, declared)
    line = data.count(b"\n", 0, position) + 1
    raise _refusal(file, line, msg("byte 0x{byte:02x} is not {declared} text", byte=data[position], declared=declared))


def _guess_encoding(data: bytes, declared: str) -> str:
    """Return the encoding that the text most resembles, because editors convert a file and keep its declaration.

    A declaration that fits the bytes yields only to UTF-8, unless it is Shift_JIS, which fits most EUC-JP too.
    """
    from charset_normalizer import from_bytes

    is_credible = declared != "Shift_JIS" and _try_decode(data, declared) is not None
    candidates = (declared, "UTF-8") if is_credible else ("UTF-8", "EUC-JP", "Shift_JIS")
    by_codec = {codec: encoding for encoding in candidates for codec in _CODECS[encoding]}
    match = from_bytes(data, cp_isolation=list(by_codec), preemptive_behaviour=False).best()
    return by_codec[match.encoding] if match else declared


def _try_decode(data: bytes, encoding: str) -> str | None:
    for codec in _CODECS[encoding]:
        try:
            return data.decode(codec)
        except UnicodeDecodeError:
            continue
    return None


def _first_invalid_byte(data: bytes, encoding: str) -> int:
    try:
        data.decode(_CODECS[encoding][-1])
    except UnicodeDecodeError as error:
        return error.start
    return 0


def _refusal(file: str, line: int, text: str) -> InputRefused:
    remedy = msg("save the file as UTF-8, or fetch it again with 'clpcfctrl --pull'")
    return InputRefused(file, [InputFault("encoding", line, 1, text, remedy)])

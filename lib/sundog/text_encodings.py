"""Decodes text that does not declare its encoding, such as a script or its output on a Japanese host."""

#: The encodings of the locales ja_JP.eucJP, without and with vendor characters, and ja_JP.PCK. A short text is often
#: plausible in several of them. EUC-JP then wins, because most of it is also valid Shift_JIS, and the reverse is rare.
JAPANESE_ENCODINGS = ["euc_jp", "euc_jis_2004", "cp932"]


def decode_text(data: bytes) -> str:
    """Decode UTF-8, or else a Japanese encoding. If none fits, the bytes that are not UTF-8 become U+FFFD."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        from charset_normalizer import from_bytes

    matches = from_bytes(data, cp_isolation=JAPANESE_ENCODINGS, threshold=1.0, preemptive_behaviour=False)
    match = min(matches, key=lambda match: JAPANESE_ENCODINGS.index(match.encoding), default=None)
    return str(match) if match else data.decode(errors="replace")

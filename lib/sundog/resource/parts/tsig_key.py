"""Reads a TSIG key from the files that `nsupdate -k` takes. Import this module late, because dnspython is large."""

import re

import dns.exception
import dns.tsig

_MAX_BYTES = 1 << 16
_TOKEN = re.compile(r""""([^"]*)"|(?:#|//)[^\n]*|/\*.*?\*/|([^\s{};"]+)""", re.DOTALL)
#: The numbers that dnssec-keygen used for these algorithms before BIND 9.13.
_ALGORITHMS = {
    "157": "hmac-md5",
    "161": "hmac-sha1",
    "162": "hmac-sha224",
    "163": "hmac-sha256",
    "164": "hmac-sha384",
    "165": "hmac-sha512",
}


def read_key(path: str) -> dns.tsig.Key | None:
    """Return the key, or None if the file has none that can sign a query. nsupdate reports what is wrong with it."""
    try:
        name, algorithm, secret = _read_fields(path)
        full_name = dns.tsig.HMAC_MD5 if algorithm.lower() == "hmac-md5" else algorithm
        key = dns.tsig.Key(name, secret, full_name)
        dns.tsig.get_context(key)  # type: ignore[no-untyped-call]
    except (OSError, ValueError, LookupError, NotImplementedError, dns.exception.DNSException):
        return None
    return key


def _read_fields(path: str) -> tuple[str, str, str]:
    """Read a `key` statement of named.conf, or the KEY record of a pair of files K*.key and K*.private."""
    text = _read_text(path)
    if text.startswith("Private-key-format"):
        text = _read_text(path.removesuffix(".private") + ".key")
    record = re.search(r"(?m)^([^;\s]+) IN KEY \d+ \d+ (\d+) (.*)", text)
    if record:
        return record[1], _ALGORITHMS[record[2]], record[3]
    words = [quoted or bare for quoted, bare in _TOKEN.findall(text) if quoted or bare]
    fields = dict(zip(map(str.lower, words[::2]), words[1::2]))
    return fields["key"], fields["algorithm"], fields["secret"]


def _read_text(path: str) -> str:
    with open(path, encoding="ascii", errors="replace") as file:
        return file.read(_MAX_BYTES)

"""Derives small documents from the schema, which together use every key, type and form of a value."""

import re
from functools import cache

from sundog.config import schema_shapes as shapes
from unit.compatibility.released_parser import to_node

#: Every value type gets these, besides its own words, bounds and examples. Add a sample for a new syntax.
_WORDS = """
a A a-b a_b a.b a:b a/b a/b/c scripts/a a@b a,b a=b a+b /a /a/b/ a.example.com ann@example.com * any all none auto
default never on off true false yes no 0 1 2 10 100 1000 65535 -1 0.5 50% 1K 1M 64M 1G 1T 1P 0s 1ms 500ms 1s 2s 10s 1m
5m 9m 541s 29m 1741s 1h 6h 1d 30d 10.0.0.1 fd00::1 10.0.0.1:80 [fd00::1]:80 a.example.com:80 10.0.0.0/24 10.0.0.9/24
fd00::/64 fd00::9/64 http://a.example.com/ https://a.example.com:8443/b /dev/rdsk/c0t1d0s6 02:00-04:00 2:8:20:1:2:3
"""
SCALARS = (*_WORDS.split(), "a b", "/a b", "sha256:" + "ab" * 32)
#: A section needs one key of such a pair, although its shape does not say so.
_ALTERNATIVES = (("device", "devices"), ("disks", "devices"))


def read(shape, value):
    """Return the report of today's parser on a value."""
    report = shapes.ProblemCollector("cluster.yaml", dict)
    shape.read(to_node(value), report, shapes.TOP)
    return report


@cache
def list_scalars(shape):
    """Return valid values of a shape that reads a scalar, the oldest first."""
    if isinstance(shape, shapes.Integer):
        own = [str(number) for number in (*getattr(shape, "known", ()), shape.low, shape.high)]
    elif isinstance(shape, shapes.Scalar):
        kind = shape.kind
        bounds = [f"{getattr(kind, name):.3f}s" for name in ("least_s", "most_s") if hasattr(kind, name)]
        examples = re.split(r"[,;:] | or ", kind.example)
        own = [*getattr(kind, "allowed", ()), *kind.values_since, *examples, *bounds]
    else:
        own = []
    reports = {text: read(shape, text) for text in (*own, *SCALARS)}
    valid = [text for text, report in reports.items() if not report.failed]
    assert valid, f"add a valid value of {shape} to SCALARS"
    return sorted(valid, key=lambda text: max(reports[text].setting_formats.values(), default=1))


def list_samples(shape, seen):
    """Yield (PLACE, VALUE) for the valid values of a shape, beginning with a minimal one.

    Many types share some keys. `seen` holds the IDs of the shapes that have had all their values, and now get one.
    """
    if isinstance(shape, shapes.Section):
        yield from _list_section_samples(shape, seen, {})
    elif isinstance(shape, shapes.Typed):
        for name, section in sorted(shape.kinds.items(), key=lambda kind: kind[1].since):
            for place, value in _list_section_samples(section, seen, {"type": name}):
                yield f"<{name}>{place}", value
    elif isinstance(shape, shapes.Switch):
        yield from list_samples(shape.section, seen)
        yield from list_samples(shapes.OnOff(), seen)
    elif isinstance(shape, shapes.Named):
        first, *others = list_scalars(shapes.Scalar(shape.names))
        yield from ((f".*{place}", {first: value}) for place, value in list_samples(shape.item, seen))
        yield from ((f".* = {name}", {name: _minimal(shape.item)}) for name in others)
        if not shape.least:
            yield " = {}", {}
    elif isinstance(shape, shapes.ListOf):
        yield from ((place, [value] * max(shape.least, 1)) for place, value in list_samples(shape.item, seen))
        if not shape.least:
            yield " = []", []
        if isinstance(shape, shapes.ListOrWord):
            yield f" = {shape.word}", shape.word
    else:
        texts = list_scalars(shape)
        yield from ((f" = {text}", text) for text in texts)
        for form in (texts[:1], texts[:2], {"east": texts[0]}):
            if not read(shape, form).failed:
                yield f" = {form}", form


def _minimal(shape):
    return next(list_samples(shape, set()))[1]


def _list_section_samples(section, seen, fixed):
    keys = {name: key for name, key in section.keys.items() if name not in fixed}
    required = {**fixed, **{name: _minimal(key.shape) for name, key in keys.items() if key.required}}
    one_of = next((names for names in _ALTERNATIVES if set(names) <= set(keys)), section.one_of)
    minimal = {**required, **{name: _minimal(keys[name].shape) for name in one_of[:1]}}
    yield "", minimal
    for name, key in keys.items():
        is_repeated = id(key.shape) in seen
        seen.add(id(key.shape))
        for place, value in list_samples(key.shape, seen):
            yield f".{name}{place}", {**(required if name in one_of else minimal), name: value}
            if is_repeated:
                break

"""Reads configurations with the parser of any release, and prints the error of each, or "".

usage: released_parser.py LIBRARY < LIST

An item of the JSON list is [TEXT, FILES] for the whole parser, or a document. Only the keys and values of a document
are read, so they need not make sense together.
"""

import difflib
import importlib
import json
import sys
from functools import cache

from yaml.error import Mark
from yaml.nodes import MappingNode, ScalarNode, SequenceNode
from yaml.resolver import Resolver

_MARK = Mark("", 0, 0, 0, None, 0)


@cache
def _find_tag(text):
    return Resolver().resolve(ScalarNode, text, (True, False))


def to_node(value):
    """Return the YAML nodes of a document whose scalars are unquoted. That is much faster than parsing a text."""
    if isinstance(value, dict):
        return MappingNode(
            Resolver.DEFAULT_MAPPING_TAG, [(to_node(key), to_node(item)) for key, item in value.items()], _MARK, _MARK
        )
    if isinstance(value, list):
        return SequenceNode(Resolver.DEFAULT_SEQUENCE_TAG, [to_node(item) for item in value], _MARK, _MARK)
    return ScalarNode(_find_tag(value), value, _MARK, _MARK)


def main(library):
    sys.path.insert(0, library)
    load = importlib.import_module("sundog.config.load")
    assert load.__file__.startswith(library)
    shapes = importlib.import_module("sundog.config.shape")
    types = importlib.import_module("sundog.resource").parameters()
    difflib.get_close_matches = lambda *_: []  # suggestions for unknown keys are slow
    top = load.schema.cluster(types)

    def find_error(item):
        if isinstance(item, dict):
            report = shapes.Report("cluster.yaml", dict)
            top.read(to_node(item), report, shapes.TOP)
            return str(report.problems[0]) if report.failed else ""
        try:
            load.parse(item[0], name="cluster.yaml", types=types, files=item[1])
        except load.ConfigError as error:
            return str(error)
        return ""

    json.dump([find_error(item) for item in json.load(sys.stdin)], sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])

"""Decodes frame bodies with the codec of a release, and prints those that it refuses.

usage: released_codec.py LIBRARY < LIST, where the JSON list has each body in hexadecimal digits
"""

import importlib
import json
import sys


def main(library):
    sys.path.insert(0, library)
    codec = importlib.import_module("sundog.net.codec")
    assert codec.__file__.startswith(library)
    refused = []
    for body in map(bytes.fromhex, json.load(sys.stdin)):
        try:
            codec.unpack_body(body)
        except codec.FrameError as error:
            refused.append(f"{error}: {body!r}")
    json.dump(refused, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])

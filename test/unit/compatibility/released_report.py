"""Renders the incident on the standard input with the library in the first argument, as `sundog incident show` does."""

import json
import sys

if __name__ == "__main__":
    sys.path.insert(0, sys.argv[1])
    from sundog.incident.render import render_report

    json.dump(render_report(json.load(sys.stdin), str), sys.stdout)

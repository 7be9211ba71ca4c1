"""The size of the package's files, with byte code for the machine's own Python."""

import sys
import time

from bench.plan import Figures, Plan
from sunlab import image, layer_cache


def measure(plan: Plan) -> Figures:
    figures = Figures()
    with image._build_tools() as (layout, wheels), layer_cache.locked(image.CACHE):
        carried = wheels.fetch(image.CACHE / "wheels")
        for tree in plan.trees:
            source = layout.Source(tree.top, tree.top / "lib")
            release = layout.Release(tree.name, "lab", time.strftime("%Y-%m-%d"))
            actions = layout.lay_out(source, release, carried, [sys.executable], tree.proto)
            whole, least = layout.measure_footprint(actions, tree.proto)
            figures.add(tree.name, {"With all facets off, MB": least / 2**20, "The whole package, MB": whole / 2**20})
    return figures

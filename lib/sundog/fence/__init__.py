"""Ways to be sure that a node is off, or cannot write. Each file is a type of fence device (sundog/kinds.py).

Besides `Params`, `TITLE` and `EXAMPLE` a type has `device(level, node, me)`, which gives its parts.device.Device.
It may have:
* `BARS`: it keeps the node from its disks and leaves it running; `BY_HAND`: an operator stands in for a device;
* `KEYS` and `build(spec, cluster)`, where its keys are more than annotations can say;
* `check(node, spec, report)`: mistakes of its own; `identity(spec)`: what no two nodes may share, else its `address`;
* `label(params)`: what messages call it; `takes_s(params)`: its time, where that is longer than the usual timeout.

All calls of a device block, bounded by the patience that they are given (seconds); none retries, chooses or logs.
"""

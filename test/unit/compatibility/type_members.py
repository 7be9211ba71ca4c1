"""Prints the operations of the interfaces of types with their parameters, and their traits with null, as JSON.

usage: type_members.py LIBRARY < INTERFACES
"""

import inspect
import json
import sys
from pkgutil import resolve_name

sys.path.insert(0, sys.argv[1])
members = {}
for interface in map(resolve_name, json.load(sys.stdin)):
    for name, value in vars(interface).items():
        if name in interface.list_names():
            parameters = list(inspect.signature(value).parameters) if inspect.isfunction(value) else None
            members[f"{interface.__name__}.{name}"] = parameters
json.dump(members, sys.stdout)

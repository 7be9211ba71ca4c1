"""Loads a daemon from one library, switches to another, and performs every import that is inside a function.

usage: late_imports.py OLD_LIBRARY NEW_LIBRARY DAEMON_MODULE

Prints the modules that were loaded late. Fails if an import fails, or if code uses a name that a module lacks.
"""

import ast
import importlib
import sys
from pathlib import Path
from types import ModuleType
from unittest import mock

#: A daemon has loaded the types that its configuration names.
RESOURCE_TYPES = ("exec", "floating_ip", "vnic", "zone", "zpool")
#: Names that the release imports only while it reads a configuration or starts, not while it runs.
AT_START = ("sundog.config.load", "sundog.resource")
#: Functions that the released daemons never call. SMF methods and commands do, but those are new processes.
NOT_IN_DAEMONS = ("mount_and_share", "mount_missing", "_mount_missing", "running_groups")


def loaded_modules():
    return {name: module for name, module in list(sys.modules.items()) if name.startswith("sundog")}


def run_imports(module):
    """Run all imports of sundog in a module's source, and check the attributes that it uses of imported modules."""
    tree = ast.parse(Path(module.__file__).read_text(encoding="utf-8"))
    tree.body = [node for node in tree.body if getattr(node, "name", None) not in NOT_IN_DAEMONS]
    for function in [tree, *(node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))]:
        nodes = list(ast.walk(function))
        namespace = {}
        for node in function.body if function is tree else nodes:
            if isinstance(node, ast.ImportFrom) and node.module.startswith("sundog") and node.module not in AT_START:
                exec(ast.unparse(node), namespace)
        shadowed = {node.arg for node in nodes if isinstance(node, ast.arg)}
        shadowed |= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
        for node in nodes:
            name = getattr(node.value, "id", None) if isinstance(node, ast.Attribute) else None
            if name not in shadowed and isinstance(namespace.get(name), ModuleType):
                getattr(namespace[name], node.attr)


def use_shared_classes():
    """Run late-loaded code that reads members of classes which the coordinator has loaded in their released form."""
    from sundog.link.zookeeper import ZooKeeper

    from sundog.resource.parts import zoneneeds

    assert zoneneeds.zonepath_parent.is_checked_by("ipkg")
    ensemble = mock.Mock(servers=["server:2181"], path="/sundog")
    with mock.patch("sundog.quorum.zookeeper.require_client"), mock.patch("sundog.quorum.zookeeper.Ensemble"):
        assert ZooKeeper(ensemble, "shop", b"key", 1).life == ""


def main(old_library, new_library, daemon):
    sys.path.insert(0, old_library)
    for name in (daemon, *(f"sundog.resource.{name}" for name in RESOURCE_TYPES)):
        importlib.import_module(name)
    running = loaded_modules()
    if "sundog.aliases" in running:
        running["sundog.aliases"].read_table()  # any import that fails makes a daemon keep the table of its release
        running["sundog.aliases"]._TABLE = f"{new_library}/sundog/aliases.txt"
    for module in running.values():
        if hasattr(module, "__path__"):
            module.__path__[:] = [path.replace(old_library, new_library) for path in module.__path__]
    for module in running.values():
        run_imports(module)
    late = {name: module for name, module in loaded_modules().items() if name not in running}
    for name, module in late.items():
        if name != module.__name__:
            run_imports(module)
    if daemon == "sundog.daemon.main":
        use_shared_classes()
    sys.stdout.write(" ".join(late))


if __name__ == "__main__":
    main(*sys.argv[1:])

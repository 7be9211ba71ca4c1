"""The lab: Solaris-like hosts on one Linux machine. Released module names stay valid where a file is in a sub-folder.

Every command of a node imports this file, so it imports nothing that is not loaded already.
"""

import sys

#: Sub-folder -> its modules that can also be imported from the folder above.
_ALSO_ABOVE = {
    "sunlab.disks": "array drives",
    "sunlab.nfs": "nas",
    "sunlab.smf.restarter": "context contracts delegate graph machine methods notices orders spec throttle tokens unit",
    "sunlab.smf.configd": "authorise dtd fmri manifest properties repository store upgrade",
    "sunlab.smf.editor": "batch bundle entities export layer notify propedit svccfg",
    "sunlab.smf.tools": "causes explain help listing requires svcadm svcprop svcs synch",
    "sunlab.zones.editor": "checks editing language session show",
    "sunlab.zones.install": "brandhooks copying environment hostdata root zbe",
    "sunlab.zones.boot": "assembly birth bootargs console links scratch",
}


class _Aliases:
    """The last finder of sys.meta_path: it is asked only for what no file has."""

    def find_spec(self, name: str, path: object, target: object = None) -> object:
        above, _, module = name.rpartition(".")
        for folder, modules in _ALSO_ABOVE.items():
            if folder.rpartition(".")[0] == above and module in modules.split():
                from importlib.machinery import ModuleSpec

                return ModuleSpec(name, self, loader_state=f"{folder}.{module}")  # type: ignore[arg-type]
        return None

    def create_module(self, spec: object) -> None:
        return None

    def exec_module(self, module: object) -> None:
        spec = vars(module)["__spec__"]
        sys.modules[spec.name] = __import__(spec.loader_state, fromlist=["__name__"])


sys.meta_path.append(_Aliases())  # type: ignore[arg-type]

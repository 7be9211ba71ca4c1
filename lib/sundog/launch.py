"""Runs a module like `python -m`, but never from the current directory: python -I launch.py -m MODULE [ARGUMENT…].

It finds the library beside this file. runpy is not used, because its imports take as long as the start of Python.

A process that outlives an upgrade, such as the follower of an application, may run this file with the Python of an
earlier release. The file must therefore keep its path, and compile on Python 3.9.
"""

import gc
import sys
from os.path import abspath, dirname

#: Runs a module of the IPS package, with a Python that suits the installed release.
PACKAGED_PYTHON = "/usr/lib/sundog/python"


def restart_with_supported_python() -> None:
    """Only the interpreter's path is asked for: in the middle of an upgrade, that script may still choose this one."""
    import os

    with os.popen(f"{PACKAGED_PYTHON} --best") as answer:
        python = answer.read().strip()
    if not python:
        sys.exit("sundog: Python 3.13 or later is needed")
    os.execv(python, [python, "-IS" if sys.flags.no_site else "-I", *sys.argv])


def run(name: str) -> None:
    package = name.rpartition(".")[0]
    path = __import__(package, fromlist=["__path__"]).__path__ if package else None
    spec = next(filter(None, (finder.find_spec(name, path) for finder in sys.meta_path)), None)
    if spec is None or spec.submodule_search_locations is not None:
        sys.exit(f"sundog: there is no module {name} to run")
    main = type(sys)("__main__")
    vars(main).update(__file__=spec.origin, __package__=package, __spec__=spec, __loader__=spec.loader)
    sys.modules["__main__"] = main
    sys.argv[0] = str(spec.origin)
    exec(spec.loader.get_code(name), vars(main))  # type: ignore[union-attr]


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "-m":
        sys.exit("usage: python [-S] -m MODULE [ARGUMENT…]")
    if sys.version_info < (3, 13):  # noqa: UP036
        restart_with_supported_python()
    sys.path.insert(0, dirname(dirname(abspath(__file__))))
    if sys.path[0] == "/usr/lib/sundog/lib":
        sys.dont_write_bytecode = True  # only bytecode.py writes there
    module = sys.argv[2]
    del sys.argv[1:3]
    from sundog import _facets

    sys.meta_path.append(_facets.LastFinder())
    try:
        run(module)
    except ModuleNotFoundError as error:
        if not hasattr(error, "remedy"):
            raise
        sys.stderr.write(f"sundog: {error}\n")
        sys.exit(96)  # SMF does not retry
    finally:
        gc.freeze()  # otherwise Python scans all modules for garbage several times at exit

"""Imports recorded modules and prints, as JSON, what is missing. test_modules.py runs it in a separate process.

Standard input is a JSON object that maps each module path to the names of its functions and classes.
"""

import importlib
import json
import sys

#: The libraries of the extras in setup.py that a module may import at its top.
OPTIONAL_LIBRARIES = ("pg8000", "scramp", "smb", "smbprotocol", "spnego")


def find_missing(recorded):
    import_errors = {}
    missing_names = []
    for path, names in recorded.items():
        try:
            module = importlib.import_module(path)
        except (Exception, SystemExit) as error:  # noqa: BLE001 (every failure is reported with its module)
            # A module that asks for an absent optional library exists, but its names cannot be checked.
            if not (isinstance(error, ModuleNotFoundError) and error.name in OPTIONAL_LIBRARIES):
                import_errors[path] = repr(error)
            continue
        # A constant or a submodule that has taken the name does not replace a function or class.
        missing_names += [f"{path}.{name}" for name in names if not callable(getattr(module, name, None))]
    return {"import_errors": import_errors, "missing_names": missing_names}


if __name__ == "__main__":
    json.dump(find_missing(json.load(sys.stdin)), sys.stdout)

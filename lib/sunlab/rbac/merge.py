"""The method of svc:/system/rbac on illumos, which merges the fragments into the databases. Solaris 11.4 does not need
it.

An entry of a fragment replaces the entries of the same name. It stays in the database after its fragment is removed.
"""

import os

from sunlab.platform import here
from sunlab.rbac.files import FILES, list_fragments, read_lines


def merge_lines(local: list[str], pieces: list[list[str]]) -> list[str]:
    """Return the new file: the local lines that no fragment replaces, and then the fragments' lines."""
    fragment_lines = [line.rstrip("\n") + "\n" for piece in pieces for line in piece if line.strip() and line[0] != "#"]
    replaced = {line.partition(":")[0] for line in fragment_lines} - {"root"}
    kept = [line.rstrip("\n") + "\n" for line in local if line.partition(":")[0] not in replaced]
    return kept + [line for line in dict.fromkeys(fragment_lines) if line not in kept]


def main(root: str = "/") -> None:
    if here().rbac_reads_fragments:
        return
    for kind, name in FILES.items():
        path = root + name
        old = read_lines(path)
        new = merge_lines(old, [read_lines(fragment) for fragment in list_fragments(root, kind)])
        if new != old:
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(f"{path}.new", "w", encoding="utf-8") as file:
                file.writelines(new)
            os.rename(f"{path}.new", path)


if __name__ == "__main__":
    main()

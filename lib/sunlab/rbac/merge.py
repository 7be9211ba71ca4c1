"""The method of svc:/system/rbac on illumos, which merges the fragments into the databases. Solaris 11.4 does not need
it.

The lines above the mark belong to the administrator and are kept. Those below it are regenerated.
"""

import os

from sunlab.platform import here
from sunlab.rbac.files import FILES, list_fragments, read_lines

MARK = "# Below: merged from the fragments by svc:/system/rbac; changes here are lost.\n"


def merge_lines(local: list[str], pieces: list[list[str]]) -> list[str]:
    """Return the new file: the local lines, the mark, and each fragment line that is not already present."""
    kept: list[str] = []
    for line in local:
        if line == MARK:
            break
        kept.append(line if line.endswith("\n") else line + "\n")
    fragment_lines = [line.rstrip("\n") + "\n" for piece in pieces for line in piece if line.strip() and line[0] != "#"]
    new_lines = [line for line in dict.fromkeys(fragment_lines) if line not in kept]
    return [*kept, MARK, *new_lines] if new_lines else kept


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

"""Names the store of a copy. Stop methods and probes need that, and must not pay for importing model.py."""

from collections.abc import Iterable


def store_name(root: str) -> str:
    """Return the name of Sundog's own dataset beside `root`. It has the completion record and the data kept aside."""
    return f"{root}.sundog"


def drill_name(dataset: str) -> str:
    """Return the dataset in the store that contains the clones of a drill."""
    return f"{store_name(dataset)}/drill"


def is_of_drill(name: str, store: str) -> bool:
    return store.endswith(store_name("")) and f"{name}/".startswith(f"{store}/drill/")


def is_in_copy(name: str, roots: Iterable[str]) -> bool:
    """Return whether a dataset is in one of these replicated trees, or in its store."""
    return any(f"{name}/".startswith((f"{root}/", f"{store_name(root)}/")) for root in roots)

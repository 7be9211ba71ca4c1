"""Names the store of a copy. Stop methods and probes need that, and must not pay for importing model.py."""


def store_name(root: str) -> str:
    """Return the name of Sundog's own dataset beside `root`. It has the completion record and the data kept aside."""
    return f"{root}.sundog"

"""A line for the log that SMF keeps of a service: a file below /var, to which standard error leads."""
import os


def harmless(text: str) -> str:
    """`text`, which may quote anything, without what a terminal would obey."""
    if text.replace("\n", "").isprintable():
        return text
    return "".join(c if c.isprintable() or c in "\n\t" else " " for c in text)


def log(text: str) -> None:
    """Say it if that can be done. A disk that is full, or fails, must stop nothing that is done besides.

    Not by sys.stderr: what that could not write fails again when the process ends, and changes its exit status.
    """
    try:
        os.write(2, f"{harmless(text)}\n".encode("utf-8", "backslashreplace"))
    except OSError:
        pass

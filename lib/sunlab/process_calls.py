"""Opens process descriptors, and starts a host's Python under another name.

Many commands of a host import this module, so it loads ctypes only when it needs it.
"""

import os

#: The installation of Python on a host; see host_python.py.
PYTHON_HOME = "/usr/lib/lab-python"
_PIDFD_OPEN = 434  # the same on every architecture


def open_pidfd(pid: int) -> int:
    """Return a descriptor that becomes readable when the process exits. Raises OSError.

    A Python that was built for older kernels, as those of conda-forge are, has no `os.pidfd_open`.
    """
    import ctypes

    descriptor = int(ctypes.CDLL(None, use_errno=True).syscall(_PIDFD_OPEN, pid, 0))
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


def exec_python(title: str, code: str, arguments: list[str], environment: dict[str, str]) -> None:
    """Replace this process with the host's Python, which `ps` shows as `title`. Never returns.

    Python finds its library by its own name, so under another name it needs PYTHONHOME.
    """
    argv = [title, "-PS", "-c", f"import os; del os.environ['PYTHONHOME']; {code}", *arguments]
    os.execve("/usr/bin/python3", argv, {**environment, "PYTHONHOME": PYTHON_HOME})

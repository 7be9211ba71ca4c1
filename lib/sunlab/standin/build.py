"""Compiles the stand-in libraries into a lab's image, under the names that they have on Solaris."""

import shutil
import subprocess
from pathlib import Path

HERE = Path(__file__).parent
LIBRARIES = {
    "libc.so.1": ("libc.c", "credentials.c", "python.c"),
    "libdlpi.so.1": ("libdlpi.c",),
    "libpam.so.1": ("libpam.c", "pamcred.c"),
    "libproject.so.1": ("libproject.c",),
}
#: Solaris headers that Linux lacks, or has with other numbers. solaris.h is installed in place of each.
HEADERS = (
    "sys/uadmin.h",
    "sys/dkio.h",
    "sys/dlpi.h",
    "sys/mnttab.h",
    "sys/contract.h",
    "libdlpi.h",
    "zone.h",
    "security/pam_appl.h",
    "priv.h",
    "project.h",
)


def install(image: Path) -> None:
    """Compile the libraries, and install them and their headers in `image`. Raise CalledProcessError if gcc fails."""
    directory = image / "usr/lib"
    directory.mkdir(parents=True, exist_ok=True)
    for name, sources in LIBRARIES.items():
        subprocess.run(
            [
                "gcc",
                "-shared",
                "-fPIC",
                "-Wall",
                f"-Wl,-soname,{name}",
                "-o",
                str(directory / name),
                *(str(HERE / source) for source in sources),
                "-ldl",
            ],
            check=True,
        )
    (directory / "libsocket.so.1").symlink_to("libc.so.1")
    for header in HEADERS:
        target = image / "usr/include" / header
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(HERE / "solaris.h", target)
    (image / "etc").mkdir(exist_ok=True)
    with open(image / "etc/ld.so.preload", "a", encoding="ascii") as preloaded:
        preloaded.write("/usr/lib/libc.so.1\n")

"""Adds the file servers to a lab's image. Their services replace the ones that only keep a table."""

import shutil
import subprocess
from pathlib import Path

from sunlab import image
from sunlab.fileserver import nfs_server, smb_server
from sunlab.storage import shares

HERE = Path(__file__).parent


def install(root: Path) -> None:
    """Install the services in the image at `root`. Raises ImageError if the machine lacks a server."""
    if not all(map(shutil.which, (nfs_server.GANESHA, nfs_server.RPCBIND, smb_server.SMBD))):
        raise image.ImageError(
            "file-servers needs the Debian packages nfs-ganesha, nfs-ganesha-vfs and samba: bin/bootstrap test"
        )
    for name in ("nfs-server", "smb-server"):
        shutil.copyfile(HERE / f"{name}.xml", root / f"usr/lib/svc/manifest/network/{name}.xml")
    launcher = image.LAUNCHER.format(python=image.SYSTEM_PYTHON, name="file_server")
    image.write_script(root / shares.FILE_SERVER_METHOD.lstrip("/"), launcher)
    shim = root / nfs_server.SHIM.lstrip("/")
    subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-o", str(shim), str(HERE / "ganesha_shim.c")], check=True)
    for directory in (nfs_server.STATE_DIR, nfs_server.OLD_STATE_DIR, smb_server.ACCOUNTS_DIR, "/etc/samba"):
        (root / directory.lstrip("/")).mkdir(parents=True)
    (root / smb_server.CONFIGURATION.lstrip("/")).write_text(smb_server.GLOBAL_SECTION)

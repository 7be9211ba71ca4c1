"""The peculiarities of a host's C libraries and Python on which Sundog depends."""

import shlex
from collections.abc import Iterator

import pytest

from conformance.rows import both, illumos, row
from conformance.target import Target, folder
from conformance.zone import Zone
from sunlab.standin import abi

#: The newest supported Python.
PYTHON = "$(ls /usr/bin/python3.1[3-9] 2>/dev/null | sort -t. -k2n | tail -1)"
LIBC = "import ctypes, errno, os, socket\nlibc = ctypes.CDLL('libc.so.1', use_errno=True)\n"
NOBODY = "os.setuid(60001)\n"


def python(host: Target, program: str) -> str:
    return host.do(f"{PYTHON} -I -c {shlex.quote(program)}").strip()


@pytest.fixture
def place(host: Target) -> Iterator[str]:
    path = folder("libraries")
    host.do(f"rm -rf {path}; mkdir -m 755 {path}")
    yield str(path)
    host.do(f"rm -rf {path}")


@both
@row("LIB-ABI-01", "the headers that lib/sunlab/standin/abi.txt names")
def test_the_headers_have_the_numbers_and_layouts_that_ctypes_relies_on(host: Target) -> None:
    if host.run("command -v gcc && test -f /usr/include/libdlpi.h").status != 0:
        pytest.skip("this host has no gcc, or no system headers")
    host.do("gcc -m64 -fsyntax-only -x c -", abi.generate_assertions(abi.read_facts()))


@illumos
@row("LIB-SOCKET-MODE-01", "sockfs/socksubr.c, so_ux_lookup; libsocket/socket/weaks.c, sendto")
@pytest.mark.parametrize(("folder_mode", "outcome"), [(0o755, "sent"), (0o700, "EACCES")])
def test_socket_is_protected_by_its_directory_and_not_by_its_own_mode(
    host: Target, place: str, folder_mode: int, outcome: str
) -> None:
    assert (
        python(
            host,
            f"""{LIBC}import struct
path, sendto = '{place}/socket', ctypes.CDLL('libsocket.so.1', use_errno=True).sendto
receiver, sender = (socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) for _ in range(2))
receiver.bind(path)
os.chmod(path, 0o600)
os.chmod('{place}', {folder_mode})
{NOBODY}address = struct.pack('H108s', socket.AF_UNIX, path.encode())
sent = sendto(sender.fileno(), b'x', ctypes.c_size_t(1), 0, address, len(address))
print('sent' if sent == 1 else errno.errorcode[ctypes.get_errno()])""",
        )
        == outcome
    )


@both
@row("LIB-SOCKET-MOVED-01", "sockfs/socksubr.c, so_ux_lookup")
def test_a_socket_that_was_renamed_is_reached_through_a_symbolic_link(host: Target, place: str) -> None:
    assert (
        python(
            host,
            f"""import os, socket
receiver, sender = (socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) for _ in range(2))
receiver.bind('{place}/old')
os.rename('{place}/old', '{place}/new')
os.symlink('{place}/new', '{place}/old')
sender.sendto(b'hello', '{place}/old')
print(receiver.recv(9).decode())""",
        )
        == "hello"
    )


@illumos
@row("LIB-UDP-EXCLUSIVE-01", "inet/udp/udp.c, udp_do_bind")
@pytest.mark.parametrize(("exclusive", "outcome"), [(0, "bound"), (1, "EADDRINUSE")])
def test_a_user_can_bind_a_udp_port_in_use_unless_it_is_exclusive(host: Target, exclusive: int, outcome: str) -> None:
    assert (
        python(
            host,
            f"""{LIBC}first = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
first.setsockopt(socket.SOL_SOCKET, 0x1015, {exclusive})        # SO_EXCLBIND
first.bind(('127.0.0.1', 0))
{NOBODY}second = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
second.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
try:
    second.bind(first.getsockname())
    print('bound')
except OSError as error:
    print(errno.errorcode[error.errno])""",
        )
        == outcome
    )


@both
@row("LIB-UCRED-01", "getpeerucred(3C), ucred_get(3C)")
def test_getpeerucred_returns_the_effective_uid_and_the_zone(host: Target, place: str) -> None:
    assert (
        python(
            host,
            f"""{LIBC}server, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
server.bind('{place}/socket')
os.chmod('{place}/socket', 0o666)
server.listen()
os.seteuid(60001)
client.connect('{place}/socket')
os.seteuid(0)
accepted, peer = server.accept()[0], ctypes.c_void_p()
print(libc.getpeerucred(accepted.fileno(), ctypes.byref(peer)), libc.ucred_geteuid(peer), libc.ucred_getzoneid(peer))
""",
        )
        == "0 60001 0"
    )


@both
@row("LIB-RUN-01", "pkg/manifests/SUNWcs.mf, var/run; tmpfs/tmp_vfsops.c, tmp_mount")
def test_a_user_can_create_nothing_in_var_run(host: Target) -> None:
    assert python(host, f"import os\n{NOBODY}print(os.access('/var/run', os.W_OK))") == "False"


@both
@row("LIB-PRIV-01", "priv_set(3C), priv_ineffect; uadmin(2), EPERM")
def test_only_root_has_the_privilege_for_uadmin(host: Target) -> None:
    call = "print(libc.priv_ineffect(b'sys_config'))"
    assert (python(host, LIBC + call), python(host, LIBC + NOBODY + call)) == ("1", "0")


@both
@row("LIB-UNAME-01", "uname(1), uname(2)")
def test_only_the_version_of_solaris_begins_with_11(host: Target) -> None:
    version = python(host, "import os; print(os.uname().version)")
    assert version == host.do("uname -v").strip()
    assert version.startswith("11.") == (host.platform == "solaris11.4")


@illumos
@row("LIB-UADMIN-01", "uadmin(2), EPERM; common/syscall/uadmin.c, kadmin")
def test_uadmin_is_refused_to_a_user(host: Target) -> None:
    # AD_NOSYNC, which does not stop the host
    call = "print(libc.uadmin(5, 7, None), errno.errorcode[ctypes.get_errno()])"
    assert python(host, LIBC + NOBODY + call) == "-1 EPERM"


@illumos
@row("LIB-UADMIN-ZONE-01", "common/os/zone.c, zone_kadmin")
def test_a_zone_cannot_panic(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    for function in (7, 1):
        result = host.run(f"zlogin -S {zone.name} /sbin/uadmin 5 {function}")
        assert result.status == 1 and "uadmin: Operation not supported" in result.err
    assert zone.state() == "running"


@both
@row("PYTHON-MAKEDIRS-01", "omnios-build and solaris-userland, revert-makedirs.patch")
def test_makedirs_gives_its_mode_to_the_parents(host: Target, place: str) -> None:
    assert (
        python(host, f"import os\nos.makedirs('{place}/a/b', 0o700)\nprint(oct(os.stat('{place}/a').st_mode))")
        == "0o40700"
    )


@both
@row("PYTHON-FLOCK-01", "flock(3C) of illumos; solaris-userland, components/python/filelock/patches/testsuite.patch")
def test_flock_keeps_two_descriptors_of_one_process_apart_only_on_illumos(host: Target, place: str) -> None:
    assert python(
        host,
        f"""import fcntl
files = [open('{place}/lock', 'a+') for _ in range(2)]
try:
    for file in files:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    print('both')
except OSError:
    print('one')""",
    ) == ("one" if host.platform == "illumos" else "both")


@both
@row("PYTHON-LINUX-01", "omnios-build, disable_epoll.patch; sys/time_impl.h; sys/socket.h")
def test_python_has_no_linux_only_features(host: Target) -> None:
    assert (
        python(
            host,
            """import select, socket, sys, time
print(sys.platform, hasattr(select, 'epoll'), hasattr(time, 'CLOCK_BOOTTIME'), hasattr(socket, 'SO_PEERCRED'))
""",
        )
        == "sunos5 False False False"
    )

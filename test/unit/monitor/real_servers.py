"""Starts real servers from Debian's packages for the monitors to check, each on loopback and in its own directory."""

import ctypes
import os
import pwd
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from unit.ports import free_port

POSTGRES = max(Path("/usr/lib/postgresql").glob("*/bin"), default="/usr/lib/postgresql/absent")
TOMCAT = "/usr/share/tomcat10"
CLONE_NEWNET = 0x40000000
SECRET = "right"


class ServerSpec(NamedTuple):
    """A server and the monitor that checks it.

    `type` is the monitor type. `lay_out` writes the server's files and returns its command line. `wrong` holds
    parameters that the server refuses.
    """

    type: str
    program: str
    lay_out: Callable[[Path, int], list[str]]
    params: Mapping[str, str] = {}
    wrong: Mapping[str, str] = {}


def nginx(top: Path, port: int) -> list[str]:
    (top / "users").write_text(f"shop:{{PLAIN}}{SECRET}\n")
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    temporary = " ".join(f"{name}_temp_path {top}/{name};" for name in kinds)
    (top / "conf").write_text(
        f"daemon off; user root; pid {top}/pid; error_log {top}/log; events {{}}\nhttp {{ access_log off; {temporary}\n"
        f"server {{ listen 127.0.0.1:{port}; location / {{ auth_basic shop; auth_basic_user_file {top}/users; "
        f"root {top}/www; }} }} }}\n"
    )
    (top / "www").mkdir()
    (top / "www/index.html").write_text("Welcome to the shop")
    return ["/usr/sbin/nginx", "-e", f"{top}/log", "-c", f"{top}/conf"]


def vsftpd(top: Path, port: int) -> list[str]:
    (top / "empty").mkdir()
    (top / "conf").write_text(
        f"listen=YES\nbackground=NO\nlisten_address=127.0.0.1\nlisten_port={port}\nanonymous_enable=YES\n"
        f"local_enable=NO\nsecure_chroot_dir={top}/empty\nanon_root={top}/empty\nxferlog_enable=NO\nseccomp_sandbox=NO\n"
    )
    return ["/usr/sbin/vsftpd", str(top / "conf")]


def dovecot(protocol: str) -> Callable[[Path, int], list[str]]:
    def lay_out(top: Path, port: int) -> list[str]:
        (top / "conf").write_text(f"""base_dir = {top}/run
state_dir = {top}/state
log_path = {top}/log
protocols = {protocol}
ssl = no
disable_plaintext_auth = no
first_valid_uid = 1
mail_location = maildir:{top}/mail
passdb {{
  driver = static
  args = password={SECRET}
}}
userdb {{
  driver = static
  args = uid=mail gid=mail home={top}/mail
}}
service {protocol}-login {{
  inet_listener {protocol} {{
    address = 127.0.0.1
    port = {port}
  }}
}}
""")
        (top / "mail").mkdir()
        shutil.chown(top / "mail", "mail", "mail")
        return ["/usr/sbin/dovecot", "-F", "-c", str(top / "conf")]

    return lay_out


def slapd(top: Path, port: int) -> list[str]:
    (top / "data").mkdir()
    (top / "conf").write_text(
        f"include /etc/ldap/schema/core.schema\npidfile {top}/pid\ndatabase ldif\nsuffix dc=example,dc=com\n"
        f"directory {top}/data\nrootdn cn=shop,dc=example,dc=com\nrootpw {SECRET}\n"
    )
    entry = "dn: dc=example,dc=com\nobjectClass: dcObject\nobjectClass: organization\ndc: example\no: example\n"
    subprocess.run(["/usr/sbin/slapadd", "-f", f"{top}/conf"], input=entry.encode(), check=True, capture_output=True)
    return ["/usr/sbin/slapd", "-d", "0", "-f", str(top / "conf"), "-h", f"ldap://127.0.0.1:{port}"]


def named(top: Path, port: int) -> list[str]:
    (top / "zone").write_text(
        "$TTL 60\n@ IN SOA ns hostmaster 1 60 60 60 60\n@ IN NS ns\nns IN A 10.0.0.80\nwww IN CNAME ns\n"
    )
    (top / "conf").write_text(
        f'options {{ directory "{top}"; listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};\n'
        f'recursion no; pid-file none; session-keyfile "{top}/key"; dnssec-validation no; }};\ncontrols {{}};\n'
        f'zone "example.com" {{ type primary; file "{top}/zone"; }};\n'
    )
    return ["/usr/sbin/named", "-f", "-c", str(top / "conf")]


def postfix(top: Path, port: int) -> list[str]:
    for folder in ("conf", "queue", "data"):
        (top / folder).mkdir()
    shutil.chown(top / "data", "postfix")
    (top / "conf/main.cf").write_text(
        f"compatibility_level = 3.6\nqueue_directory = {top}/queue\ndata_directory = {top}/data\n"
        f"myhostname = mx.example.com\ninet_interfaces = 127.0.0.1\ninet_protocols = ipv4\n"
        f"mynetworks = 127.0.0.0/8\nmaillog_file = {top}/log\nmaillog_file_prefixes = {top}\n"
        "alias_maps =\nsmtpd_relay_restrictions = reject\nsmtpd_peername_lookup = no\n"
    )
    master = Path("/usr/share/postfix/master.cf.dist").read_text().splitlines()
    ours = (
        f"127.0.0.1:{port} inet n - n - - smtpd\n127.0.0.2:{port} inet n - n - - smtpd "
        "-o smtpd_delay_reject=no -o smtpd_helo_restrictions=reject"
    )
    (top / "conf/master.cf").write_text(
        "".join(
            (ours if line.startswith("smtp      inet") else line) + "\n" for line in master if not line.startswith("#")
        )
    )
    return ["/usr/sbin/postfix", "-c", str(top / "conf"), "start-fg"]


def smbd(top: Path, port: int) -> list[str]:
    folders = "".join(f"{name} directory = {top}/{name}\n" for name in ("lock", "state", "cache", "private", "pid"))
    (top / "conf").write_text(
        f"[global]\n{folders}ncalrpc dir = {top}/ncalrpc\ninterfaces = 127.0.0.1/8\n"
        f"bind interfaces only = yes\nsmb ports = {port}\nlog file = {top}/log\n"
        f"private dir = {top}/private\nload printers = no\nserver signing = mandatory\n"
        f"[files]\npath = {top}/files\nread only = no\n[archive]\npath = {top}/files\n"
    )
    for name in ("lock", "state", "cache", "private", "pid", "files"):
        (top / name).mkdir()
    shutil.chown(top / "files", "daemon")
    subprocess.run(
        ["/usr/bin/smbpasswd", "-c", f"{top}/conf", "-s", "-a", "daemon"],
        check=True,
        capture_output=True,
        input=f"{SECRET}\n{SECRET}\n".encode(),
    )
    return ["/usr/sbin/smbd", "--foreground", "--no-process-group", f"--configfile={top}/conf"]


def ganesha(top: Path, port: int) -> list[str]:
    """Needs `private_network`, as rpcbind has a fixed port."""
    (top / "files").mkdir()
    (top / "conf").write_text(f"""NFS_CORE_PARAM {{ Protocols = 3, 4; NFS_Port = {port}; Enable_RQUOTA = false;
    Mount_Path_Pseudo = true; Plugins_Dir = "{next(Path("/usr/lib").glob("*/ganesha"))}"; }}
NFSv4 {{ Graceless = true; RecoveryRoot = "{top}/recovery"; Only_Numeric_Owners = true; }}
NFS_KRB5 {{ Active_krb5 = false; }}
EXPORT {{ Export_Id = 1; Path = "{top}/files"; Pseudo = "/export/files"; Access_Type = RW; Squash = No_Root_Squash;
    SecType = sys; Protocols = 3, 4; FSAL {{ Name = VFS; }} }}
""")
    return [
        "/usr/bin/unshare",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
        "/bin/sh",
        "-ec",
        f"""
        for folder in /run /var/lib/nfs {top}/files; do mount -t tmpfs -o mode=755 tmpfs $folder; done
        mkdir -p /run/ganesha /run/rpcbind /var/lib/nfs/sm /var/lib/nfs/sm.bak; mkdir -m 700 {top}/files/private
        /sbin/rpcbind; /sbin/rpc.statd --no-notify
        exec /usr/bin/ganesha.nfsd -F -f {top}/conf -L STDERR -p /run/ganesha.pid""",
    ]


@contextmanager
def private_network() -> Iterator[None]:
    """Give this thread, and the processes that it starts, a private network namespace."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        assert libc.unshare(CLONE_NEWNET) == 0
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


def tomcat(top: Path, port: int) -> list[str]:
    for folder in ("conf", "temp", "webapps/shop", "webapps/broken/WEB-INF"):
        (top / folder).mkdir(parents=True)
    shutil.copy(f"{TOMCAT}/etc/web.xml", top / "conf")
    (top / "webapps/broken/WEB-INF/web.xml").write_text("<web-app>")
    (top / "conf/tomcat-users.xml").write_text(
        f'<tomcat-users><user username="shop" password="{SECRET}" roles="manager-script"/></tomcat-users>'
    )
    (top / "conf/server.xml").write_text(f"""<Server port="-1"><Service name="Catalina">
<Connector address="127.0.0.1" port="{port}"/><Engine name="Catalina" defaultHost="localhost">
<Realm className="org.apache.catalina.realm.MemoryRealm"/><Host name="localhost" appBase="webapps">
<Context path="/manager" docBase="{TOMCAT}-admin/manager" privileged="true"/></Host></Engine></Service></Server>""")
    return ["/usr/bin/env", f"CATALINA_BASE={top}", f"{TOMCAT}/bin/catalina.sh", "run"]


def postgres(top: Path, port: int) -> list[str]:
    user = as_user("postgres")
    shutil.chown(top, "postgres")
    (top / "password").write_text(SECRET)
    (top / "password").chmod(0o644)
    subprocess.run(
        [
            *user,
            f"{POSTGRES}/initdb",
            "-D",
            f"{top}/db",
            "-A",
            "scram-sha-256",
            "-U",
            "shop",
            "--no-sync",
            "--no-locale",
            "-E",
            "UTF8",
            f"--pwfile={top}/password",
        ],
        check=True,
        capture_output=True,
    )
    return [
        *user,
        f"{POSTGRES}/postgres",
        "-D",
        f"{top}/db",
        "-p",
        str(port),
        "-k",
        str(top),
        "-h",
        "127.0.0.1",
        "-F",
        "-c",
        "dynamic_shared_memory_type=mmap",
    ]


def mariadb(top: Path, port: int) -> list[str]:
    shutil.chown(top, "nobody")  # the package mariadb-server-core creates no account
    base = ["--no-defaults", f"--datadir={top}/db", "--user=nobody"]
    subprocess.run(["/usr/bin/mariadb-install-db", *base, "--skip-test-db"], check=True, capture_output=True)
    (top / "init").write_text(
        f"create database shop; create user shop@'127.0.0.1' identified by '{SECRET}'; "
        "grant all on shop.* to shop@'127.0.0.1';\n".replace("; ", ";\n")
    )
    (top / "init").chmod(0o644)
    return [
        "/usr/sbin/mariadbd",
        *base,
        f"--port={port}",
        "--bind-address=127.0.0.1",
        f"--socket={top}/socket",
        f"--pid-file={top}/pid",
        f"--init-file={top}/init",
        "--skip-name-resolve",
    ]


def expired_certificate(top: Path, owner: str) -> str:
    """Create a file with a key and a certificate that expired yesterday, and return its path."""
    subprocess.run(
        "umask 077; openssl ecparam -genkey -name prime256v1 -noout -out key && openssl x509 -new -key key "
        "-subj /CN=db -days -1 -out crt && cat key crt > tls.pem",
        shell=True,
        check=True,
        cwd=top,
    )
    shutil.chown(top / "tls.pem", owner)
    return str(top / "tls.pem")


def as_user(name: str) -> list[str]:
    found = pwd.getpwnam(name)
    return ["/usr/bin/setpriv", f"--reuid={found.pw_uid}", f"--regid={found.pw_gid}", "--clear-groups"]


LOGIN = {"user": "shop", "password_file": SECRET}
WRONG = {"user": "shop", "password_file": "wrong"}
SHARE = {"share": "/export/files", "level": "write"}
STRANGER = {"share": "/export/files/private", "uid": "1234"}
SOURCE = "Driver=PostgreSQL Unicode;Server=@HOST@;Port=@PORT@;Database=postgres;CommLog=0"
SERVERS: dict[str, ServerSpec] = {
    "postgresql": ServerSpec(
        "postgresql", f"{POSTGRES}/postgres", postgres, {**LOGIN, "database": "postgres", "level": "write"}, WRONG
    ),
    "odbc": ServerSpec("odbc", f"{POSTGRES}/postgres", postgres, {**LOGIN, "source": SOURCE, "level": "write"}, WRONG),
    "mysql": ServerSpec("mysql", "/usr/sbin/mariadbd", mariadb, {**LOGIN, "database": "shop", "level": "write"}, WRONG),
    "smb": ServerSpec(
        "smb",
        "/usr/sbin/smbd",
        smbd,
        {**LOGIN, "user": "daemon", "share": "files", "level": "write"},
        {"password_file": "wrong"},
    ),
    "nfs3": ServerSpec("nfs", "/usr/bin/ganesha.nfsd", ganesha, {**SHARE, "version": "3"}, STRANGER),
    "nfs4": ServerSpec("nfs", "/usr/bin/ganesha.nfsd", ganesha, SHARE, STRANGER),
    "ftp": ServerSpec("ftp", "/usr/sbin/vsftpd", vsftpd, {"user": "anonymous", "directory": "/"}, WRONG),
    "http": ServerSpec("http", "/usr/sbin/nginx", nginx, {**LOGIN, "expect": "Welcome"}, WRONG),
    "smtp": ServerSpec("smtp", "/usr/sbin/postfix", postfix, {}, {"host": "127.0.0.2"}),
    "imap": ServerSpec("imap", "/usr/sbin/dovecot", dovecot("imap"), LOGIN, WRONG),
    "pop3": ServerSpec("pop3", "/usr/sbin/dovecot", dovecot("pop3"), LOGIN, WRONG),
    "ldap": ServerSpec(
        "ldap",
        "/usr/sbin/slapd",
        slapd,
        {"user": "cn=shop,dc=example,dc=com", "password_file": SECRET, "entry": "dc=example,dc=com"},
        {"password_file": "wrong"},
    ),
    "dns": ServerSpec(
        "dns", "/usr/sbin/named", named, {"name": "www.example.com", "expect": "10.0.0.80"}, {"name": "www.example.net"}
    ),
    "tomcat": ServerSpec("tomcat", f"{TOMCAT}-admin/manager", tomcat, {**LOGIN, "application": "/shop"}, WRONG),
}


class RunningServer:
    """A started server."""

    def __init__(self, real: ServerSpec, top: Path) -> None:
        self.real = real
        self.port = free_port()
        self.top = top
        argv = real.lay_out(top, self.port)
        with open(top / "said", "wb") as log:
            self.process = subprocess.Popen(
                argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        self.began_at = time.monotonic()

    def look(self, within_s=30.0, again=False, zone="", reserve=None, real=None, verified=False, **changed) -> State:
        """Run the server's monitor, or that of `real`, with some parameters changed."""
        real = real or self.real
        kind = MONITORS.module(real.type).Params
        place = {"url": f"http://127.0.0.1:{self.port}/"} if "url" in kind._fields else {"port": str(self.port)}
        given = {**place, **self.params({**real.params, **changed})}
        params = build_params(kind, {key: text for key, text in given.items() if text is not None})
        return ask(real.type, params, within_s, again, zone, reserve, verified=verified)

    def until(self, claim=lambda found: found.condition is Condition.ONLINE, **changed) -> State:
        deadline = time.monotonic() + 90
        while not claim(found := self.look(**changed)):
            assert time.monotonic() < deadline and self.process.poll() is None, (found, (self.top / "said").read_text())
            time.sleep(0.05)
        return found

    def all(self) -> list[int]:
        """Return the pids of the server and all its descendants. Some servers give each process its own session."""
        parents = {}
        for stat in Path("/proc").glob("[0-9]*/stat"):
            try:
                pid, rest = int(stat.parent.name), stat.read_text().rpartition(")")[2].split()
            except OSError:
                continue
            parents[pid] = int(rest[1])
        found = [self.process.pid]
        for pid in found:
            found += [child for child, parent in parents.items() if parent == pid]
        return found

    def signal(self, number: int) -> None:
        for pid in self.all():
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass

    def end(self) -> None:
        """Kill all processes. They are stopped first, so that none can fork in the meantime."""
        found: list[int] = []
        while self.process.poll() is None and found != self.all():
            found = self.all()
            self.signal(signal.SIGSTOP)
        for pid in reversed(found):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.wait()
        while any(map(has_files, found)):
            time.sleep(0.01)

    def params(self, given: Mapping[str, str]) -> dict[str, str]:
        """Replace the password in the parameters by the path of a file that holds it."""
        found = dict(given)
        if "password_file" in found:
            file = self.top / f"secret-{found['password_file']}"
            file.write_text(found["password_file"])
            file.chmod(0o600)
            found["password_file"] = str(file)
        return found


def has_files(pid: int) -> bool:
    """Return whether the process has open files.

    A killed process keeps its sockets until its last thread has exited.
    """
    try:
        return any(os.listdir(f"/proc/{pid}/task/{task}/fd") for task in os.listdir(f"/proc/{pid}/task"))
    except OSError:
        return os.path.exists(f"/proc/{pid}")


def zlogin(folder: Path) -> str:
    """Write a fake zlogin that runs commands on this host, and return its path."""
    file = folder / "zlogin"
    file.write_text(f'#!/bin/sh\necho $1 >> {folder}/entered\nshift\nexec /bin/sh -c "$*"\n')
    file.chmod(0o755)
    return str(file)


@contextmanager
def running(real: ServerSpec) -> Iterator[RunningServer]:
    top = Path(tempfile.mkdtemp(prefix="server-"))
    top.chmod(0o755)
    try:
        server = RunningServer(real, top)
        try:
            yield server
        finally:
            server.end()
    finally:
        shutil.rmtree(top, ignore_errors=True)

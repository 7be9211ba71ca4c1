"""Converts the parameters of each monitor type that becomes a monitor in Sundog."""

import posixpath
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple
from urllib.parse import quote

from sundog.clusterpro.importer.draft import ASSUMED, PLACEHOLDER, Draft
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.passwords import convert_password
from sundog.clusterpro.importer.scripts import convert_script
from sundog.clusterpro.importer.sections.devices import convert_device
from sundog.clusterpro.importer.sections.resource_types import CLUSTERPRO
from sundog.messages import msg

MONITOR_SCRIPTS = "monitor.s"
_MAX_PROGRAM_NAME = 15
#: NEC's monitoring levels, and the level that each becomes.
_LEVELS = {2: "connect", 3: "read", 0: "write", 1: "write"}
_CREATE_AND_DROP = 1


class MonitorJob(NamedTuple):
    """One monitor to convert. `name` is unique in the cluster, and names its secret and its script folder."""

    draft: Draft
    element: Element
    path: KeyPath
    name: str

    def parameter(self, *paths: str) -> Element:
        return self.element.child(*(f"parameters/{path}" for path in paths))

    def key(self, name: str) -> KeyPath:
        return (*self.path, name)

    def set(self, name: str, value: object) -> None:
        self.draft.set(self.key(name), value)

    def mark_unsupported(self, paths: str, text: str, action: str = "") -> None:
        for path in paths.split():
            self.parameter(path).mark_unsupported(text, action)

    def convert_script(self, element: Element, path: KeyPath) -> None:
        folders = (f"{MONITOR_SCRIPTS}/{self.element.key}", f"{MONITOR_SCRIPTS}/{self.name}")
        convert_script(self.draft, element, path, *folders)

    def convert_server(self, default_port: int) -> None:
        self.draft.copy_text(self.parameter("ipaddress", "servername"), self.key("host"))
        self.draft.copy_number(self.parameter("port"), self.key("port"), default_port, 1, 65535)

    def convert_login(self, default_user: str = "", needs_password: bool = False) -> None:
        self.draft.copy_text(self.parameter("username", "user"), self.key("user"), default_user)
        password, flag = self.parameter("password"), self.parameter("encrypwd")
        is_encrypted = self.draft.read_switch(flag, False)
        secret = f"{self.name}-password"
        if password.text or needs_password or secret in self.draft.options.passwords:
            convert_password(self.draft, password, self.key("password_file"), secret, is_encrypted)
        else:
            password.mark_carried(self.path, msg("it is empty"))
        flag.mark_changed(self.path, msg("a password file is protected by its mode, and is not encrypted"))


class MonitorType(NamedTuple):
    """Sundog's type, the function that converts the parameters, and NEC's defaults.

    No published source confirms the intervals, timeouts and retries.
    """

    name: str
    convert: Callable[[MonitorJob], None]
    interval_s: int = 60
    timeout_s: int = 120
    retries: int = 2
    asks_server: bool = True


def _convert_ping(job: MonitorJob) -> None:
    addresses = [element for element in job.element.all("parameters/list/ip") if element.text]
    if not addresses:
        job.draft.copy_required(job.parameter("list/ip"), job.key("targets"), msg("the addresses to ping"))
        return
    job.draft.set(job.key("targets"), list(dict.fromkeys(element.text for element in addresses)), addresses[0])
    for element in addresses:
        element.mark_carried(job.key("targets"))


def _convert_nic(job: MonitorJob) -> None:
    link = job.parameter("object")
    job.draft.copy_required(link, job.key("link"), msg("the interface"))
    if re.fullmatch(r"ipmp\d+", link.text):
        job.set("type", "ipmp")
        job.draft.set(job.key("interface"), job.draft.get(job.path).pop("link"), link)
        link.mark_carried(job.key("interface"))
    elif re.fullmatch(r"(eth|ens|eno|enp|bond)\d\w*", link.text):
        text = msg("the interface has a name of Linux")
        job.draft.add_todo("foreign-device", link, job.key("link"), text, msg("write the name from 'dladm show-link'"))


def _convert_disk(job: MonitorJob) -> None:
    target = job.parameter("object")
    if target.text.startswith("/") and not target.text.startswith("/dev/"):
        job.draft.set(job.key("write"), posixpath.dirname(target.text), target)
        target.mark_changed(job.key("write"), msg("Sundog writes a file of its own in the same directory"))
        if job.parameter("method").text.upper().startswith("READ"):
            job.draft.add_difference(target)
    else:
        job.draft.set(job.key("read"), convert_device(job.draft, target, job.key("read"), is_raw=True), target)
    job.draft.read_number(job.parameter("size"), 0)
    for tag in ("method", "size", "rawdevice"):
        job.parameter(tag).mark_changed(
            job.path, msg("Sundog reads 8 KiB from the raw device, or writes and syncs 8 KiB")
        )
    job.mark_unsupported("diskfullerr", msg("a full disk is a warning, because it would move with the group"))


def _convert_custom(job: MonitorJob) -> None:
    script = job.parameter("path")
    if script.text:
        job.convert_script(script, job.key("run"))
    else:
        job.draft.copy_required(script, job.key("run"), msg("the monitor's script"))
    job.set("environment", CLUSTERPRO)
    job.parameter("default").mark_carried(job.key("run"))
    sync = job.parameter("sync")
    is_synchronous = job.draft.read_switch(sync, True)
    sync.mark_carried(job.key("background"))
    if not is_synchronous:
        job.set("background", True)
    normal = job.parameter("normalval")
    words = [word for word in re.split(r"[\s,]+", normal.text) if word]
    if not all(re.fullmatch(r"[0-9]{1,3}", word) and int(word) < 256 for word in words):
        job.draft.add_fault(
            "not-a-number", normal, msg("this is not a list of exit statuses"), msg("write numbers like 0,2")
        )
    elif is_synchronous:
        # Also for 0 alone: without the key, the statuses above 125 would not count as failures.
        job.set("good_statuses", sorted(set(map(int, words))) or [0])
    normal.mark_carried(job.key("good_statuses"))
    job.parameter("userlog").mark_changed(
        job.path, msg("the first line of output is shown"), msg("see 'sundog monitor answers'")
    )
    job.mark_unsupported("logrotate", msg("Sundog writes no log file for a monitor"))
    job.mark_unsupported("waitstop", msg("a monitor always ends before its group stops"))


def _convert_process(job: MonitorJob) -> None:
    """CLUSTERPRO matches the command line with wildcards, and Sundog the program's name."""
    element = job.parameter("processname")
    words = element.text.split() or [""]
    program = posixpath.basename(words[0]).rstrip(":")[:_MAX_PROGRAM_NAME]
    is_interpreter = re.fullmatch(r"(ba|k|c|z)?sh|java|perl|python[\d.]*|ruby|node", program) and len(words) > 1
    if is_interpreter or not re.fullmatch(r"\w[\w.-]*", program, re.ASCII):
        job.set("name", PLACEHOLDER)
        text = msg("Sundog matches a program's exact name, which does not identify this process")
        action = msg("write the name, or use a monitor of type command with 'pgrep -f'")
        job.draft.add_todo("process-pattern", element, job.key("name"), text, action)
    else:
        job.set("name", program)
        if program == element.text:
            element.mark_carried(job.key("name"))
        else:
            text = msg(
                "every process of the program {program} counts, whatever its path and arguments", program=program
            )
            element.mark_changed(job.key("name"), text, msg("compare with 'ps -e -o fname'"))
            element.is_public = False  # the arguments may be confidential
            if len(words) > 1:
                job.draft.add_difference(element)
    job.draft.copy_number(job.parameter("processnum"), job.key("least"), 1, 1, 999)


def _convert_level(job: MonitorJob) -> None:
    element = job.parameter("docreatedrop", "monitorlevel")
    number = job.draft.read_number(element, 0, most=3)
    job.set("level", _LEVELS[number])
    if number == _CREATE_AND_DROP:
        element.mark_changed(job.key("level"), msg("Sundog updates one row, and creates its table only once"))
    else:
        element.mark_carried(job.key("level"))
    text = msg("Sundog reads the catalogue, and writes to its own table sundog_monitor")
    job.parameter("table").mark_changed(job.key("level"), text, msg("drop NEC's table when there is no way back"))
    job.mark_unsupported(
        "libraryfullpath libraryname characterset engine oraclehome", msg("Sundog's driver does not need it")
    )
    job.mark_unsupported(
        "ignoreuse ignoreerrorflg", msg("a database that is starting or stopping never counts as failed")
    )


def _database(default_port: int, default_user: str) -> Callable[[MonitorJob], None]:
    def convert(job: MonitorJob) -> None:
        job.convert_server(default_port)
        job.draft.copy_text(job.parameter("database"), job.key("database"))
        job.convert_login(default_user)
        if not job.draft.get(job.key("user")):
            job.draft.copy_required(job.parameter("username"), job.key("user"), msg("the database user"))
        _convert_level(job)

    return convert


def _convert_postgresql(job: MonitorJob) -> None:
    """Despite its name, `ignoreuse` makes a start or shutdown an error. It is on by default, unlike Oracle's."""
    _database(5432, "postgres")(job)
    switch = job.parameter("ignoreuse")
    if job.draft.read_switch(switch, True):
        job.set("starting_is_bad", True)
    switch.mark_carried(job.key("starting_is_bad"))


def _convert_oracle(job: MonitorJob) -> None:
    """The connect string is an alias in tnsnames.ora, or has the form HOST[:PORT]/SERVICE."""
    connect = job.parameter("database")
    match = re.fullmatch(r"(?:(?://)?([\w.-]+)(?::([0-9]{1,5}))?/)?([\w.$#-]+)", connect.text, re.ASCII)
    if match and (not match[1] or match[2] or "." in match[1] or connect.text.startswith("//")):
        for key, value in zip(("host", "port", "service"), match.groups()):
            if value:
                job.set(key, value)
        connect.mark_carried(job.key("service"))
        if not match[1]:
            text = msg("the connect string is taken to be a service of the listener at 127.0.0.1:1521")
            action = msg("compare it with tnsnames.ora, and set host, port and service")
            job.draft.add_note(ASSUMED, "oracle-service", connect, job.key("service"), text, action)
    else:  # it may also be USER/PASSWORD, so it is not copied
        job.set("service", PLACEHOLDER)
        text = msg("the connect string names no service in a form that Sundog knows")
        job.draft.add_todo("missing-value", connect, job.key("service"), text, msg("set host, port and service"))
    job.convert_login("sys", needs_password=True)
    authority = job.parameter("authority")
    if job.draft.read_number(authority, 0, most=1) == 0:
        job.set("role", "sysdba")
    authority.mark_carried(job.key("role"))
    _convert_level(job)
    method = job.parameter("monmethod")
    if job.draft.read_number(method, 0, most=2):
        method.mark_changed(
            job.path, msg("Sundog checks the listener and the instance"), msg("for a listener alone, use type tcp")
        )
    else:
        method.mark_carried(job.path)


def _odbc(parameter: str, default_user: str) -> Callable[[MonitorJob], None]:
    def convert(job: MonitorJob) -> None:
        source = job.parameter(parameter)
        if re.fullmatch(r"[^=;]+", source.text):
            job.draft.copy_text(source, job.key("source"))
        else:  # a connection string may hold a password
            job.set("source", "")
            job.draft.add_todo(
                "missing-value", source, job.key("source"), msg("this names no data source"), msg("fill it in")
            )
        if job.element.tag != "odbcw":
            text = msg("the database is taken to have an ODBC data source of the same name")
            action = msg("install its ODBC driver and pyodbc, and add the source to odbc.ini")
            job.draft.add_note(ASSUMED, "odbc-source", source, job.key("source"), text, action)
        instance = job.parameter("instance")
        if job.element.tag == "db2w":
            job.set("environment", [f"DB2INSTANCE={instance.text or 'db2inst1'}"])
            instance.mark_carried(job.key("environment"))
        job.convert_login(default_user)
        _convert_level(job)
        for tag in {"servername", "dbservername", "odbcdriver", "database"} - {parameter}:
            job.parameter(tag).mark_unsupported(msg("the data source holds this"), msg("put it into odbc.ini"))

    return convert


def _convert_url(job: MonitorJob, default_port: int) -> None:
    scheme, server, port, uri = (
        job.parameter("https"),
        job.parameter("servername", "ipaddress"),
        job.parameter("port"),
        job.parameter("requesturi"),
    )
    is_secure = job.draft.read_switch(scheme, False)
    number = job.draft.read_number(port, 443 if is_secure and default_port == 80 else default_port, most=65535)
    host = f"[{server.text}]" if ":" in server.text else quote(server.text or "localhost", safe="")
    page = quote(uri.text.removeprefix("/"), safe="/?&=%:@+,;~!$'()*")
    job.draft.set(job.key("url"), f"{'https' if is_secure else 'http'}://{host}:{number}/{page}", server)
    for element in (scheme, server, port, uri):
        element.mark_carried(job.key("url"))
    job.convert_login()


def _convert_http(job: MonitorJob) -> None:
    _convert_url(job, 80)
    method = job.parameter("requesttype")
    if job.draft.read_number(method, 0, most=1):
        method.mark_carried(job.path)
    else:
        method.mark_changed(job.path, msg("Sundog sends GET, not HEAD"))


def _application_server(default_port: int) -> Callable[[MonitorJob], None]:
    def convert(job: MonitorJob) -> None:
        _convert_url(job, default_port)
        text = msg(
            "the server is taken to serve its status page at this address; CLUSTERPRO ran its admin tool instead"
        )
        job.draft.add_note(ASSUMED, "status-page", job.element, job.key("url"), text, msg("try 'sundog monitor test'"))
        if job.element.tag == "wasw":
            job.set("edition", "traditional")

    return convert


def _line_protocol(default_port: int, has_login: bool = True) -> Callable[[MonitorJob], None]:
    def convert(job: MonitorJob) -> None:
        protocol = job.parameter("protocol")
        is_secure = job.element.tag == "ftpw" and job.draft.read_switch(protocol, False)
        job.convert_server(990 if is_secure else default_port)
        if is_secure:
            job.set("tls", "direct" if job.draft.get(job.key("port")) == 990 else "starttls")
        if job.element.tag == "ftpw":
            protocol.mark_carried(job.key("tls"))
        if has_login:
            job.convert_login()

    return convert


def _convert_nfs(job: MonitorJob) -> None:
    """No published source confirms these parameter names."""
    job.convert_server(2049)
    job.draft.copy_text(job.parameter("sharedir", "directory", "sharename"), job.key("share"))
    version = job.parameter("nfsversion", "version")
    if version.text.lstrip("v") in ("3", "4"):
        job.set("version", int(version.text.lstrip("v")))
        version.mark_carried(job.key("version"))
    else:
        version.mark_changed(
            job.path, msg("the monitor uses NFS version 4"), msg("set 'version: 3' if the server has no other")
        )


def _convert_samba(job: MonitorJob) -> None:
    job.convert_server(445)
    if job.draft.get(job.key("port")) == 139:
        job.set("port", 445)
        job.parameter("port").mark_changed(job.key("port"), msg("Sundog speaks SMB 2 and 3, on port 445"))
    job.convert_login()
    if job.draft.get(job.key("user")):
        job.draft.copy_text(job.parameter("sharename"), job.key("share"))
    else:
        job.mark_unsupported("sharename", msg("Sundog opens a share only after a login"), msg("add user and share"))


MONITOR_TYPES: Mapping[str, MonitorType] = {
    "ipw": MonitorType("ping", _convert_ping, 30, 30, 1, asks_server=False),
    "miiw": MonitorType("nic", _convert_nic, 10, 60, 3, asks_server=False),
    "diskw": MonitorType("disk", _convert_disk, retries=0, asks_server=False),
    "genw": MonitorType("command", _convert_custom, retries=0, asks_server=False),
    "psw": MonitorType("process", _convert_process, 5, 60, 0, asks_server=False),
    "psqlw": MonitorType("postgresql", _convert_postgresql),
    "mysqlw": MonitorType("mysql", _database(3306, "")),
    "oraclew": MonitorType("oracle", _convert_oracle),
    "odbcw": MonitorType("odbc", _odbc("datasource", "")),
    "db2w": MonitorType("odbc", _odbc("database", "db2inst1")),
    "sybasew": MonitorType("odbc", _odbc("dbservername", "sa")),
    "sqlserverw": MonitorType("odbc", _odbc("dbname", "SA")),
    "httpw": MonitorType("http", _convert_http, 10, 60),
    "ftpw": MonitorType("ftp", _line_protocol(21), 10, 60),
    "smtpw": MonitorType("smtp", _line_protocol(25, has_login=False), 10, 60),
    "pop3w": MonitorType("pop3", _line_protocol(110), 10, 60),
    "imap4w": MonitorType("imap", _line_protocol(143), 10, 60),
    "nfsw": MonitorType("nfs", _convert_nfs),
    "sambaw": MonitorType("smb", _convert_samba),
    "wlsw": MonitorType("weblogic", _application_server(7002)),
    "wasw": MonitorType("websphere", _application_server(9080)),
}

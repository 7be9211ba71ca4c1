"""The optional parts of the IPS package, each of which `pkg change-facet` can turn off.

This table drives the package's manifest (pkg/layout.py), the checks on a host and docs/reference/package.md. Every
program loads this file, so it imports only what Python has already loaded.

All names begin with "sundog.". pkg omits `optional.*` and `debug.*` by default, and many images turn off `doc.*` and
`locale.*`, so with those names an installation or an update would lose parts without being asked to.

Nothing is optional that quorum, a heartbeat link, a fence device or the start of a resource needs.
"""

import os

MANUAL = "sundog.manual"
JAPANESE = "sundog.japanese"
SMB = "sundog.driver.smb"

#: Each facet, its purpose, and its modules or directories in dotted form. The longest name that matches a file decides.
#: A file that several facets list is installed while any of them is on.
FACETS = {
    MANUAL: ("The manual pages, and the manual in the console", "usr.share.man sundog.console.manual_pages"),
    JAPANESE: ("Japanese messages", "sundog.language.ja"),
    "sundog.console": (
        "The web console, the HTTP API, the metrics, `sundog builder` and `sundog schema`",
        """sundog.console sundog.console.builder.wizards.clusterpro_upload sundog.console.builder.wizards.new_cluster
        sundog.console.builder.wizards.survival sundog.cli.builder sundog.cli.schema sundog.config.json_schema
        sundog.config.references anyio asn1crypto h11 jinja2 markdown markupsafe prometheus_client
        starlette typing_extensions uvicorn""",
    ),
    "sundog.importer": ("`sundog import`", "sundog.clusterpro.importer sundog.cli.import"),
    "sundog.self-test": ("`sundog trial`", "sundog.trial sundog.cli.trial"),
    "sundog.linux": (
        "The modules for systemd and Pacemaker, which a Solaris or illumos node never runs",
        """sundog.cli.parts.pacemaker_setup sundog.linux.accounts sundog.linux.addresses sundog.linux.console_setup
        sundog.linux.host_activity sundog.linux.host_control sundog.linux.installation sundog.linux.python_environment
        sundog.linux.service_units sundog.linux.unit_files sundog.linux.unit_journal
        sundog.linux.unit_query_cache sundog.pacemaker sundog.service_managers.systemd
        sundog.service_managers.systemd_unit_files sundog.support.host.linux_requirements""",
    ),
    "sundog.driver.certificates": (
        "The check of a certificate's expiry date, for monitors that use TLS",
        "asn1crypto sundog.monitor.parts.certificate_expiry",
    ),
    "sundog.driver.mysql": ("The monitor type `mysql`", "pymysql asn1crypto sundog.monitor.parts.certificate_expiry"),
    "sundog.driver.pexpect": ("The monitor type `console`", "pexpect ptyprocess"),
    "sundog.driver.postgresql": (
        "The monitor type `postgresql`",
        """pg8000 asn1crypto dateutil scramp sundog.monitor.parts.certificate_expiry
        sundog.monitor.parts.sql.pg_connection""",
    ),
    SMB: (
        "The monitor type `smb`, if it logs in",
        """smb nmb pyasn1 smbclient smbprotocol spnego tqdm sundog.monitor.parts.smb2_session
        sundog.monitor.parts.smb3_session""",
    ),
    "sundog.driver.snmp": ("The alert type `snmp`", "pysnmp pyasn1 sundog.alert.parts.mibs"),
}
#: These lie inside a facet's directory, but every node has them. `sundog group add` or `collect` uses them.
ALWAYS = """sundog.console.__init__ sundog.console.builder.__init__ sundog.console.builder.drafts
sundog.console.builder.wizards sundog.trial.__init__ sundog.trial.anonymise"""

#: /usr/lib/sundog, if this is the IPS package. Each facet delivers a link of its name into facets/ there.
TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def find_facets(name: str) -> list[str]:
    """Return the facets that deliver a module or file, or none if every node has it."""
    while name and name not in ALWAYS.split():
        facets = [facet for facet, (_, names) in FACETS.items() if name in names and name in names.split()]
        if facets:
            return facets
        name = name.rpartition(".")[0]
    return []


def list_commands() -> list[str]:
    """Return the modules of the optional subcommands."""
    return [name for _, names in FACETS.values() for name in names.split() if name.rpartition(".")[0] == "sundog.cli"]


def is_off(facet: str) -> bool:
    """The files decide, because a running daemon keeps the modules that pkg has removed. With pip, nothing is off."""
    return not os.path.exists(f"{TOP}/facets/{facet}") and os.path.exists(f"{TOP}/release")


def find_missing(module: str) -> str:
    """Return a facet that would add the module, or "" if no facet keeps it from this host."""
    facets = find_facets(module)
    return facets[0] if facets and all(map(is_off, facets)) else ""


def require(facet: str) -> None:
    """Raise MissingFacet if the facet is off."""
    if facet and is_off(facet):
        from sundog._missing_facet import MissingFacet

        raise MissingFacet(facet)


class LastFinder:
    """The last entry of `sys.meta_path`. It turns a failed import of an optional part into a SundogError."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        require(find_missing(name))

"""A host's identity, command paths and basic services (uname(1), hostid(1), smf(7), filesystem(7))."""

import re

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import Make, Target, daemon, fmri


@both
@row("HOST-UNAME-01", "uname(1)")
def test_both_systems_are_sunos_5_11(host: Target) -> None:
    assert host.do("uname -sr") == "SunOS 5.11\n"
    assert host.do("uname -n").strip() == host.do("uname -a").split()[1]


@solaris
@row("HOST-UNAME-02", "Solaris 11.4 uname(1), -v")
def test_the_version_of_solaris_begins_with_11_4(host: Target) -> None:
    assert host.do("uname -v").startswith("11.4.")


@illumos
@row("HOST-UNAME-03", "illumos uname(1), -v")
def test_illumos_version_does_not_begin_with_11_4(host: Target) -> None:
    assert not host.do("uname -v").startswith("11.4")


@illumos
@row("HOST-RELEASE-01", "omnios-build, build/release/build.sh")
def test_only_os_release_has_the_patch_level_of_omnios(host: Target) -> None:
    kernel = re.fullmatch(r"omnios-(r\d{6})-\w+\n", host.do("uname -v"))
    if kernel is None:
        pytest.skip("this host runs no stable release of OmniOS")
    assert re.search(rf"^VERSION_ID={kernel[1]}[a-z]*$", host.do("cat /etc/os-release"), re.MULTILINE)


@both
@row("HOST-HOSTID-01", "hostid(1)")
def test_the_hostid_is_eight_hexadecimal_digits(host: Target) -> None:
    assert re.fullmatch(r"[0-9a-f]{8}\n", host.do("hostid"))


@both
@row("HOST-WHO-01", "who(1)")
def test_who_prints_the_run_level(host: Target) -> None:
    assert host.do("/usr/bin/who -r").split()[:3] == [".", "run-level", "3"]


@both
@row("HOST-PATHS-01", "filesystem(7)")
@pytest.mark.parametrize(
    "path",
    [
        "/usr/sbin/svcadm",
        "/usr/sbin/svccfg",
        "/usr/sbin/zoneadm",
        "/usr/sbin/zonecfg",
        "/usr/sbin/zpool",
        "/usr/sbin/zfs",
        "/usr/sbin/ipadm",
        "/usr/sbin/dladm",
        "/usr/bin/svcs",
        "/usr/bin/svcprop",
        "/usr/bin/hostid",
        "/sbin/uadmin",
        "/sbin/ifconfig",
        "/sbin/zonename",
        "/sbin/sh",
        "/lib/svc/share/smf_include.sh",
    ],
)
def test_commands_are_where_scripts_look_for_them(host: Target, path: str) -> None:
    host.do(f"test -r {path}")


@illumos
@row("HOST-HOSTID-02", "hostid(5), svc:/system/hostid")
def test_the_hostid_of_illumos_is_kept_in_a_file(host: Target) -> None:
    features.require(host, features.smf_service("system/hostid"))
    host.do("test -s /etc/hostid")


@both
@row("HOST-SERVICES-01", "smf(7), milestones")
@pytest.mark.parametrize(
    "name",
    [
        "milestone/single-user",
        "milestone/multi-user",
        "milestone/multi-user-server",
        "system/svc/restarter",
        "system/manifest-import",
        "network/loopback",
        "network/physical",
        "system/filesystem/local",
        "system/filesystem/root",
    ],
)
def test_the_services_that_others_depend_on_are_online(host: Target, name: str) -> None:
    host.until(f"svcs -Ho state {name} | grep online")


@illumos
@row("HOST-SERVICES-02", "cmd/iscsid/iscsi-initiator.xml")
def test_the_iscsi_initiator_is_not_ordered_before_the_local_file_systems(host: Target) -> None:
    features.require(host, features.smf_service("network/iscsi/initiator"))
    dependents = host.do("svcs -DHo fmri network/iscsi/initiator:default").split()
    assert "svc:/milestone/multi-user:default" in dependents
    assert "svc:/system/filesystem/local:default" not in dependents


@both
@row("HOST-IMPORT-01", "svc:/system/manifest-import")
def test_restarting_manifest_import_imports_a_new_manifest(host: Target) -> None:
    name = "site/conf-imported"
    host.do("mkdir -p /lib/svc/manifest/site")
    host.put(
        "/lib/svc/manifest/site/conf-imported.xml",
        (
            "<?xml version='1.0'?><!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>"
            "<service_bundle type='manifest' name='conf'><service name='site/conf-imported' type='service' version='1'>"
            "<create_default_instance enabled='true'/>"
            "<exec_method type='method' name='start' exec=':true' timeout_seconds='0'/>"
            "<exec_method type='method' name='stop' exec=':true' timeout_seconds='0'/>"
            "<property_group name='startd' type='framework'><propval name='duration' type='astring' value='transient'/>"
            "</property_group></service></service_bundle>"
        ),
    )
    try:
        host.fails(f"svcs -H {name}")
        host.do("svcadm restart manifest-import")
        host.until(f"svcs -Ho state {name} | grep online")
    finally:
        host.do(f"rm /lib/svc/manifest/site/conf-imported.xml; svccfg delete -f {name}")


# ---- faults and notifications


@both
@row("FMADM-FAULTY-01", "fmadm(8), faulty; software-diagnosis")
def test_a_service_in_maintenance_is_a_defect_until_it_is_repaired(host: Target, service: Make) -> None:
    features.require(host, features.FAULT_MANAGER)
    name = service(daemon())
    host.reaches(name, "online")
    host.do(f"svcadm mark maintenance {fmri(name)}")
    host.reaches(name, "maintenance")
    host.until("fmadm faulty -s | grep SMF-8000-")
    out = host.do("fmadm faulty -s")
    assert "TIME            EVENT-ID                              MSG-ID         SEVERITY\n" in out
    assert f"svc:///site/conf-{name}:default" in host.do("fmadm faulty")
    host.do(f"fmadm repaired {fmri(name)}")
    host.reaches(name, "online")
    assert f"conf-{name}" not in host.do("fmadm faulty")


@both
@row("FMADM-FAULTY-02", "fmadm(8), faulty")
def test_fmadm_faulty_without_faults_prints_nothing_and_succeeds(host: Target) -> None:
    features.require(host, features.FAULT_MANAGER)
    if "SMF-8000" not in host.run("fmadm faulty -s").out:
        assert host.run("fmadm faulty") == (0, "", "")


@both
@row("FMADM-CONFIG-01", "fmadm(8), config")
def test_config_lists_modules(host: Target) -> None:
    features.require(host, features.FAULT_MANAGER)
    lines = host.do("fmadm config").splitlines()
    assert lines[0].split() == ["MODULE", "VERSION", "STATUS", "DESCRIPTION"]
    assert any(line.split()[0] == "software-diagnosis" for line in lines[1:])


@both
@row("FMADM-USAGE-01", "fmadm(8), exit status")
def test_fmadm_rejects_unknown_subcommands_and_resources(host: Target) -> None:
    features.require(host, features.FAULT_MANAGER)
    assert "Usage: fmadm" in host.fails("fmadm frobnicate", 2)
    host.fails("fmadm repaired svc:/site/conf-ghost:default")


@both
@row("NOTIFY-01", "svccfg(8), setnotify, listnotify, delnotify")
def test_notifications_are_kept_listed_and_deleted(host: Target, service: Make) -> None:
    name = service(daemon())
    host.do(f"svccfg -s {fmri(name)} setnotify from-online,to-maintenance mailto:root@localhost")
    out = host.do(f"svccfg -s {fmri(name)} listnotify to-maintenance")
    assert out == (
        f"    Event: to-maintenance (source: {fmri(name)})\n        Notification Type: smtp\n"
        "            Active: true\n            to: root@localhost\n\n"
    )
    if features.has_feature(host, features.FAULT_MANAGER):  # svcs -n also reads the parameters of its events
        assert "Event: from-online" in host.do(f"svcs -n {fmri(name)}")
    host.do(f"svccfg -s {fmri(name)} delnotify from-online,to-maintenance")
    host.until(f'listed=$(svccfg -s {fmri(name)} listnotify) && [ -z "$listed" ]')  # after the refresh


@row("NOTIFY-02", "svccfg_libscf.c, uri_split")
def test_invalid_notification_uri_or_event_is_refused(host: Target, service: Make) -> None:
    name = service(daemon())
    assert "'nowhere' is not an URI" in host.fails(f"svccfg -s {fmri(name)} setnotify to-maintenance nowhere")
    assert "Invalid input." in host.fails(f"svccfg -s {fmri(name)} listnotify to-nowhere")


@row("INIT-USAGE-01", "init(8), uadmin(8), shutdown(8), exit status")
@pytest.mark.parametrize(
    ("command", "status", "stream"),
    [("init", 0, "err"), ("init 9", 1, "err"), ("uadmin", 1, "err"), ("shutdown -x", 1, "out")],
)
def test_invalid_shutdown_commands_print_usage(host: Target, command: str, status: int, stream: str) -> None:
    output = host.run(command)
    assert output.status == status and getattr(output, stream).startswith("Usage: ")


@both
@row("PPRIV-NET-01", "ppriv(1); privileges(7), PRIV_NET_ACCESS; uts/common/os/policy.c")
def test_command_without_net_access_opens_only_local_sockets(host: Target) -> None:
    command = "ppriv -e -s A-net_access python3 -c 'import socket; socket.socket(socket.%s)'"
    host.do(command % "AF_UNIX")
    assert "Permission denied" in host.fails(command % "AF_INET")


@both
@row("PRIOCNTL-RT-01", "priocntl(1); cmd/priocntl/rtpriocntl.c")
def test_real_time_class_accepts_a_priority_but_no_priority_limit(host: Target) -> None:
    host.do("priocntl -s -c RT -p 1 -i pid $$")
    output = host.fails("priocntl -s -c RT -m 1 -p 1 -i pid $$")
    assert "illegal option -- m\n" in output and "usage: priocntl" in output


@both
@row("DUMPADM-SHOW-01", "dumpadm(8); cmd/dumpadm/dconf.c, dconf_print")
def test_dumpadm_shows_the_dump_configuration(host: Target) -> None:
    output = dict(re.findall(r"^ *(.+?) *: (.+)$", host.do("dumpadm"), re.MULTILINE))
    assert {"Dump content", "Dump device", "Savecore directory", "Savecore enabled"} <= set(output)


@both
@row("HOST-OPENSSL-01", "openssl-enc(1) of OpenSSL 1.1.1 and 3")
def test_openssl_encrypts_with_a_password_from_a_file_as_every_version_does(host: Target) -> None:
    key = "/var/run/conf-openssl"
    enc = f"/usr/bin/openssl enc -aes-256-cbc -a -md sha256 -nosalt -pass file:{key}"
    host.put(key, "0123abcd\n")
    try:
        assert host.do(f"{enc} -e", "sundog\n") == "P++UDD9enZaCbgRTV6vLlA==\n"
        assert host.do(f"{enc} -d", "P++UDD9enZaCbgRTV6vLlA==\n") == "sundog\n"
    finally:
        host.do(f"rm {key}")


@both
@row("HOST-PS-ETIME-01", "ps(1), etime; cmd/ps/ps.c, print_time")
def test_ps_prints_the_elapsed_time_without_a_heading(host: Target) -> None:
    assert re.fullmatch(r"0\d:\d\d", host.do("sh -c 'ps -o etime= -p $$'").strip())

"""The libraries that methods include: smf_include.sh and its Python equivalent (smf_method(7))."""

from conformance.rows import both, illumos, row, solaris
from conformance.smf.test_methods import read_method_output, transient
from conformance.target import Make, Target, fmri, method

# ---- smf_include.sh


@both
@row("METHOD-INCLUDE-01", "smf_method(7), Shell Programming Support")
def test_the_shell_library_has_its_functions_and_constants(host: Target) -> None:
    out = host.do(
        ". /lib/svc/share/smf_include.sh; smf_present && echo present; smf_is_globalzone && echo global; "
        "smf_is_nonglobalzone || echo 'not a zone'; smf_zonename; "
        "echo $SMF_EXIT_OK $SMF_EXIT_ERR_FATAL $SMF_EXIT_ERR_CONFIG $SMF_EXIT_MON_DEGRADE "
        "$SMF_EXIT_MON_OFFLINE $SMF_EXIT_ERR_NOSMF $SMF_EXIT_ERR_PERM"
    )
    assert out.splitlines() == ["present", "global", "not a zone", "global", "0 95 96 97 98 99 100"]


@row("METHOD-INCLUDE-02", "smf_include.sh, smf_clear_env")
def test_smf_clear_env_unsets_the_variables(host: Target, service: Make) -> None:
    name = service(transient("sh -c '. /lib/svc/share/smf_include.sh; smf_clear_env; env | grep ^SMF_[FMRZ]; exit 0'"))
    host.reaches(name, "online")
    assert not [line for line in read_method_output(host, name) if line.startswith(("SMF_FMRI", "SMF_METHOD"))]


@row("METHOD-INCLUDE-03", "smf_include.sh, smf_kill_contract")
def test_smf_kill_contract_reports_an_invalid_contract_and_a_timeout(host: Target, service: Make) -> None:
    include = ". /lib/svc/share/smf_include.sh; "
    host.fails(include + "smf_kill_contract ghost TERM 1 1", 1)
    name = service(method("start", "sh -c 'trap \"\" TERM; exec sleep 100000' &") + method("stop", ":kill -9"))
    host.reaches(name, "online")
    host.until(f"svcs -Hp {fmri(name)} | grep sleep")
    contract = host.do(f"svcprop -p restarter/contract {fmri(name)}").strip()
    host.fails(include + f"smf_kill_contract {contract} TERM 1 1", 2)


@illumos
@row("METHOD-INCLUDE-04", "smf_method(7), SMF_EXIT_NODAEMON")
def test_illumos_has_the_constant_nodaemon(host: Target) -> None:
    assert host.do(". /lib/svc/share/smf_include.sh; echo $SMF_EXIT_NODAEMON $SMF_EXIT_TEMP_DISABLE") == "94\n"


@solaris
@row("METHOD-INCLUDE-05", "Solaris 11.4 smf_method(7)")
def test_solaris_has_temp_disable_and_temp_transient(host: Target) -> None:
    assert (
        host.do(
            ". /lib/svc/share/smf_include.sh; echo $SMF_EXIT_TEMP_DISABLE $SMF_EXIT_TEMP_TRANSIENT "
            "${SMF_EXIT_NODAEMON-none}"
        )
        == "101 102 none\n"
    )


@illumos
@row("METHOD-INCLUDE-06", "smf_include.sh, before OmniOS r151060")
def test_illumos_has_no_smf_method_exit(host: Target) -> None:
    assert host.do(". /lib/svc/share/smf_include.sh; command -v smf_method_exit || echo none") == "none\n"


@solaris
@row("METHOD-INCLUDE-07", "Solaris 11.4 smf_method(7), smf_method_exit")
def test_smf_method_exit_of_solaris_takes_a_short_reason_too(host: Target, service: Make) -> None:
    leave = 'smf_method_exit 101 no_need "not on this host"'
    name = service(transient(f"sh -c '. /lib/svc/share/smf_include.sh; {leave}'"))
    host.reaches(name, "disabled")


@solaris
@row("METHOD-INCLUDE-08", "Solaris 11.4 /lib/svc/share/smf_include.py")
def test_solaris_has_the_library_for_python(host: Target) -> None:
    out = host.do(
        'python3 -c \'import sys; sys.path.insert(0, "/lib/svc/share"); import smf_include as s; '
        "print(s.SMF_EXIT_OK, s.SMF_EXIT_ERR_CONFIG, s.SMF_EXIT_TEMP_TRANSIENT, callable(s.smf_main))'"
    )
    assert out == "0 96 102 True\n"


@illumos
@row("METHOD-INCLUDE-09", "illumos /lib/svc/share")
def test_illumos_has_no_library_for_python(host: Target) -> None:
    host.fails("test -e /lib/svc/share/smf_include.py")

"""lib/sunlab/packages leaves no service enabled or running.

The real apt and dpkg install small packages from a local directory, into a temporary overlay of this machine's root.
"""

import hashlib
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.lab

SUNLAB = Path(__file__).parents[3] / "lib/sunlab"
INIT_SCRIPT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: {name}
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
echo {name} >> /run/started
"""
#: Enables and starts the services with the calls that debhelper generates. The test can hold it at /run/gate.
POSTINST = """#!/bin/sh -e
if [ -p /run/gate ]; then echo $$ > /run/waiting; read line < /run/gate; rm /run/gate; fi
for unit in {name}.service {name}.socket {name}.timer; do
    action=update-state
    if deb-systemd-helper --quiet was-enabled $unit; then action=enable; fi
    deb-systemd-helper $action $unit
done
update-rc.d {name} defaults
invoke-rc.d {name} start
"""
ENABLE_DIRECTLY = """
ln -s /lib/systemd/system/toy-rude.service /etc/systemd/system/multi-user.target.wants/
update-rc.d -f toy-rude remove
update-rc.d toy-rude defaults
"""
ENTER_OVERLAY = """
mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
mount --rbind /dev root/dev; mount -t proc proc root/proc; mount -t tmpfs tmpfs root/run
cp -r "$2" root/run/repository; cp "$3/packages" "$3/install-disabled" root/run
exec chroot root bash -euxc "$4"
"""
PRELUDE = """
export PATH=/run:/usr/sbin:/usr/bin TMPDIR=/run
rm -rf /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/* /usr/sbin/policy-rc.d*
: > /var/lib/dpkg/status
: > /var/lib/dpkg/triggers/File
echo 'deb [trusted=yes] copy:/run/repository ./' > /etc/apt/sources.list
apt-get update -qq
printf '#!/bin/sh\\necho N 2\\n' > /run/runlevel && install /run/runlevel /usr/sbin/runlevel && rm /run/runlevel
enabled() { find /etc/systemd /etc/rc?.d -type l ! -name 'K*' | sort; }
remember() { enabled > /run/before; rm -f /run/started; }
assert_unchanged() { enabled | diff /run/before -; test ! -e /run/started; }
assert_installed() { test "$(dpkg-query -W -f '${db:Status-Status}' "$1")" = installed; }
assert_refused() { if packages none "$1" 2> /run/error; then false; fi; grep "$2" /run/error; }
start_and_hold() { mkfifo /run/gate /run/waiting; set -m; packages none toy-server & set +m; held=$(< /run/waiting); }
remember
"""


def build_package(repository, name, relation="", last_step=""):
    """Build a package with a service, a socket, a timer and an init script. Return its entry for apt's index."""
    control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: lab\nDescription: test\n{relation}"
    units = {
        f"lib/systemd/system/{name}.{kind}": f"[Install]\nWantedBy={target}.target\n"
        for kind, target in (("service", "multi-user"), ("socket", "sockets"), ("timer", "timers"))
    }
    files = {
        **units,
        f"etc/init.d/{name}": INIT_SCRIPT.format(name=name),
        "DEBIAN/control": control,
        "DEBIAN/conffiles": f"/etc/init.d/{name}\n",
        "DEBIAN/md5sums": "".join(f"{'0' * 32}  {path}\n" for path in units),
        "DEBIAN/postinst": POSTINST.format(name=name) + last_step,
    }
    for path, text in files.items():
        file = repository / name / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755)
    archive = repository / f"{name}.deb"
    subprocess.run(["dpkg-deb", "-Znone", "--build", repository / name, archive], check=True)
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()
    return f"{control}Filename: {archive.name}\nSize: {archive.stat().st_size}\nSHA256: {digest}\n"


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    directory = tmp_path_factory.mktemp("repository")
    entries = [
        build_package(directory, "toy-base"),
        build_package(directory, "toy-server", "Depends: toy-base\n"),
        build_package(directory, "toy-rival", "Conflicts: toy-base\n"),
        build_package(directory, "toy-rude", last_step=ENABLE_DIRECTLY + "exit 1\n"),
    ]
    (directory / "Packages").write_text("\n".join(entries))
    return directory


@pytest.fixture
def shell(repository, tmp_path):
    """Return a function that runs a script in a new overlay, and fails the test at the first command that fails."""

    def run(script):
        unshare = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child"]
        arguments = [tmp_path, repository, SUNLAB, PRELUDE + script]
        subprocess.run([*unshare, "sh", "-ec", ENTER_OVERLAY, "sh", *arguments], check=True)

    return run


def test_services_of_a_package_and_its_dependency_stay_disabled_also_after_an_upgrade(shell):
    shell("""
        packages none toy-server; assert_installed toy-base; assert_unchanged
        apt-get install -y --reinstall toy-server toy-base; assert_unchanged
        update-rc.d toy-server enable; enabled | grep S01toy-server; enabled | grep toy-server.service
    """)


def test_a_service_that_the_user_has_enabled_stays_enabled(shell):
    shell("""
        apt-get install -y toy-base; enabled | grep toy-base.timer; grep toy-base /run/started
        cp /lib/systemd/system/toy-base.service /etc/systemd/system/toy-server.service
        ln -s /etc/systemd/system/toy-server.service /etc/systemd/system/multi-user.target.wants/
        remember; packages none toy-server toy-base; assert_unchanged
    """)


def test_a_service_that_the_user_has_removed_does_not_come_back(shell):
    shell("apt-get install -y toy-base; dpkg -r toy-base; rm /run/started; packages none toy-base; assert_unchanged")


@pytest.mark.parametrize("signal", ["INT", "TERM", "HUP", "KILL"])
def test_an_interrupted_installation_is_completed_and_enables_nothing(shell, signal):
    shell(f"""
        start_and_hold; kill -{signal} -- -$!; echo > /run/gate
        status=0; wait $! || status=$?; test $(kill -l $status) = {signal}
        while compgen -G '/var/lib/sunlab-packages.*'; do sleep 0.1; done
        assert_installed toy-server; assert_unchanged; test ! -e /usr/sbin/policy-rc.d
    """)


def test_the_repair_after_a_killed_dpkg_enables_nothing(shell):
    shell("""
        start_and_hold; ancestors=
        while [ $held != $$ ]; do ancestors="$held $ancestors"; held=$(ps -o ppid= $held); done
        kill -KILL $ancestors; rm /run/gate
        while ps $ancestors; do sleep 0.1; done
        assert_unchanged; dpkg --configure -a; assert_installed toy-server; assert_unchanged
    """)


def test_a_package_that_enables_itself_and_fails_is_disabled(shell):
    shell("assert_refused toy-rude 'exit status 1'; assert_unchanged")


def test_the_users_policy_is_kept_and_starts_nothing(shell):
    shell("""
        printf '#!/bin/sh\\nexit 0\\n' > /run/policy; install /run/policy /usr/sbin/policy-rc.d
        echo 'exit 101' > /usr/sbin/policy-rc.d.sundog
        packages none toy-base; assert_unchanged; cmp /run/policy /usr/sbin/policy-rc.d
    """)


def test_only_a_policy_that_an_earlier_release_has_left_is_removed(shell):
    shell("""
        cd /usr/sbin; echo 'exit 101' > policy-rc.d; touch -d yesterday policy-rc.d; cp policy-rc.d policy-rc.d.sundog
        packages none; test "$(echo policy-rc.d*)" = policy-rc.d
        mv policy-rc.d policy-rc.d.sundog; cp policy-rc.d.sundog policy-rc.d
        packages none; test ! -e policy-rc.d
    """)


def test_no_package_of_the_user_is_removed(shell):
    shell("apt-get install -y toy-rival; assert_refused toy-base 'remove others'; assert_installed toy-rival")


def test_other_distributions_use_the_packages_that_they_have(shell):
    shell("""
        printf 'ID=fedora\\nPRETTY_NAME="Fedora 42"\\n' > /etc/os-release; assert_refused toy-base 'this is Fedora 42'
        printf 'ID=debian\\nVERSION_ID=13\\n' > /etc/os-release; assert_refused toy-absent 'no package toy-absent'
        printf 'ID=ubuntu\\nVERSION_ID=24.04\\n' > /etc/os-release
        packages none 'toy-absent|toy-base' 'toy-browser?'; assert_installed toy-base
    """)

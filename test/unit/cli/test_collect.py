"""`sundog collect`: the contents of the support bundle, which must include no secret."""

import base64
import json
import os
import re
import tarfile
from pathlib import Path

import pytest
import yaml

from sundog.message_codec import KEY, attach
from sundog.messages import msg
from sundog.secret import redaction
from sundog.support import bundle
from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)
from unit.two_nodes import TWO


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("start: /opt/db --password hunter2 --port 1", "start: /opt/db --password (removed) --port 1"),
        ("PGPASSWORD=hunter2 psql", "PGPASSWORD=(removed) psql"),
        ("password: 'two words'\nuser: ann", "password: (removed)\nuser: ann"),
        ("http://ann:hunter2@10.0.0.9/x", "http://ann:(removed)@10.0.0.9/x"),
        (r'{"text":"said {\"token\": \"hunter2\"}"}', r'{"text":"said {\"token\": (removed)}"}'),
        ("Authorization: Basic YW5uOng=", "Authorization: (removed)"),
        ("community=public, x", "community=(removed), x"),
        (r"start=/opt/db\ --password\ hunter2\ --port\ 1", r"start=/opt/db\ --password\ (removed) --port\ 1"),
        (r"--token\ \'two\ words\'\ x", r"--token\ (removed)\ x"),
        (r"-H\ \"Authorization:\ Bearer\ abc\"", r"-H\ \"Authorization:\ (removed)\""),
        ("sqlplus -s ann/hunter2 @/x/y", "sqlplus -s ann/(removed) @/x/y"),
        ("secret_key: abc", "secret_key: (removed)"),
        ("mysqladmin -u ann -phunter2 ping", "mysqladmin -u ann -p(removed) ping"),
        ("ipmitool -U ann -P hunter2 mc", "ipmitool -U ann -P (removed) mc"),
        ("curl -u ann:hunter2 http://x/", "curl -u ann:(removed) http://x/"),
        (r"curl\ -u\ ann:hunter2\ http://x/", r"curl\ -u\ ann:(removed)\ http://x/"),
        ("-----BEGIN RSA PRIVATE KEY-----\nabc\n-----END RSA PRIVATE KEY-----\nnext", "(removed)\nnext"),
    ],
)
def test_secret_is_recognised_by_the_preceding_keyword(text, told):
    assert redaction.redact(text) == told


@pytest.mark.parametrize(
    "text",
    [
        "password_file: /etc/sundog/bmc",
        "secrets: {token: /etc/sundog/token}",
        "PASSWORD=$PW",
        "the password is wrong: try again",
        "http://10.0.0.9:80/x",
        "--password-file /etc/x",
        "sqlplus / as sysdba",
        "mysqld --port 1",
    ],
)
def test_text_without_secrets_is_unchanged(text):
    assert redaction.redact(text) == text


@pytest.fixture
def host(tmp_path, monkeypatch):
    for name in ("ETC", "VAR", "LOGS"):
        monkeypatch.setattr(bundle, name, str(tmp_path / name))
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path)
    key = tmp_path / "ETC/key"
    key.write_text("0123456789abcdef\n")
    key.chmod(0o600)
    elsewhere = tmp_path / "bmc"
    elsewhere.write_text("hunter2\n")
    elsewhere.chmod(0o600)
    (tmp_path / "ETC/cluster.yaml").write_text(TWO + f"# x: {elsewhere}\n")
    (tmp_path / "VAR/journal").write_text('{"text":"n1 at 10.0.0.1 was asked with hunter2 and 0123456789abcdef"}\n')
    (tmp_path / "LOGS/system-sundog-coordinator:default.log").write_text("x" * (300 << 10) + "\nthe end\n")
    return tmp_path


def read_archive(path):
    with tarfile.open(path) as archive:
        return {one.name.partition("/")[2]: archive.extractfile(one).read().decode() for one in archive.getmembers()}


def test_bundle_has_all_parts_and_no_secret(host, coordinator, sundog):  # noqa: F811
    code, out, _ = sundog("collect", "--json")
    told = json.loads(out)
    assert code == 0 and told["ok"] and oct(os.stat(told["file"]).st_mode)[-3:] == "600"
    found = read_archive(told["file"])
    assert set(found) > {
        "about.txt",
        "cluster.yaml",
        "journal",
        "status.txt",
        "status.json",
        "services.txt",
        "check.txt",
    }
    assert "leader n1" in found["status.txt"] and "was asked with (removed) and (removed)" in found["journal"]
    log = found["log/system-sundog-coordinator:default.log"]
    assert log == "the end\n"  # the long line before it was cut
    assert "hunter2" not in "".join(found.values()) and "key" not in found


def test_bundle_without_a_coordinator_lists_the_missing_parts(host, sundog):  # noqa: F811
    code, out, _ = sundog("collect", "--output", "x.tar.gz", "--anonymous")
    assert code == 0 and "status.txt is not available: no coordinator runs on this host" in out
    found = read_archive("x.tar.gz")
    assert "host-2 at address-" in found["journal"] and "n1:" not in found["cluster.yaml"]
    code, _, err = sundog("collect", "--output", "x.tar.gz")
    assert code == 1 and "x.tar.gz: File exists" in err


def test_the_archive_for_the_console_has_no_secret_either(host, monkeypatch):
    monkeypatch.setattr(bundle, "COMMANDS", ())
    monkeypatch.setattr(bundle, "host_check_text", str)
    told = bundle.for_download(str(host / "control"), anonymous=False)
    (host / told["file"]).write_bytes(base64.b64decode(told["content"]))
    assert "with (removed) and (removed)" in read_archive(told["file"])["journal"] and "status.json" in told["missing"]


def test_secrets_in_webhooks_and_multiline_files_are_removed(host):
    keys = ["A" * 43 + "=", "B" * 43 + "="]
    (host / "ETC/key").write_text("\n".join(keys))
    (host / "bmc").write_text('hun"ter2\nof the controller\n')
    source = host / "ETC/cluster.yaml"
    source.write_text(source.read_text() + "alerts:\n  chat: {type: webhook, url: https://chat.example/hooks/T0/x9}\n")
    source.chmod(0o600)
    clean = bundle.make_cleaner(False, "n1")
    assert clean(source.read_text()) == source.read_text().replace("/hooks/T0/x9", redaction.REMOVED)
    assert json.loads(clean(json.dumps([*keys, 'hun"ter2']))) == [redaction.REMOVED] * 3


def test_anonymous_bundle_hides_group_names_or_is_refused(host, sundog):  # noqa: F811
    (host / "LOGS/system-sundog-group:web.log").write_text("")
    sundog("collect", "--output", "x.tar.gz", "--anonymous")
    assert "log/system-sundog-group:group-1.log" in read_archive("x.tar.gz")
    (host / "ETC/cluster.yaml").write_text(TWO + "wrong: [")
    code, _, err = sundog("collect", "--output", "y.tar.gz", "--anonymous")
    assert code == 1 and "the names to replace are not known" in err and not (host / "y.tar.gz").exists()


def test_an_anonymous_archive_names_no_pool_zone_or_mail_address(host):
    (host / "ETC/web1.cfg").write_text("create -b\nset zonepath=/tank/web1\nset autoboot=false\n")
    (host / "ETC/cluster.yaml").write_text(
        TWO
        + """\
quorum: {holders: {w1: {type: witness, address: 10.9.0.9}}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      box: {type: zone, zone: web1, config: web1.cfg, needs: [data]}
monitors:
  room: {type: pool, pool: backup}
alerts:
  ops: {type: mail, to: [ann@firm.example, bob@relay], server: smtp.firm.example}
"""
    )
    had = {
        "pools.txt": "NAME     SIZE  ALLOC\nrpool   19.5G  2G\nscratch  9.5G  1G\n",
        "zones.txt": "  ID NAME    STATUS  PATH\n   0 global  running /\n   - lonely  installed /zones/lonely\n",
    }
    clean = bundle.make_cleaner(True, "n1", had)
    told = clean("".join([(host / "ETC/cluster.yaml").read_text(), *had.values(), "tank/web1 is full"]))
    assert not [one for one in ("tank", "web1", "backup", "ann", "bob", "firm", "scratch", "lonely") if one in told]
    assert "type: zpool, pool: pool-1" in told and "rpool" in told and "global" in told
    assert json.loads(clean(json.dumps("refused:\neve@else.example, entire@11.4"))) == "refused:\nmail-3, entire@11.4"


#: Each marker begins with `zq`, so it is no word of Sundog's.
MARKED = """\
# zqcomment runs this
quorum: {holders: {zqholder: {type: witness, address: 10.9.0.9}}}
fence:
  n1: [{type: ipmi, address: 10.8.0.1, user: zqipmi, password_file: /etc/sundog/zqfile}]
  n2: [{type: redfish, address: "fd00::8:2", user: zqredfish, password_file: /etc/b, certificate: /etc/zqcert.pem}]
groups:
  zqgroup:
    nodes: [n1, n2]
    resources:
      zqresource: {type: exec, start: "/opt/zqapp/run --site 'zqsite #1'", user: zqowner}    # the big customer
      files: {type: nas, source: "zqnas:/export/zqexport", mountpoint: /zqmount}
    monitors:
      page: {type: http, resource: zqresource, url: "https://zqweb/zqpath", expect: zqpage}
      db: {type: postgresql, resource: zqresource, host: zqdb, user: zqdbuser, database: zqdatabase}
      dir: {type: ldap, resource: zqresource, host: 10.7.0.1, entry: "dc=zqfirm,dc=com"}
alerts:
  zqalert: {type: mail, to: [zqto@zqmail.example], server: zqsmtp, user: zqlogin, helo: zqhelo.example.com}
  chat: {type: webhook, url: "https://zqchat/zq", proxy: "http://zqproxy:3128"}
  nms: {type: snmp, server: zqnms, user: zqsnmp, password_file: /etc/sundog/snmp}
"""
ENTRIES = [
    ("ASKED", "zqann as root asks: give zqbob solaris.sundog.read"),
    ("ASKED", "zqeve from 10.6.0.1 (oidc, Zqeve Zqlee) asks: move zqgroup n2"),
    ("DENIED", "zqmal may not ask for 'apply'"),
    ("NOTE", "zqann: call zqcustomer about 山田商事"),
    ("MAINTENANCE", 'node n1 is drained: zqticket, "zqquoted" (zqann)'),
    ("BACKUP-WRITTEN", "zqann has written a backup to /zqbackups/today"),
    ("RESOURCE-ILL", "nobody listens at zqformer:5432:\nZQFORMER is gone"),
    (
        "RESOURCE-ILL",
        "not trusted: CN=zqsubject, O=Zqfirm Ltd\n-----BEGIN CERTIFICATE-----\nzqpem\n-----END CERTIFICATE-----",
    ),
]


def collect_anonymous(host, sundog, config, entries):  # noqa: F811
    (host / "ETC/cluster.yaml").write_text(TWO + config)
    lines = "".join(
        json.dumps({"time": "2026-12-21T14:03:12.000Z", "code": code, "text": text}) + "\n" for code, text in entries
    )
    for name in ("journal", "chronicle.1"):
        (host / "VAR" / name).write_text(lines)
    (host / "LOGS/system-sundog-resource-exec:zqgroup,zqresource.log").write_text(
        "".join(f"{code} {text}\n" for code, text in entries)
    )
    code, _, err = sundog("collect", "--output", "x.tar.gz", "--anonymous")
    assert code == 0, err
    return read_archive("x.tar.gz")


def test_an_anonymous_archive_has_no_marker_from_any_place(host, sundog):  # noqa: F811
    found = collect_anonymous(host, sundog, MARKED, ENTRIES)
    everything = "\n".join([*found, *found.values()]).lower()
    assert not re.findall(r"\S*(?:zq|customer|山田|u5c71|10\.[6-9]\.0|fd00)\S*", everything)
    texts = [json.loads(line)["text"] for line in found["journal"].splitlines()]
    assert re.fullmatch(r"user-\d+ as root asks: give user-\d+ solaris.sundog.read", texts[0])
    assert texts[0].split()[0] == texts[5].split()[0]
    assert re.fullmatch(r"node host-2 is drained: text-\d+\" \(user-\d+\)", texts[4])
    assert yaml.safe_load(found["cluster.yaml"])["fence"]["host-2"][0]["type"] == "ipmi"


def test_names_and_notes_of_common_words_are_replaced_too(host, sundog):  # noqa: F811
    config = """\
fence: {n1: [{type: ipmi, address: 10.8.0.1, user: guard, password_file: /etc/sundog/a}], n2: [{type: manual}]}
alerts: {chat: {type: webhook, url: "https://tower/x"}}
"""
    entries = [
        ("ASKED", "mark as root asks: give grant solaris.sundog.read"),
        ("DENIED", "page may not ask for 'x'"),
        ("NOTE", "mark: the big order is lost"),
        ("MOVE", "an operator drained n1: new owner; stays: no"),
        ("STRETCHED", "group web is stretched 2 times: a secret plan (will from 10.6.0.1 (oidc, Long White))"),
        ("FENCE-FAILED", "tower and old.tower-two.com do not take user guard, nor O=Red Light"),
        ("MAINTENANCE", "node n2 is drained: online (root)"),
        ("GROUP-ONLINE", "it is online"),
        ("NOTE", "root: order with token: abc"),
        ("RESOURCE-ILL", "/home/big and /home/root are full"),
    ]
    found = collect_anonymous(host, sundog, config, entries)
    logs = "\n".join(text for part, text in found.items() if part.startswith(("journal", "log/", "cluster.")))
    assert not re.findall(r".*\b(?:mark|grant|page|order|owner|plan|will|White|tower|guard|Light)\b.*", logs)
    assert "it is online" in found["journal"]


def test_an_anonymous_archive_keeps_sundogs_own_words(host, coordinator, sundog):  # noqa: F811
    (host / "VAR/chronicle").write_text((Path(__file__).parents[2] / "data/chronicles/moved.jsonl").read_text())
    assert sundog("collect", "--output", "x.tar.gz", "--anonymous")[0] == 0
    found = read_archive("x.tar.gz")
    assert json.loads(found["status.json"])["leader"] == "host-2" and "leader host-2" in found["status.txt"]
    assert not re.findall(r".{20}(?<!boot )word-", found["status.txt"] + found["chronicle"] + found["cluster.yaml"])


def clean_journal(text, anonymous):
    return bundle.make_cleaner(anonymous, "n1", {"journal": text})(text)


def test_names_are_learned_from_arguments_in_any_wording(host):
    inner = msg("{host} was stopped for {comment}", host="ledger", comment="the new lease")
    text = msg("on behalf of {user}, {what}", user="mark as witness", what=inner) + "."
    cleaned = json.loads(clean_journal(json.dumps(attach({"code": "ASKED", "text": text})), anonymous=True))
    assert set(cleaned) == {"code", "text"}
    assert re.fullmatch(r"on behalf of user-\d as user-\d, host-\d was stopped for text-\d\.", cleaned["text"])


def test_wording_of_a_message_is_not_searched_for_names(host):
    text = msg("replication may not start")
    assert json.loads(clean_journal(json.dumps(attach({"text": text})), anonymous=True)) == {"text": text}


@pytest.mark.parametrize("anonymous", [False, True])
@pytest.mark.parametrize(
    "damage",
    [str, lambda line: line[:-3], lambda line: line[line.index('"id"') :], json.dumps, "[{}]".format, "log: {}".format],
)
def test_secret_survives_in_no_argument(host, anonymous, damage):
    line = json.dumps(attach({"text": msg("password: {value} was refused", value="ballot")}))
    cleaned = clean_journal(damage(line), anonymous)
    assert "ballot" not in cleaned and KEY not in cleaned

"""The advice for a journal entry or an incident names the commands of the host on which it is read."""

import re

import pytest

from sundog import platforms
from sundog.codes import CODES
from sundog.codes.remedies import PLATFORM_REMEDIES, find_remedy
from sundog.incident.journal_entries import with_remedy
from sundog.language.translation import translate

SMF_WORDS = re.compile("svc|SMF|FMRI|(ip|dl|fm|/var/)adm|pfiles|prstat|pstack|iostat -E|pkg ")


def test_no_advice_on_linux_names_smf(monkeypatch):
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "linux")
    naming_smf = {code for code in CODES if SMF_WORDS.search(with_remedy({"code": code})["remedy"])}
    cluster_only = {"REPLICATION-SETUP-FAILED", "LINK-NO-ADDRESS", "DISK-FAILED"}
    assert naming_smf == cluster_only, "only a code that a single host never logs may name SMF"
    advice = platforms.current().commands.show_resource_log("web", "nginx")
    assert 'journalctl -u "sundog-resource-*:web.nginx.service"' in advice


def test_solaris_keeps_the_advice_of_the_catalogue(monkeypatch):
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "solaris")
    assert "svcs -L" in find_remedy("RESOURCE-ILL")
    assert find_remedy("NO-SUCH-CODE") == ""


@pytest.mark.translation
def test_the_advice_for_linux_has_its_japanese(monkeypatch):
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "linux")
    for code in PLATFORM_REMEDIES["linux"]:
        japanese = translate(find_remedy(code), "ja")
        assert japanese and not re.search("[a-z]+ [a-z]+", re.sub("'.*?'", "", japanese)), code

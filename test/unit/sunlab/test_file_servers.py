"""How the lab's file servers translate the options of share(8)."""

import re

import pytest

from sunlab.fileserver import nfs_server, smb_server
from sunlab.fileserver.share_options import OptionNotModelled


@pytest.mark.parametrize(
    ("options", "rules"),
    [
        ("sec=sys", [("*", "RW", "Root_Squash")]),
        ("ro,rw=@10.0.0.0/24", [("10.0.0.0/24", "RW", "Root_Squash"), ("*", "RO", "Root_Squash")]),
        ("none=@10.0.0.5", [("10.0.0.5", "None", "Root_Squash"), ("*", "RW", "Root_Squash")]),
        (
            "rw=@10.0.0.0/24,root=@10.0.0.5:@10.1.0.5",
            [("10.0.0.5", "RW", "No_Root_Squash"), ("10.0.0.0/24", "RW", "Root_Squash")],
        ),
    ],
)
def test_an_export_admits_only_the_listed_clients_and_squashes_root(options, rules):
    export = nfs_server.format_export(1, "/tank", options)
    assert re.findall(r"Clients = (\S+); Access_Type = (\w+); Squash = (\w+);", export) == rules


@pytest.mark.parametrize("options", ["sec=krb5", "rw=engineering", "rw=@10.0.0.0/33", "anon=ann", "public"])
def test_an_nfs_option_that_would_not_be_enforced_is_refused(options):
    with pytest.raises(OptionNotModelled):
        nfs_server.format_export(1, "/tank", options)


def test_an_smb_share_has_its_access_list_or_is_refused():
    section = smb_server.format_share(smb_server.SmbShare("files", "/tank", "ro=@10.0.0.0/24:@10.1.0.5"))
    assert section.splitlines()[2:] == ["read only = yes", "hosts allow = 10.0.0.0/24 10.1.0.5/32"]
    for options in ("ro=*,rw=@10.0.0.5", "guestok=true"):
        with pytest.raises(OptionNotModelled):
            smb_server.format_share(smb_server.SmbShare("files", "/tank", options))

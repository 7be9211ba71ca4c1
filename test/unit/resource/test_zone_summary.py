"""The status has each zone's brand, addresses and memory, from its file alone."""

import pytest

from sundog.resource.parts._zone.zone_summary import summarise_file

GIB = 1 << 30
CAP = "add capped-memory\nset physical={}\nset swap=9G\nend\n"
RAM = 'add attr\nset name="ram"\nset type="string"\nset value="{}"\nend\n'
CONTROL = 'add rctl\nset name="zone.max-{}"\nadd value (priv=privileged,limit={},action=deny)\nend\n'


@pytest.mark.parametrize(
    "brand, rest, expected",
    [
        ("sparse", "", None),
        ("sparse", CAP.format("1.5g"), 1.5 * GIB),
        ("sparse", CAP.format('"4096"'), 4096),
        ("sparse", CAP.format("9" * 400 + "G"), None),
        ("sparse", CAP.format("much"), None),
        ("lx", CONTROL.format("swap", 9 * GIB) + CONTROL.format("physical-memory", 2 * GIB), 2 * GIB),
        ("lx", CONTROL.format("swap", 9 * GIB) + RAM.format("2G"), None),
        ("bhyve", CAP.format("5G") + RAM.format("4G"), 4 * GIB),
        ("kvm", RAM.format("1024"), GIB),
    ],
    ids=range(9),
)
def test_memory_is_the_ram_of_a_guest_or_the_physical_cap(brand, rest, expected):
    assert summarise_file(f"create -b\nset brand={brand}\n{rest}").memory_bytes == expected


def test_a_template_gives_the_brand_and_addresses_lose_their_prefix():
    summary = summarise_file("create -t lipkg; add net; set allowed-address=10.0.0.5/24,fd00::5/64; end")
    assert (summary.brand, summary.addresses) == ("lipkg", ("10.0.0.5", "fd00::5"))

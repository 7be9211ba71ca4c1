"""The lab's DTD validation agrees with that of libxml2 (service_bundle.dtd.1)."""

import random
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest

from sunlab.smf.configd import dtd

ROOT = Path(__file__).parents[4]
DTD = ROOT / "test/data/service_bundle.dtd.1"
MANIFESTS = sorted([*(ROOT / "lib/sunlab").rglob("*.xml"), *(ROOT / "smf").rglob("*.xml")])
WORDS = ("true", "maybe", "require_all", "astring", "service", "")


def is_valid_for_xmllint(text: str, tmp_path: Path) -> bool:
    """Return whether xmllint accepts the manifest."""
    path = tmp_path / "m.xml"
    path.write_text(text)
    done = subprocess.run(
        ["xmllint", "--noout", "--nonet", "--dtdvalid", str(DTD), str(path)],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode in (0, 3), done.stderr
    return done.returncode == 0


@pytest.mark.parametrize("path", MANIFESTS, ids=lambda p: p.name)
def test_shipped_manifest_is_valid(path: Path) -> None:
    assert list(dtd.find_errors(ElementTree.fromstring(path.read_text()))) == []
    assert dtd.find_system_id(path.read_text()) == dtd.PATH


def mutate(root: ElementTree.Element, rng: random.Random) -> None:
    """Make one random change, which may or may not invalidate the manifest."""
    element = rng.choice(list(root.iter()))
    children = list(element)
    mutation = rng.randrange(6)
    if mutation == 0 and children:
        element.remove(rng.choice(children))
    elif mutation == 1 and children:
        element.append(children[0])
    elif mutation == 2 and len(children) > 1:
        element[:] = children[::-1]
    elif mutation == 3 and element.attrib:
        del element.attrib[rng.choice(list(element.attrib))]
    elif mutation == 4 and element.attrib:
        element.set(rng.choice(list(element.attrib)), rng.choice(WORDS))
    else:
        element.set(rng.choice(["name", "delete", "override", "bogus"]), rng.choice(WORDS))


@pytest.mark.parametrize("seed", range(60))
@pytest.mark.full
def test_validation_of_a_mutated_manifest_agrees_with_libxml2(seed: int, tmp_path: Path) -> None:
    chance = random.Random(seed)
    root = ElementTree.fromstring(chance.choice(MANIFESTS).read_text())
    mutate(root, chance)
    text = ElementTree.tostring(root, encoding="unicode")
    assert (not list(dtd.find_errors(ElementTree.fromstring(text)))) == is_valid_for_xmllint(text, tmp_path)

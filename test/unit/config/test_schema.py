"""The JSON Schema that an editor gets: it takes the examples of the pages, and refuses what it can see to be wrong."""
import io
import json
import re
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any, List

import pytest
import yaml

from sundog.cli.main import run
from sundog.resource import RESOURCES

TOP = Path(__file__).parents[3]


@pytest.fixture(scope="module")
def schema() -> Any:
    with redirect_stdout(io.StringIO()) as said:
        assert run(["schema"]) == 0
    return json.loads(said.getvalue())


def resource_schema(schema: Any) -> Any:
    return schema["properties"]["groups"]["additionalProperties"]["properties"]["resources"]["additionalProperties"]


def errors(schema: Any, text: str) -> List[str]:
    jsonschema = pytest.importorskip("jsonschema")
    return [error.message for error in jsonschema.Draft7Validator(schema).iter_errors(yaml.safe_load(text))]


def test_it_is_a_schema(schema: Any) -> None:
    pytest.importorskip("jsonschema").Draft7Validator.check_schema(schema)


def test_it_knows_each_type_with_its_keys_and_what_they_are(schema: Any) -> None:
    resource = resource_schema(schema)
    assert resource["properties"]["type"]["enum"] == list(RESOURCES.names())
    pool = next(one["then"] for one in resource["allOf"] if one["if"]["properties"]["type"]["const"] == "zpool")
    assert pool["required"] == ["type", "pool"]
    assert pool["properties"]["pool"]["description"].startswith("the pool")


@pytest.mark.parametrize("page", ["README.md", "docs/reference/configuration.md", "docs/first-cluster.md"])
def test_it_takes_the_examples_of_the_pages(schema: Any, page: str) -> None:
    blocks = re.findall(r"^```yaml\n(.*?)^```", (TOP / page).read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
    for block in blocks:
        if block.startswith("cluster:"):
            assert errors(schema, block) == []


@pytest.mark.parametrize(("old", "new", "said"), [
    ("pool: tank", "pol: tank", "'pol' was unexpected"), ("zpool", "zpol", "'zpol' is not one of"),
    ("pool: tank", "pool: tank, watch: off", ""), ("pool: tank", "pool: tank, watch: {every: 5s}", ""),
    ("[n1]", "n1", "'n1' is not of type 'array'"), ("pool: tank", "needs: []", "'pool' is a required property")])
def test_it_marks_what_is_no_key_no_type_or_no_list(schema: Any, old: str, new: str, said: str) -> None:
    text = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups: {web: {nodes: [n1], resources: {data: {type: zpool, pool: tank}}}}
"""
    assert errors(schema, text) == []
    found = errors(schema, text.replace(old, new, 1))
    assert any(said in one for one in found) if said else not found, found

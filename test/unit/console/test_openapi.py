"""The OpenAPI description. The lab tests validate real replies against its types."""

import jsonschema

from sundog.console.openapi import api_operations, build_description
from sundog.console.operation_summaries import SUMMARIES
from unit.console.reply_validation import type_errors
from unit.coordinator import group, status


def test_every_operation_has_a_summary_and_a_typed_reply():
    described = build_description()
    names = {method["operationId"] for path in described["paths"].values() for method in path.values()}
    assert set(SUMMARIES) == names, "add the operation to console/operation_summaries.py"
    for name in api_operations():
        reply = described["paths"][f"/api/v1/clusters/{{cluster}}/{name}"]["post"]["responses"]["200"]
        component = reply["content"]["application/json"]["schema"]["$ref"].rpartition("/")[2]
        assert set(described["components"]["schemas"][component]["properties"]) > {"ok"}, name
    assert described["servers"]
    for schema in described["components"]["schemas"].values():
        jsonschema.Draft202012Validator.check_schema(schema)


def test_nested_fields_of_a_reply_are_validated():
    assert type_errors("status", {"ok": True, "status": status(web=group(owner=None))}) == []
    assert type_errors("status", {"ok": True, "status": status(web=group(epoch="4"))}) == [
        "status $.status.groups.web.epoch: '4' is not of type 'integer'"
    ]

"""Validates a reply of the web API against its type in the OpenAPI description."""

from functools import lru_cache

import jsonschema

from sundog.console.openapi import build_description


@lru_cache
def _validator(operation):
    described = build_description()
    answer = described["paths"][f"/api/v1/clusters/{{cluster}}/{operation}"]["post"]["responses"]["200"]
    schema = answer["content"]["application/json"]["schema"]
    return jsonschema.Draft202012Validator({**schema, "components": described["components"]})


def type_errors(operation, answer):
    return [
        f"{operation} {error.json_path}: {error.message:.200}" for error in _validator(operation).iter_errors(answer)
    ]

"""Compares the parameters of an ocf resource with its agent's meta-data. Pure."""

import re
from typing import Any, Iterator

from sundog.config.fields import quoted
from sundog.config.host_review import ReviewFinding
from sundog.config.schema_shapes import closest_match
from sundog.config.validation_errors import WARNING
from sundog.resource.parts.ocf.meta_data import LONGEST_TIMEOUT_S, AgentMetaData, DeclaredParameter

#: The shell functions of all ClusterLabs agents read these, and no agent declares them.
_UNDECLARED = ("trace_ra", "trace_dir", "trace_file", "OCF_CHECK_LEVEL", "ignore_deprecation")
#: Agents read any other spelling, even "Yes", as false.
_TRUE = ("true", "True", "TRUE", "yes", "YES", "on", "ON", "1")
_FALSE = ("false", "no", "off", "0")


def check_parameters(params: Any, meta_data: AgentMetaData) -> Iterator[ReviewFinding]:
    agent = f"agent {params.agent}"
    if "promote" in meta_data.actions and params.promotable is None:
        yield ReviewFinding(
            "",
            f"{agent} is promotable, but Sundog runs no clones, and never promotes or demotes",
            "if the agent also works as an ordinary resource, on shared data, add 'promotable: false'",
        )
    for action, key in (("start", "timeout"), ("stop", "stop_timeout")):
        advised_s = meta_data.actions.get(action, 0.0)
        if advised_s > LONGEST_TIMEOUT_S and getattr(params, key) is None:
            text = f"{agent} advises {advised_s:g} s for its {action}, but gets only {LONGEST_TIMEOUT_S:g} s by default"
            yield ReviewFinding("", text, f"add '{key}: {advised_s:g}s'", WARNING)
    if params.validate == "none":
        return
    values = {parameter.name: parameter.value for parameter in params.params or ()}
    secrets = [secret.name for secret in params.secrets or ()]
    for name in (name for name in secrets if name in values):
        yield ReviewFinding(name, f"parameter {name} is in both params and secrets", "keep it under secrets only")
    for name in dict.fromkeys((*values, *secrets)):
        yield from _check_parameter(agent, name, values.get(name, ""), meta_data)
    given = {*secrets, *(name for name, value in values.items() if value)}
    given.update(new for name, old in meta_data.parameters.items() if name in given for new in old.replacements)
    for name, declared in meta_data.parameters.items():
        if declared.is_required and not declared.is_deprecated and name not in given:
            remedy = f"add '{name}: {declared.default or '…'}' to params"
            yield ReviewFinding(name, f"{agent} requires the parameter {name}", remedy)


def _check_parameter(agent: str, name: str, value: str, meta_data: AgentMetaData) -> Iterator[ReviewFinding]:
    declared = meta_data.parameters.get(name)
    if declared is None:
        if name not in _UNDECLARED:
            names = {known.lower(): known for known in meta_data.parameters}
            near = closest_match(name, names)
            suggestion = f"did you mean '{names[near]}'? " if near else ""
            remedy = f"{suggestion}its parameters are {', '.join(meta_data.parameters)}" if names else "it has none"
            yield ReviewFinding(name, f"{agent} has no parameter {quoted(name)}", remedy)
        return
    if declared.is_deprecated:
        remedy = f"use {' or '.join(declared.replacements)}" if declared.replacements else "remove it"
        yield ReviewFinding(name, f"parameter {name} of {agent} is deprecated", remedy, WARNING)
    expected = _describe_mismatch(declared, value)
    # An agent whose own default does not fit has declared the wrong type.
    if expected and not _describe_mismatch(declared, declared.default):
        default = f"; the default is {declared.default}" if declared.default else ""
        yield ReviewFinding(
            name, f"parameter {name} of {agent} cannot be {quoted(value)}", f"write {expected}{default}"
        )


def _describe_mismatch(declared: DeclaredParameter, value: str) -> str:
    """Return what the parameter takes, or "" if the value is empty or fits."""
    # Some agents declare a boolean, and describe a third value.
    if not value or any(f"{mark}{value}{mark}" in declared.description for mark in "\"'"):
        return ""
    if declared.type == "integer" and not re.fullmatch(r"[-+]?[0-9]+", value):
        return "a whole number"
    if declared.type == "boolean" and value not in _TRUE and value.lower() not in _FALSE:
        return "true or false"
    if declared.type == "select" and declared.options and value not in declared.options:
        return " or ".join(declared.options)
    return ""

"""Compares the parameters of an ocf resource with its agent's meta-data. Pure."""

import re
from collections.abc import Iterator
from typing import Any

from sundog.config.fields import quoted
from sundog.config.host_review import ReviewFinding
from sundog.config.schema_shapes import closest_match
from sundog.config.validation_errors import WARNING
from sundog.messages import join, msg
from sundog.resource.parts.ocf.meta_data import LONGEST_TIMEOUT_S, AgentMetaData, DeclaredParameter

#: The shell functions of all ClusterLabs agents read these, and no agent declares them.
_UNDECLARED = ("trace_ra", "trace_dir", "trace_file", "OCF_CHECK_LEVEL", "ignore_deprecation")
#: Agents read any other spelling, even "Yes", as false.
_TRUE = ("true", "True", "TRUE", "yes", "YES", "on", "ON", "1")
_FALSE = ("false", "no", "off", "0")


def check_parameters(params: Any, meta_data: AgentMetaData) -> Iterator[ReviewFinding]:
    agent = msg("agent {agent}", agent=params.agent)
    if "promote" in meta_data.actions and params.promotable is None:
        yield ReviewFinding(
            "",
            msg("{agent} is promotable, but Sundog runs no clones, and never promotes or demotes", agent=agent),
            msg("if the agent also works as an ordinary resource, on shared data, add 'promotable: false'"),
        )
    for action, key in (("start", "timeout"), ("stop", "stop_timeout")):
        advised_s = meta_data.actions.get(action, 0.0)
        if advised_s > LONGEST_TIMEOUT_S and getattr(params, key) is None:
            text = msg(
                "{agent} advises {advised_s:g} s for its {action}, but gets only {longest_timeout_s:g} s by default",
                agent=agent,
                advised_s=advised_s,
                action=action,
                longest_timeout_s=LONGEST_TIMEOUT_S,
            )
            yield ReviewFinding("", text, msg("add '{key}: {advised_s:g}s'", key=key, advised_s=advised_s), WARNING)
    if params.validate == "none":
        return
    values = {parameter.name: parameter.value for parameter in params.params or ()}
    secrets = [secret.name for secret in params.secrets or ()]
    for name in (name for name in secrets if name in values):
        yield ReviewFinding(
            name, msg("parameter {name} is in both params and secrets", name=name), msg("keep it under secrets only")
        )
    for name in dict.fromkeys((*values, *secrets)):
        yield from _check_parameter(agent, name, values.get(name, ""), meta_data)
    given = {*secrets, *(name for name, value in values.items() if value)}
    given.update(new for name, old in meta_data.parameters.items() if name in given for new in old.replacements)
    for name, declared in meta_data.parameters.items():
        if declared.is_required and not declared.is_deprecated and name not in given:
            remedy = msg("add '{name}: {default}' to params", name=name, default=declared.default or "…")
            yield ReviewFinding(name, msg("{agent} requires the parameter {name}", agent=agent, name=name), remedy)


def _check_parameter(agent: str, name: str, value: str, meta_data: AgentMetaData) -> Iterator[ReviewFinding]:
    declared = meta_data.parameters.get(name)
    if declared is None:
        if name not in _UNDECLARED:
            names = {known.lower(): known for known in meta_data.parameters}
            near = closest_match(name, names)
            suggestion = msg("did you mean '{name}'? ", name=names[near]) if near else ""
            remedy = (
                suggestion + msg("its parameters are {parameters}", parameters=", ".join(meta_data.parameters))
                if names
                else msg("it has none")
            )
            yield ReviewFinding(name, msg("{agent} has no parameter {name}", agent=agent, name=quoted(name)), remedy)
        return
    if declared.is_deprecated:
        remedy = (
            msg("use {replacements}", replacements=join(msg(" or "), declared.replacements))
            if declared.replacements
            else msg("remove it")
        )
        yield ReviewFinding(
            name, msg("parameter {name} of {agent} is deprecated", name=name, agent=agent), remedy, WARNING
        )
    expected = _describe_mismatch(declared, value)
    # An agent whose own default does not fit has declared the wrong type.
    if expected and not _describe_mismatch(declared, declared.default):
        default = "; " + msg("the default is {default}", default=declared.default) if declared.default else ""
        yield ReviewFinding(
            name,
            msg("parameter {name} of {agent} cannot be {value}", name=name, agent=agent, value=quoted(value)),
            msg("write {expected}", expected=expected) + default,
        )


def _describe_mismatch(declared: DeclaredParameter, value: str) -> str:
    """Return what the parameter takes, or "" if the value is empty or fits."""
    # Some agents declare a boolean, and describe a third value.
    if not value or any(f"{mark}{value}{mark}" in declared.description for mark in "\"'"):
        return ""
    if declared.type == "integer" and not re.fullmatch(r"[-+]?[0-9]+", value):
        return msg("a whole number")
    if declared.type == "boolean" and value not in _TRUE and value.lower() not in _FALSE:
        return msg("true or false")
    if declared.type == "select" and declared.options and value not in declared.options:
        return join(msg(" or "), declared.options)
    return ""

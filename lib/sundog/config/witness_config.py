"""Loads and validates witness.yaml, the configuration of a witness.

An example:

    listen: 10.9.0.9:3122
    directory: /var/sundog/witness
    clusters:
      shop: {key_file: /etc/sundog/keys/shop}
"""

from collections.abc import Mapping
from dataclasses import field
from pathlib import Path

from sundog.config.fields import AbsPath, BadValue
from sundog.config.load import read_text_file
from sundog.config.schema_shapes import TOP, Key, Named, ParsedSection, ProblemCollector, Scalar, Section
from sundog.config.sections.quorum_devices import Server
from sundog.config.validation_errors import ERROR, ConfigError, Problem, SourcePosition
from sundog.config.yaml_parser import compose
from sundog.messages import msg
from sundog.records import dataclass

DIRECTORY = "/var/sundog/witness"
#: The account of a witness on Linux.
WITNESS_USER = "sundog-witness"
MAX_CLUSTERS = 256
EMPTY_FILE_REMEDY = msg("begin with 'listen: ADDRESS:PORT'; see docs/reference/witness.md")
SHAPE = Section(
    {
        "listen": Key(Scalar(Server), required=True),
        "directory": Key(Scalar(AbsPath)),
        "clusters": Key(Named(Section({"key_file": Key(Scalar(AbsPath), required=True)}), least=1), required=True),
    }
)


@dataclass(frozen=True)
class WitnessConfig:
    address: str
    port: int  # TCP
    directory: str
    key_files: Mapping[str, str]  # by cluster
    # the position of each key file in witness.yaml
    places: Mapping[str, SourcePosition] = field(default_factory=dict, compare=False)
    listen_at: SourcePosition = field(
        default=SourcePosition(1, 1), compare=False
    )  # the position of `listen` in witness.yaml


def validate(text: str, name: str) -> tuple[WitnessConfig | None, tuple[Problem, ...]]:
    """Return the settings, or None if there are errors, and all problems.

    `name` is the file name to use in messages.
    """
    report = ProblemCollector(name, dict)
    try:
        top = SHAPE.read(compose(text, name, EMPTY_FILE_REMEDY), report, TOP)
    except ConfigError as error:
        return None, error.problems
    if top is not None and len(top.record("clusters").names) > MAX_CLUSTERS:
        report.say(
            top["clusters"].mark,
            msg("more than {max_clusters} clusters", max_clusters=MAX_CLUSTERS),
            msg("run a second witness"),
        )
    if top is None or report.failed:
        return None, tuple(sorted(report.problems, key=lambda problem: problem.mark))
    return build_config(top), ()


def build_config(top: ParsedSection) -> WitnessConfig:
    listen = top.value("listen")
    return WitnessConfig(
        listen.address,
        listen.port,
        str(top.value("directory", DIRECTORY)),
        {name: str(spec.value("key_file")) for name, spec in top.record("clusters").records()},
        {name: spec["key_file"].mark for name, spec in top.record("clusters").records()},
        top["listen"].mark,
    )


def load(path: str) -> WitnessConfig:
    """Load the file at `path`. Raises ConfigError with all problems."""
    try:
        text = read_text_file(Path(path))
    except BadValue as error:
        raise ConfigError((Problem(ERROR, path, SourcePosition(1, 1), error.what, error.remedy),)) from None
    config, problems = validate(text, path)
    if config is None:
        raise ConfigError(problems)
    return config

"""svcbundle(8) of Solaris 11: builds a manifest or a profile from name=value pairs, and prints, saves or
installs it.
"""

from __future__ import annotations

import getopt
import os
import subprocess
import sys
import time
from xml.sax.saxutils import escape, quoteattr

NAMES = {
    "bundle-type": "manifest (the default) or profile",
    "duration": "another name of model",
    "enabled": "true (the default) or false",
    "instance-name": "the name of the instance; default if not given",
    "instance-property": "group:property:type:value, for the instance; may be repeated",
    "model": "contract (or daemon), child (or wait), or transient, the default",
    "rc-script": "script:runlevel, in place of start-method",
    "refresh-method": "the command to refresh; else :true",
    "service-name": "the name of the service; required",
    "service-property": "group:property:type:value, for the service; may be repeated",
    "start-method": "the command to start; required for a manifest",
    "stop-method": "the command to stop; else :true for transient services, :kill for others",
}
REPEATABLE_NAMES = ("instance-property", "service-property")
MODELS = {"contract": "contract", "daemon": "contract", "child": "child", "wait": "child", "transient": "transient"}
RUN_LEVELS = {"1": "single-user", "s": "single-user", "S": "single-user", "2": "multi-user", "3": "multi-user-server"}
INSTALL_DIRECTORIES = {"manifest": "/lib/svc/manifest/site", "profile": "/etc/svc/profile/site"}
USAGE = "Usage:\n\tsvcbundle [-i | -o output_file] -s name=value ...\n\tsvcbundle help [name]\n"


class SvcbundleError(Exception):
    """The bundle cannot be built or installed. The message is printed for the user."""


def main(argv: list[str]) -> int:
    if argv[:1] == ["help"]:
        return print_help(argv[1:])
    try:
        options, rest = getopt.getopt(argv, "io:s:")
        if rest or not any(flag == "-s" for flag, _ in options):
            raise getopt.GetoptError("")
    except getopt.GetoptError as error:
        sys.stderr.write((f"svcbundle: {error}\n" if str(error) else "") + USAGE)
        return 2
    flags = [flag for flag, _ in options]
    if "-i" in flags and "-o" in flags:
        sys.stderr.write("svcbundle: -i and -o cannot both be given.\n" + USAGE)
        return 2
    try:
        pairs = parse_pairs([value for flag, value in options if flag == "-s"])
        text = build_profile(pairs) if first_value(pairs, "bundle-type") == "profile" else build_manifest(pairs)
        return write_bundle(text, pairs, "-i" in flags, dict(options).get("-o", ""))
    except SvcbundleError as error:
        sys.stderr.write(f"svcbundle: {error}\n")
    except OSError as error:
        sys.stderr.write(f"svcbundle: {error.filename}: {error.strerror}\n")
    return 1


def print_help(args: list[str]) -> int:
    """Run `svcbundle help [name]`."""
    unknown = [word for word in args if word not in NAMES]
    if unknown or len(args) > 1:
        sys.stderr.write(f"svcbundle: there is no name {unknown[0]!r}\n" if unknown else USAGE)
        return 2
    for name in args or NAMES:
        print(f"{name:<20} {NAMES[name]}")
    return 0


def parse_pairs(settings: list[str]) -> dict[str, list[str]]:
    """Parse and validate the name=value pairs. Return the values of each name, or raise `SvcbundleError`."""
    pairs: dict[str, list[str]] = {}
    for text in settings:
        name, equals, value = text.partition("=")
        if not equals or name not in NAMES:
            raise SvcbundleError(f"{text!r} is no name=value of a known name; see `svcbundle help`")
        name = "model" if name == "duration" else name
        if name in pairs and name not in REPEATABLE_NAMES:
            raise SvcbundleError(f"{name} may be given only once")
        pairs.setdefault(name, []).append(value)
    for name, allowed in (("bundle-type", INSTALL_DIRECTORIES), ("enabled", ("true", "false")), ("model", MODELS)):
        if first_value(pairs, name) not in ("", *allowed):
            raise SvcbundleError(f"{name} is one of {', '.join(allowed)}, not {first_value(pairs, name)!r}")
    if not first_value(pairs, "service-name"):
        raise SvcbundleError("service-name is missing")
    for text in pairs.get("instance-property", []) + pairs.get("service-property", []):
        if text.count(":") < 3 or not all(text.split(":", 3)[:3]):
            raise SvcbundleError(f"{text!r} is not group:property:type:value")
    return pairs


def first_value(pairs: dict[str, list[str]], name: str) -> str:
    """Return the first value of the name, or "" if it was not given."""
    return pairs.get(name, [""])[0]


def build_manifest(pairs: dict[str, list[str]]) -> str:
    name = first_value(pairs, "service-name")
    script = first_value(pairs, "rc-script")
    model = MODELS[first_value(pairs, "model") or "transient"]
    if bool(script) == bool(first_value(pairs, "start-method")):
        raise SvcbundleError("a manifest needs either start-method or rc-script")
    start = first_value(pairs, "start-method")
    stop = first_value(pairs, "stop-method") or (":true" if model == "transient" else ":kill")
    needs = dependency_xml("multi_user_dependency", "svc:/milestone/multi-user")
    if script:
        path, _, level = script.rpartition(":")
        if not path or level not in RUN_LEVELS:
            raise SvcbundleError(
                f"rc-script is script:runlevel with a run level of {', '.join(RUN_LEVELS)}, not {script!r}"
            )
        start = f"{path} start"
        stop = first_value(pairs, "stop-method") or f"{path} stop"
        needs = dependent_xml(name.replace("/", "_"), f"svc:/milestone/{RUN_LEVELS[level]}")
    methods = [
        line
        for kind, command in (
            ("start", start),
            ("stop", stop),
            ("refresh", first_value(pairs, "refresh-method") or ":true"),
        )
        for line in method_xml(kind, command)
    ]
    duration = property_groups_xml(["startd:duration:astring:" + model], 8, "framework") if model != "contract" else []
    return bundle_xml(
        "manifest",
        name,
        [
            *needs,
            *methods,
            *duration,
            *property_groups_xml(pairs.get("service-property", []), 8),
            *instance_xml(pairs),
            "        <template>",
            "            <common_name>",
            f'                <loctext xml:lang="C">{escape(name)}</loctext>',
            "            </common_name>",
            "        </template>",
        ],
    )


def build_profile(pairs: dict[str, list[str]]) -> str:
    lines = [*property_groups_xml(pairs.get("service-property", []), 8)]
    if "instance-name" in pairs or "instance-property" in pairs or "enabled" in pairs:
        lines += instance_xml(pairs)
    return bundle_xml("profile", first_value(pairs, "service-name"), lines)


def bundle_xml(kind: str, name: str, lines: list[str]) -> str:
    created = time.strftime("%Y-%b-%d %H:%M:%S%z")
    return "\n".join(
        [
            '<?xml version="1.0" ?>',
            "<!DOCTYPE service_bundle",
            "  SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>",
            "<!--",
            f"    {kind.capitalize()} created by svcbundle ({created})",
            "-->",
            f'<service_bundle type="{kind}" name={quoteattr(name)}>',
            f'    <service version="1" type="service" name={quoteattr(name)}>',
            *lines,
            "    </service>",
            "</service_bundle>",
            "",
        ]
    )


def dependency_xml(name: str, fmri: str) -> list[str]:
    return [
        f'        <dependency restart_on="none" type="service" name="{name}" grouping="require_all">',
        f'            <service_fmri value="{fmri}"/>',
        "        </dependency>",
    ]


def dependent_xml(name: str, fmri: str) -> list[str]:
    return [
        f'        <dependent restart_on="none" name={quoteattr(name)} grouping="optional_all">',
        f'            <service_fmri value="{fmri}"/>',
        "        </dependent>",
    ]


def method_xml(name: str, command: str) -> list[str]:
    return [
        f'        <exec_method timeout_seconds="60" type="method" name="{name}"',
        f"            exec={quoteattr(command)}/>",
    ]


def instance_xml(pairs: dict[str, list[str]]) -> list[str]:
    inside = property_groups_xml(pairs.get("instance-property", []), 12)
    enabled = first_value(pairs, "enabled") or "true"
    name = quoteattr(first_value(pairs, "instance-name") or "default")
    start = f'        <instance enabled="{enabled}" name={name}'
    return [start + ">", *inside, "        </instance>"] if inside else [start + "/>"]


def property_groups_xml(texts: list[str], indent: int, kind: str = "application") -> list[str]:
    """Return the XML lines of the property groups for a list of `group:property:type:value` strings."""
    by_group: dict[str, list[list[str]]] = {}
    for text in texts:
        group, *rest = text.split(":", 3)
        by_group.setdefault(group, []).append(rest)
    lines = []
    space = " " * indent
    for group, properties in by_group.items():
        lines.append(f'{space}<property_group type="{kind}" name={quoteattr(group)}>')
        lines += [
            f"{space}    <propval type={quoteattr(type_)} name={quoteattr(name)} value={quoteattr(value)}/>"
            for name, type_, value in properties
        ]
        lines.append(f"{space}</property_group>")
    return lines


def write_bundle(text: str, pairs: dict[str, list[str]], install: bool, path: str) -> int:
    """Print, save or install the bundle. Return the exit status."""
    if not install and not path:
        sys.stdout.write(text)
        return 0
    if install:
        directory = INSTALL_DIRECTORIES[first_value(pairs, "bundle-type") or "manifest"]
        os.makedirs(directory, exist_ok=True)
        path = f"{directory}/{os.path.basename(first_value(pairs, 'service-name'))}.xml"
        if os.path.exists(path):
            raise SvcbundleError(f"{path} is there already; remove it first")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    status = subprocess.run(["/usr/sbin/svccfg", "validate", path], check=False).returncode
    if install and status == 0:
        return subprocess.run(["/usr/sbin/svcadm", "restart", "svc:/system/manifest-import"], check=False).returncode
    return status

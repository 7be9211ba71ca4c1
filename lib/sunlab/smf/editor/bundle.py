"""svccfg's subcommands for bundles: import, validate, inventory, apply, export, archive and extract (svccfg(8))."""

import os

from sunlab.smf.command_line import UsageError, parse_options
from sunlab.smf.configd import manifest, upgrade
from sunlab.smf.configd.fmri import Fmri, matches_service, parse
from sunlab.smf.configd.properties import Group, Prop
from sunlab.smf.configd.repository import Entity, Service, fingerprint
from sunlab.smf.editor import export, syntax
from sunlab.smf.editor.entities import find_entities
from sunlab.smf.editor.session import Subcommand, SvccfgSession, parse_operands
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, Word
from sunlab.smf.milestone import is_enabled
from sunlab.smf.restarter.messages import ActionRequested, Enabled

# --- reading


def import_(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `import [-nV] [-p file] file|directory ...`.

    If one file fails, the others are still imported (engine_import).
    """
    try:
        options, names = parse_options(syntax.unquote_all(words), "np:V")
    except UsageError as error:
        raise SvccfgSyntaxError() from error
    if not names:
        raise SvccfgSyntaxError()
    session.require_permission(session.caller.may_modify())
    paths = [
        manifest_path
        for name in names
        for manifest_path in find_manifests(session, name)
        if not is_unchanged(session, manifest_path)
    ]
    failed = 0
    for path in paths:
        try:
            import_file(session, path, ("-n", "") in options)
        except SvccfgError as why:
            session.warn(str(why))
            failed += 1
    if paths and any(os.path.isdir(os.path.join(session.request.folder, name)) for name in names):
        session.warn(f"Loaded {len(paths)} smf(7) service descriptions")
        if failed:
            session.warn(f"{failed} smf(7) service descriptions failed to load")
    if failed:
        raise SvccfgError("")
    if session.verbose:
        session.warn("Successful import." if paths else "No changes were necessary")


def is_unchanged(session: SvccfgSession, path: str) -> bool:
    """Return whether SVCCFG_CHECKHASH is set and the manifest is unchanged since its last import."""
    if not session.checks_hashes or not os.access(path, os.R_OK):
        return False
    with session.as_caller(), open(path, encoding="utf-8", errors="replace") as file:
        return session.repository.manifests.get(path) == fingerprint(file.read())


def import_file(session: SvccfgSession, path: str, only_store: bool) -> None:
    """Import one manifest, and refresh its instances unless `only_store` is set.

    Raise `SvccfgError` if the import fails.
    """
    text, services = load_bundle(session, path)
    try:
        manifest.check_names(services, session.startd.platform.dotted_names)
        result = upgrade.import_services(session.repository, services, path)
    except manifest.ManifestInvalid as error:
        session.warn(str(error))
        raise SvccfgError(f"Import of {path} failed.") from error
    for warning in result.warnings:
        session.warn(warning)
    if session.checks_hashes:
        session.repository.manifests[path] = fingerprint(text)
        session.repository.changed = True
    if only_store:
        return
    # After an import all its instances are refreshed, changed or not, and so are the targets of dependents
    # (lscf_bundle_import).
    imported = [Fmri(service.name, instance.name) for service in services for instance in service.instances]
    refresh_all(session, [*imported, *(name for name in result.touched if name not in imported)])


def refresh_all(session: SvccfgSession, names: list[Fmri]) -> None:
    """Refresh instances as `svccfg refresh` does: those that run, or are starting, reread their configuration."""
    session.startd.refresh(names)
    for name in names:
        instance = session.repository.instance(name)
        if instance is not None and is_enabled(instance):
            session.startd.queue.append(ActionRequested(str(name), "refresh"))


def find_manifests(session: SvccfgSession, name: str) -> list[str]:
    """Return the path of a file, or the paths of all manifests below a directory."""
    path = os.path.join(session.request.folder, name)
    with session.as_caller():
        if not os.path.exists(path):
            raise SvccfgError(f"Unable to stat file {name}.  No such file or directory")
        if not os.path.isdir(path):
            return [path]
        return sorted(
            os.path.join(directory, file_name)
            for directory, _, names in os.walk(path)
            for file_name in names
            if file_name.endswith(".xml")
        )


def load_bundle(session: SvccfgSession, path: str, kind: str = "manifest") -> tuple[str, list[manifest.ServiceDef]]:
    """Read a bundle, and return its text and its services. Raise `SvccfgError` if it is unreadable or invalid."""
    try:
        with session.as_caller(), open(path, encoding="utf-8") as file:
            text = file.read()
    except OSError as error:
        raise SvccfgError(f"unable to open file: {error.strerror}") from error
    except UnicodeDecodeError as error:
        raise SvccfgError("couldn't parse document") from error
    try:
        return text, manifest.parse_bundle(text, path, kind)
    except manifest.ManifestInvalid as wrong:
        for detail in wrong.details:
            session.reply.err(detail)
        raise SvccfgError(str(wrong)) from wrong


def validate(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = parse_operands(words, 0, 1)
    path = os.path.join(session.request.folder, given[0].replace("file:", "", 1)) if given else ""
    if not os.path.isfile(path):
        raise SvccfgError("validate of an entity: not modelled in this lab")
    load_bundle(session, path)


def inventory(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    for service in load_bundle(session, os.path.join(session.request.folder, parse_operands(words, 1, 1)[0]))[1]:
        for instance in service.instances:
            session.reply.out(f"svc:/{service.name}:{instance.name}")
        session.reply.out(f"svc:/{service.name}")


# --- profiles


def apply(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Apply a profile. Existing services and instances take its values, regardless of who set the old ones."""
    session.require_permission(session.caller.may_modify())
    for path in find_manifests(session, parse_operands(words, 1, 1)[0]):
        for definition in load_bundle(session, path, "profile")[1]:
            service = session.repository.services.get(definition.name)
            if service is None:
                if session.verbose:
                    session.warn(f"Ignoring nonexistent service svc:/{definition.name}.")
                continue
            apply_service(session, service, definition)


def apply_service(session: SvccfgSession, service: Service, definition: manifest.ServiceDef) -> None:
    put_groups(session, service, definition)
    for wanted in definition.instances:
        instance = service.instances.get(wanted.name)
        if instance is None:
            if session.verbose:
                session.warn(f"Ignoring nonexistent instance svc:/{service.name}:{wanted.name}.")
            continue
        put_groups(session, instance, wanted)
        if wanted.enabled is not None:
            put(session, instance, "general", "framework", "enabled", Prop("boolean", (wanted.enabled,)))
            session.startd.queue.append(Enabled(str(instance.fmri), is_enabled(instance)))
    session.startd.refresh([i.fmri for i in service.instances.values()])


def put_groups(session: SvccfgSession, entity: Entity, definition: manifest.EntityDef) -> None:
    for name, group in definition.groups.items():
        for prop, wanted in group.props.items():
            put(session, entity, name, group.type, prop, wanted.prop)


def put(session: SvccfgSession, entity: Entity, group: str, kind: str, prop: str, value: Prop) -> None:
    if group not in entity.groups:
        session.repository.put_group(entity, group, Group(kind, {}))
    session.repository.put(entity, group, prop, value)


# --- writing


def export_(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `export [-a] {service | pattern} [> file]`."""
    (options, names), file = parse_export_arguments(words)
    if len(names) != 1:
        raise SvccfgSyntaxError()
    pattern = names[0]
    exact = parse(pattern)
    if exact is not None and exact.instance is not None:
        session.warn("Only services may be exported; ignoring instance portion of argument.")
        pattern = f"svc:/{exact.service}"
    services = [e for e in find_entities(session, pattern) if isinstance(e, Service)]
    services = services or [s for s in session.repository.services.values() if matches_service(pattern, s.name)]
    if len(services) != 1:
        listed = "".join(f"\n\t{s.fmri}" for s in services)
        raise SvccfgError(
            f"Pattern '{pattern}' matches multiple instances:{listed}"
            if services
            else f"Pattern '{pattern}' doesn't match any instances or services"
        )
    write_output(
        session,
        file,
        export.format_document("manifest", "export", export.export_services(session, services, "-a" in options)),
    )


def archive(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `archive [-a] [> file]`."""
    (options, names), file = parse_export_arguments(words)
    if names:
        raise SvccfgSyntaxError()
    elements = export.export_services(session, list(session.repository.services.values()), "-a" in options)
    write_output(session, file, export.format_document("archive", "none", elements))


def extract(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `extract [> file]`, which writes a profile of the enabled state of every instance."""
    names, file = syntax.split_redirection(words)
    if names:
        raise SvccfgSyntaxError()
    write_output(
        session, file, export.format_document("profile", "extract", export.export_enabled_states(session.repository))
    )


def parse_export_arguments(words: tuple[Word, ...]) -> tuple[tuple[dict[str, str], list[str]], str | None]:
    given, file = syntax.split_redirection(words)
    try:
        options, names = parse_options(given, "a")
    except UsageError as error:
        raise SvccfgSyntaxError() from error
    return (dict(options), names), file


def write_output(session: SvccfgSession, file: str | None, text: str) -> None:
    if file is None:
        session.reply.out(text.rstrip("\n"))
        return
    try:
        with session.as_caller(), open(os.path.join(session.request.folder, file), "w", encoding="utf-8") as out:
            out.write(text)
    except OSError as error:
        raise SvccfgError(f'Could not open "{file}": {error.strerror}.') from error


SUBCOMMANDS: dict[str, Subcommand] = {
    "import": import_,
    "validate": validate,
    "inventory": inventory,
    "apply": apply,
    "export": export_,
    "archive": archive,
    "extract": extract,
}

"""Create an alert source."""

from collections.abc import Mapping

from django.db import transaction

from audit.record import record
from catalog.errors import NotPermitted
from catalog.models import Project, User
from catalog.permissions import Permission, administers, require
from catalog.tokens import new_token
from catalog.validation import check_fields, refusing_duplicates
from integrations.signals.audit_events import SignalEvent
from integrations.signals.errors import SourceRefused
from integrations.signals.models import Reaction, SignalSource
from integrations.signals.registry import known_sources
from integrations.signals.source import Source

LONGEST_WAY = 200


@transaction.atomic(durable=True)
def create_source(
    *,
    name: str,
    kind: str,
    project: Project | None = None,
    mapping: Mapping[str, str] | None = None,
    reaction: str = Reaction.FINDING,
    by: User,
) -> tuple[SignalSource, str]:
    """Create a source and return it with its token, which cannot be retrieved later.

    Raises:
        NotPermitted: the user lacks ``manage_project``, or is not an administrator and no project
            is given.
        InvalidAlertSource, InvalidInput: a field is invalid.
        AlreadyExists: the name is taken.
    """
    if project is not None:
        require(Permission.MANAGE_PROJECT, by, project)
    elif not administers(by):
        raise NotPermitted(
            "Only administrators can add an alert source for all projects. Select a project that you manage."
        )
    source_type = known_sources().get(kind)
    if source_type is None:
        raise SourceRefused.of(
            "kind", f"Unknown source type. Use one of {', '.join(known_sources())}."
        )
    if reaction not in Reaction.values:
        raise SourceRefused.of(
            "reaction", f"Unknown reaction. Use one of {', '.join(Reaction.values)}."
        )
    token, _, digest = new_token()
    source = SignalSource(
        name=name,
        kind=kind,
        project=project,
        digest=digest,
        mapping=_checked(source_type, mapping or {}),
        reaction=reaction,
        created_by=by,
    )
    check_fields(source, "name")
    with refusing_duplicates(
        "name", f"An alert source named {name} already exists. Names cannot be reused."
    ):
        source.save(force_insert=True)
    record(
        SignalEvent.SOURCE_CREATED,
        subject=source,
        by=by,
        what=f"{source_type.title}, {source.get_reaction_display().lower()}",
        mapping=source.mapping,
    )
    return source, token


def _checked(source: Source, mapping: Mapping[str, str]) -> dict[str, str]:
    """Validate the field mapping and drop its empty entries."""
    paths = {name: str(path).strip() for name, path in mapping.items() if str(path).strip()}
    if unknown := sorted(paths.keys() - source.needs.keys() - source.takes.keys()):
        raise SourceRefused.of(
            "mapping",
            f"{source.title} does not support the mapping fields {', '.join(unknown)[:200]}.",
        )
    if missing := [name for name in source.needs if name not in paths]:
        descriptions = "; ".join(f"{name}: {source.needs[name]}" for name in missing)
        raise SourceRefused.of(
            "mapping", f"Enter the payload path of each required field. {descriptions}."
        )
    if any(len(path) > LONGEST_WAY for path in paths.values()):
        raise SourceRefused.of("mapping", f"Each path can have at most {LONGEST_WAY} characters.")
    return paths

"""Create the releases that Gatehouse composes from others, as a part of submitting a request.

The caller has locked the environment and authorized the request.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, count
from typing import Any, Final

from catalog.models import ArtifactVersion, Environment, get_system_user
from releases.actions.create_release import (
    compute_content_digest,
    get_release_versions,
    store_items,
)
from releases.history.additions import Addition
from releases.history.rollback_plans import RollbackPlan
from releases.models import Release, ReleaseItem

_MAX_NAME_LENGTH: Final = 120


def get_or_compose_rollback(plan: RollbackPlan, environment: Environment) -> Release:
    """Return the plan's release. A composed one is named like ``restore-CR-12``."""
    if plan.release_id:
        return Release.objects.get(pk=plan.release_id)
    after = plan.state.after
    name = f"restore-{after.label}"
    return _get_or_create(
        environment,
        {item.version_id: item.source_id for item in plan.items.values()},
        names=chain([name], (f"{name}_{number}" for number in count(2))),
        notes=f"Versions that ran together in {environment.name} after {after.label}.",
        restores_id=after.number,
    )


def complete_release(
    base: Release,
    versions: Sequence[ArtifactVersion],
    additions: Iterable[Addition],
    environment: Environment,
) -> Release:
    """Return a release of the base's versions and the additions, named like ``fraud-2+1``."""
    name = base.version[:_MAX_NAME_LENGTH].rstrip(".+_-")
    return _get_or_create(
        environment,
        {version.pk: base.pk for version in versions}
        | {item.version_id: item.source_id for item in additions},
        names=(f"{name}{'.' if '+' in name else '+'}{number}" for number in count(1)),
        notes=base.notes,
        base=base,
    )


def _get_or_create(
    environment: Environment,
    sources: Mapping[int, int],
    *,
    names: Iterator[str],
    notes: str,
    **origin: Any,
) -> Release:
    """``sources`` maps the ID of each version to that of its source release."""
    project = environment.project
    versions = get_release_versions(project, list(sources))
    fields = {
        "composed_for": environment,
        "content_digest": compute_content_digest(versions),
        **origin,
    }
    for release in project.releases.filter(**fields).prefetch_related("items"):
        if {item.artifact_version_id: item.source_id for item in release.items.all()} == sources:
            return release
    fields |= {"notes": notes, "sealed_by": get_system_user()}
    is_new = False
    while not is_new:
        release, is_new = project.releases.get_or_create(version=next(names), defaults=fields)
    store_items(
        release, [ReleaseItem(artifact_version=row, source_id=sources[row.pk]) for row in versions]
    )
    return release

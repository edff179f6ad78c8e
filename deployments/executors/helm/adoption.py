"""Read an installed Helm release, so that an import can register its chart and keep its values."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from catalog.artifacts.charts import fetch_chart, resolve_chart
from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.clients.cluster import ClusterAccessDenied, ClusterError
from deployments.executors.approved_rendering import get_stable_objects
from deployments.executors.helm.change import Change, list_images, list_test_images
from deployments.executors.helm.dry_run import dry_run_change
from deployments.executors.helm.fields import CHART_SOURCE_FIELD
from deployments.executors.helm.history import History, Revision
from deployments.executors.helm.locations import find_scope_problems
from deployments.executors.helm.lookups import Lookups
from deployments.executors.helm.permissions import find_missing_permissions
from deployments.executors.helm.preview import Preview, Previewed
from deployments.executors.helm.release import (
    UPGRADE_HOOKS,
    HelmRelease,
    select_objects,
    translate_registry_errors,
)
from deployments.executors.port import PermanentError
from deployments.executors.watching import ImportSource, SourceArtifact
from deployments.models import Target
from deployments.rendering import Manifest, RenderError, Rendering
from deployments.rendering.chart_values import Values, merge_values
from deployments.rendering.comparison import find_differences

_MAX_LISTED_FIELDS: Final = 20
_ROLLBACK: Final = re.compile(r"Rollback to (\d{1,9})")
"""The description that pkg/action/rollback.go in helm/helm writes."""


def read_installed_release(release: HelmRelease) -> ImportSource:
    """Return the deployed revision's chart and values, after checking that they can be deployed again.

    Raises:
        PermanentError: the release cannot be imported. The message lists all known causes.
    """
    history, latest = _read_deployed(release)
    try:
        chart, archive = _fetch_chart(release, latest)
        change = _prepare_upgrade(release, history, latest, archive)
        problems = _compare_renders(release, latest, change)
    except (PermanentError, RenderError) as error:
        problems = _find_access_problems(release, latest.objects, None)
        raise PermanentError(" ".join([*problems, error.sentence])) from error
    objects = [*latest.objects, *change.previewed.sample]
    if problems := [*_find_access_problems(release, objects, change.preview.lookups), *problems]:
        raise PermanentError(" ".join(problems))
    try:
        dry_run_change(release, change, hooks=UPGRADE_HOOKS, heartbeat=lambda: None)
    except PermanentError as error:
        raise PermanentError(f"The next upgrade would fail. {error.sentence}") from error
    return ImportSource(
        summary=(
            f"{release}, revision {latest.number}, with chart "
            f"{chart.name.removesuffix('-chart')} {chart.version} and its values."
        ),
        artifacts=[chart],
        values=latest.values,
        facts={"helm_release": release.name, "revision": latest.number},
        images=list_images(change.rendering.after),
        test_images=list_test_images(change.previewed),
    )


def read_installed_values(target: Target) -> Values:
    """Return the deployed values with the chart's defaults. Empty if the release cannot be read."""
    try:
        current = HelmRelease(target).read_history().current
        return merge_values(current.default_values, current.values) if current else {}
    except ClusterError, PermanentError, RenderError:  # the import reports the cause
        return {}


def _read_deployed(release: HelmRelease) -> tuple[History, Revision]:
    try:
        history = release.read_history()
    except ClusterAccessDenied as error:
        problems = find_missing_permissions(release, []) or [error.message]
        raise PermanentError(f"Helm stores releases as Secrets. {problems[0]}") from error
    latest = history.latest
    if latest is None or latest.status != "deployed":
        state = f"is {latest.status}" if latest else "does not exist"
        raise PermanentError(
            f"The {release} {state}, and only a deployed release can be imported. Check its name "
            "and status with helm list."
        )
    return history, latest


def _find_access_problems(
    release: HelmRelease, manifests: Sequence[Manifest], lookups: Lookups | None
) -> list[str]:
    objects = select_objects(manifests, UPGRADE_HOOKS)
    return [
        *find_scope_problems(release, objects, lookups),
        *find_missing_permissions(release, objects),
    ]


def _fetch_chart(release: HelmRelease, revision: Revision) -> tuple[SourceArtifact, bytes]:
    source = CHART_SOURCE_FIELD.of(release.target)
    if not source:
        raise PermanentError(
            "Helm does not record where a chart came from. Enter the chart source in the "
            "deployment target, then import again."
        )
    project, metadata = release.target.environment.project, revision.record["chart"]["metadata"]
    name, version = f"{metadata['name']}-chart", metadata["version"]
    with translate_registry_errors():
        uri, digest = resolve_chart(project, source, version)
        artifact = Artifact(project=project, name=name, kind=ArtifactKind.CHART)
        archive = fetch_chart(
            ArtifactVersion(artifact=artifact, version=version, uri=uri, digest=digest)
        )
    chart = SourceArtifact(
        name=name, kind=ArtifactKind.CHART, version=version, digest=digest, uri=uri
    )
    return chart, archive


def _prepare_upgrade(
    release: HelmRelease, history: History, revision: Revision, archive: bytes
) -> Change:
    """Return the change that a rollback to the imported release would make."""
    preview = Preview(release, archive, revision.objects, revision=history.next_revision)
    try:
        previewed = preview.render(revision.values)
    except RenderError as error:
        raise PermanentError(
            f"The chart cannot render an upgrade with the installed values. {error.sentence.rstrip('.')}. "
            "Correct the values with helm upgrade, then import again."
        ) from error
    rendering = Rendering(revision.objects, previewed.objects)
    return Change(archive, revision.values, history, rendering, preview, previewed)


def _compare_renders(release: HelmRelease, revision: Revision, change: Change) -> list[str]:
    """Return a message unless the chart renders the same each time, and reproduces the revision."""

    def compare(first: Sequence[Manifest], second: Sequence[Manifest]) -> list[str]:
        return find_differences(
            get_stable_objects(first, release.target), get_stable_objects(second, release.target)
        )

    if unstable := compare(change.rendering.after, change.preview.render(revision.values).objects):
        return [
            (
                f"The chart renders these fields differently each time: {_list_fields(unstable)}. Set "
                "fixed values, or list the fields as unstable in the deployment target."
            )
        ]
    fields: list[str] = []
    for preview, previewed in _replay(release, revision, change):
        fields = compare(preview.recognize(previewed, revision.objects), previewed.objects)
        if not fields:
            return []
    return [
        (
            f"The chart from the chart source does not reproduce revision {revision.number}, so a "
            f"rollback could not restore it. These fields differ: {_list_fields(fields)}. Correct the "
            "chart source, run helm upgrade once without a post-renderer, or list the fields as unstable "
            "in the deployment target."
        )
    ]


def _replay(
    release: HelmRelease, revision: Revision, change: Change
) -> Iterator[tuple[Preview, Previewed]]:
    """Yield the renders that can have produced the revision. What ``lookup`` found then is unknown."""
    yield change.preview, change.previewed
    origin = _find_origin(change.history, revision)
    # Helm renders a reinstallation as revision 1.
    for number, finds_objects in dict.fromkeys([(1, False), (origin, origin > 1)]):
        preview = Preview(
            release, change.archive, revision.objects, revision=number, finds_objects=finds_objects
        )
        with suppress(RenderError):
            yield preview, preview.render(revision.values)


def _list_fields(fields: Sequence[str]) -> str:
    more = f" and {len(fields) - _MAX_LISTED_FIELDS} more" if fields[_MAX_LISTED_FIELDS:] else ""
    return ", ".join(fields[:_MAX_LISTED_FIELDS]) + more


def _find_origin(history: History, revision: Revision) -> int:
    """Return the number that the manifests were rendered with. ``helm rollback`` copies them."""
    match = _ROLLBACK.fullmatch((revision.record.get("info") or {}).get("description") or "")
    if match is None or int(match[1]) >= revision.number:
        return revision.number
    source = history.get(int(match[1]))
    return _find_origin(history, source) if source else int(match[1])

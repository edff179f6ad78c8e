"""Submit a change request that approves what already runs in a watched namespace."""

import re
from collections.abc import Mapping
from typing import Any

from django.db import transaction

from catalog.actions.register_artifact_version import register_artifact_version
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists
from catalog.models import ArtifactKind, ArtifactVersion, Bar, Environment, User
from common.canonical import canonical_digest
from common.governance import Safeguard, governed
from deployments.errors import ImportRefused
from deployments.executors.port import Document
from deployments.models import Target
from deployments.targets.change_lock import lock_target
from deployments.targets.connection_test import queue_connection_test
from deployments.targets.importing.permissions import require_import_permission
from deployments.targets.importing.plan import plan_import
from deployments.targets.importing.readings import (
    get_inventory,
    get_watched_target,
    is_recently_read,
)
from releases.actions.create_release import compute_content_digest, create_release
from releases.actions.submit import open_change_request
from releases.history.import_exemptions import find_exempt_digests
from releases.models import ChangeRequest, HelmValues, Release
from releases.states import ACTIVE_STATES


@transaction.atomic(durable=True)
def request_inventory(environment: Environment, *, by: User) -> Target:
    """Have a worker read the live state, unless one is doing so or has just done so.

    Raises:
        NotPermitted: ``by`` may not import.
        ImportRefused: the target is not watched.
    """
    environment = lock_row(environment)
    require_import_permission(environment, by)
    target = get_watched_target(environment)
    if not is_recently_read(target):
        queue_connection_test(target)
    return target


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def import_live_state(
    environment: Environment, *, reason: str, plan_digest: str = "", by: User
) -> ChangeRequest:
    """Register the images that a worker last read, create their release and submit the import.

    Registering is idempotent, so the call can be repeated after any failure. Workloads are bound only
    when the approved request completes.

    Args:
        plan_digest: the digest of the plan that the user reviewed, if any.

    Raises:
        NotPermitted: ``by`` may not import.
        ImportRefused: the target is not watched, or its live state cannot be imported or contains
            quarantined content.
        AlreadyExists: an import is already open.
    """
    require_import_permission(environment, by)
    target = get_watched_target(environment)
    _require_no_open_import(environment)
    inventory = get_inventory(target)
    plan = plan_import(target, inventory)
    if plan_digest and plan_digest != canonical_digest(plan):
        raise ImportRefused("The live state has changed. Review it and submit again.")
    sidecars = [digest for digests in inventory["sidecars"].values() for digest in digests]
    _require_not_quarantined(environment, sidecars)
    versions = [_register(environment, by, **fields) for fields in _list_versions(plan)]
    known = ArtifactVersion.objects.filter(artifact__project=environment.project_id)
    versions += [
        known.select_related("artifact").get(
            artifact__name=entry["artifact"], version=entry["version"]
        )
        for entry in plan.get("models", ())
    ]
    release = _get_release(environment, versions, by)
    with transaction.atomic(durable=True):
        current = lock_target(environment)
        _require_no_open_import(environment)
        if current.revision != target.revision:
            raise ImportRefused("The deployment target has changed. Import the live state again.")
        return open_change_request(
            release,
            environment,
            reason=reason,
            imported={**plan, "exempt": find_exempt_digests(environment, versions)},
            values=_load_values(environment, plan),
            by=by,
        )


def _require_no_open_import(environment: Environment) -> None:
    requests = ChangeRequest.objects.filter(environment=environment, state__in=ACTIVE_STATES)
    if other := requests.filter(imported__isnull=False).first():
        raise AlreadyExists(
            f"{other.label} already imports the live state of {environment.name}. Use that request, "
            "or withdraw it first.",
            extra={"change_request": other.number},
        )


def _require_not_quarantined(environment: Environment, sidecars: list[str]) -> None:
    """Check the sidecars. Submitting checks the release."""
    quarantines = Bar.objects.active().for_digests(sidecars, environment.project_id)
    if digest := quarantines.values_list("digest", flat=True).first():
        raise ImportRefused(f"A sidecar runs {digest}, which is quarantined. Replace it first.")


def _load_values(environment: Environment, plan: Document) -> dict[str, Any] | None:
    digest = (plan["source"] or {}).get("values_digest")
    if digest is None:
        return None
    return dict(HelmValues.objects.get(environment=environment, digest=digest).content)


def _list_versions(plan: Document) -> list[Mapping[str, Any]]:
    images = {
        container["artifact"]: {
            "name": container["artifact"],
            "kind": ArtifactKind.IMAGE,
            "version": container["image"].partition("@")[0].rpartition("/")[2].partition(":")[2],
            "digest": container["digest"],
            "uri": container["image"].partition("@")[0],
        }
        # The reference of an idle workload wins, because only its tag can be compared later.
        for container in sorted(plan["containers"], key=lambda entry: entry["is_idle"])
    }
    return [*images.values(), *(plan["source"] or {}).get("artifacts", ())]


def _register(
    environment: Environment, by: User, *, name: str, kind: str, version: str, digest: str, uri: str
) -> ArtifactVersion:
    """Return the artifact's version with this digest. A new one is labeled with its tag if that is free."""
    versions = ArtifactVersion.objects.filter(
        artifact__project=environment.project_id, artifact__name=name
    )
    if existing := versions.filter(digest=digest).select_related("artifact").order_by("pk").first():
        return existing
    label = re.sub(r"[^A-Za-z0-9.+_-]", "-", version)[:100].strip("._+-")
    if label in {"", "latest"} or versions.filter(version=label).exists():
        label = f"{label or 'seen'}-{digest.removeprefix('sha256:')[:12]}"
    registered, _ = register_artifact_version(
        environment.project, artifact=name, kind=kind, version=label, digest=digest, uri=uri, by=by
    )
    return registered


def _get_release(environment: Environment, versions: list[ArtifactVersion], by: User) -> Release:
    """The CLI recognizes an import by the prefix of its release's version."""
    digest = compute_content_digest(versions)
    releases = Release.objects.filter(
        project=environment.project_id, content_digest=digest, composed_for=None
    )
    return releases.order_by("pk").first() or create_release(
        environment.project,
        version=f"imported-{digest.removeprefix('sha256:')[:8]}",
        artifact_versions=[version.pk for version in versions],
        notes=f"Imported from the live state of {environment.name}.",
        by=by,
    )

"""Delete evidence files at the end of their retention period. Hash, outcome and facts stay on record."""

from datetime import datetime
from itertools import groupby
from typing import Any, Final

from django.core.files.storage import storages
from django.db import connection, transaction
from django.db.models import Q
from django.utils import timezone

from audit.privacy.holds import get_held_identifiers
from audit.privacy.models import HoldKind
from audit.privacy.pruning import PruneResult
from audit.privacy.retention import RetentionClass
from common.storage.files import iter_files
from models_registry.models import ModelPlot
from releases.evidence.storage import get_storage_path
from releases.models import ChangeRequest, Evidence, ReleaseItem, ValidationDocument
from releases.states import FINAL_STATES, ChangeRequestState

_MAX_HASHES_PER_EVENT: Final = 500
"""The number of hashes that fit in one audit event."""

_EXPIRED_SQL: Final = """
SELECT v.id, v.sha256 FROM releases_evidence v JOIN catalog_user u ON u.id = v.added_by_id
WHERE v.is_kept AND v.pruned_at IS NULL AND v.added_at < %(before)s
    AND NOT (v.project_id IN (SELECT id FROM catalog_project WHERE slug = ANY(%(projects)s)))
    AND NOT u.pseudonym = ANY(%(subjects)s)
    AND NOT coalesce(v.release_id = ANY(%(releases)s), false)
    AND NOT coalesce(v.artifact_version_id IN (
        SELECT artifact_version_id FROM releases_releaseitem WHERE release_id = ANY(%(releases)s)), false)
    AND NOT EXISTS (
        SELECT FROM releases_changerequest cr LEFT JOIN releases_releaseitem i ON i.release_id = cr.release_id
        WHERE cr.state = ANY(%(open)s)
            AND (cr.release_id = v.release_id OR i.artifact_version_id IN (
                SELECT label.id FROM catalog_artifactversion own JOIN catalog_artifactversion label
                    ON label.digest = own.digest AND label.artifact_id = own.artifact_id
                WHERE own.id = v.artifact_version_id)))
ORDER BY v.id LIMIT %(most)s
"""


def prune_evidence(_retention_class: RetentionClass, before: datetime, limit: int) -> PruneResult:
    """Mark reports and plots as pruned. After the commit, delete their files and any left over.

    Reports used by an open change request or under a legal hold are kept.
    """
    params = _build_params(before, min(limit, _MAX_HASHES_PER_EVENT))
    with connection.cursor() as cursor:
        cursor.execute(_EXPIRED_SQL, params)
        expired = cursor.fetchall()
    Evidence.objects.filter(pk__in=[pk for pk, _ in expired]).update(pruned_at=timezone.now())
    expired += _prune_plots(params, params["most"] - len(expired))
    transaction.on_commit(remove_pruned_files, robust=True)
    return PruneResult(
        len(expired), {"sha256": [digest for _, digest in expired]} if expired else {}
    )


def _prune_plots(params: dict[str, Any], limit: int) -> list[tuple[int, str]]:
    """An open or held request keeps the plots of all versions of its models, so also the champion's."""
    requests = ChangeRequest.objects.filter(state__in=params["open"])
    items = ReleaseItem.objects.filter(
        Q(release__in=requests.values("release")) | Q(release__in=params["releases"])
    )
    plots = ModelPlot.objects.filter(pruned_at=None, imported_at__lt=params["before"]).exclude(
        Q(version__model__registry__project__slug__in=params["projects"])
        | Q(version__model__artifact__in=items.values("artifact_version__artifact"))
    )
    expired = list(plots.values_list("pk", "sha256")[:limit])
    ModelPlot.objects.filter(pk__in=dict(expired)).update(pruned_at=timezone.now())
    return expired


def _build_params(before: datetime, limit: int) -> dict[str, Any]:
    numbers = [int(number) for number in get_held_identifiers(HoldKind.CHANGE_REQUEST)]
    releases = ChangeRequest.objects.filter(number__in=numbers).values_list("release_id", flat=True)
    return {
        "before": before,
        "projects": get_held_identifiers(HoldKind.PROJECT),
        "subjects": get_held_identifiers(HoldKind.SUBJECT),
        "releases": list(releases),
        "open": [str(state) for state in ChangeRequestState if state not in FINAL_STATES],
        "most": limit,
    }


def remove_pruned_files() -> None:
    """Delete the files that no report, plot or validation needs any more. Idempotent."""
    store = storages["evidence"]
    reports = Evidence.objects.order_by().values_list("sha256", flat=True)
    plots = ModelPlot.objects.order_by().values_list("sha256", flat=True)
    pruned = reports.exclude(pruned_at=None).union(plots.exclude(pruned_at=None))
    digests = pruned.order_by("sha256").iterator()
    # Most of these files are long gone, and listing a folder is faster than a request per file.
    for folder, group in groupby(digests, key=lambda digest: digest[:2]):
        stored = {file.name.rpartition("/")[2] for file in iter_files(store, folder)}
        candidates = stored.intersection(group)
        is_needed = Q(pruned_at=None, sha256__in=candidates)
        documents = ValidationDocument.objects.filter(sha256__in=candidates)
        for digest in candidates.difference(
            reports.filter(is_needed),
            plots.filter(is_needed),
            documents.values_list("sha256", flat=True),
        ):
            store.delete(get_storage_path(digest))

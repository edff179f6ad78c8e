"""The sync's side of the status tags, which ``releases.model_review.status_tags`` writes."""

import re
from collections.abc import Mapping
from typing import Final

from django.conf import settings
from django.db.models import QuerySet
from django.urls import reverse
from django.utils import timezone

from models_registry.models import ModelVersion, Registry, StatusTagSync

STATUS_TAG: Final = "gatehouse"
"""Short, because MLflow's version table cuts tag names after about twelve characters."""
LINK_TAG: Final = "gatehouse.url"
_WRITTEN_TAG: Final = re.compile(r"gatehouse(\.url|\.[^.]+\.(change_request|decision|url))?")
"""The two above, and those that an alias target writes for each environment."""


def build_version_link(pk: int) -> str:
    return f"{settings.PUBLIC_URL.rstrip('/')}{reverse('models_registry:version', args=[pk])}"


def without_status_tags(tags: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in tags.items() if not _WRITTEN_TAG.fullmatch(key)}


def without_foreign_tags(version: ModelVersion, tags: Mapping[str, str]) -> dict[str, str]:
    """Leave out what Gatehouse may have written for another project, which names its environments."""
    kept = without_status_tags(tags)
    if len(kept) < len(tags) and owns_status_tags(version, tags):
        kept |= {key: tags[key] for key in (STATUS_TAG, LINK_TAG) if key in tags}
    return kept


def owns_status_tags(version: ModelVersion, tags: Mapping[str, str]) -> bool:
    """Return False if another project or installation tagged the version.

    Correcting its tags would make the two overwrite each other forever. ``copy_model_version`` copies
    the tags of the original, which is recognized by its earlier registration.
    """
    link = tags.get(LINK_TAG, "")
    if not link or (version.pk and link == build_version_link(version.pk)):
        return True
    pk = link.rstrip("/").rpartition("/")[2][:18]
    if not (pk.isdecimal() and link == build_version_link(int(pk)) and version.registered_at):
        return False
    return ModelVersion.objects.filter(pk=pk, registered_at__lt=version.registered_at).exists()


def check_status_tags(
    version: ModelVersion, tags: Mapping[str, str], previous: Mapping[str, str]
) -> None:
    """Have a worker compare tags that were edited, deleted or copied. Call from inside an action."""
    is_changed = any(tags.get(key) != previous.get(key) for key in (STATUS_TAG, LINK_TAG))
    if is_changed and owns_status_tags(version, tags):
        StatusTagSync.objects.update_or_create(
            model_id=version.model_id, defaults={"is_stale": True}
        )


def retry_status_tags(registry: Registry) -> None:
    """End the backoff of failed writes. Call from inside an action."""
    _get_failures(registry).update(due_at=timezone.now())


def get_status_tag_error(registry: Registry) -> str:
    """Return the error of one model whose tags could not be written, or an empty string."""
    failure = _get_failures(registry).select_related("model").first()
    return f"{failure.model}: {failure.error}" if failure else ""


def _get_failures(registry: Registry) -> QuerySet[StatusTagSync]:
    rows = StatusTagSync.objects.filter(model__registry=registry, model__gone_at=None)
    return rows.exclude(error="")

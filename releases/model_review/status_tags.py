"""Write the status of each requested model version to a tag in MLflow.

A sweep compares a digest of each model's change requests with the one that its tags reflect. No action
has to report a change, so none can be missed, and a lost message only delays the tags.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from django.conf import settings
from django.db.models import QuerySet, StringAgg, TextField, Value
from django.db.models.functions import MD5, Coalesce, Concat
from django.utils import timezone

from catalog.models import Environment
from common.leases import LeaseLost
from models_registry.actions.track_status_tags import (
    claim_status_tags,
    finish_status_tags,
    mark_status_tags_stale,
    mark_tags_written,
    postpone_status_tags,
    renew_status_tags,
)
from models_registry.clients.base import AliasRegistry, RegistryError, RegistryUnavailable
from models_registry.clients.connection import connect
from models_registry.models import ModelVersion, RegisteredModel, Registry, StatusTagSync
from models_registry.models.registry_kind import DEFAULT_KIND
from models_registry.sync.identity import get_current_model_name
from models_registry.sync.shared_aliases import find_copies
from models_registry.sync.status_tags import (
    LINK_TAG,
    STATUS_TAG,
    build_version_link,
    owns_status_tags,
)
from releases.model_review.decision_tags import load_missed_decision_tags
from releases.model_review.status import UNKNOWN, VersionStatus, load_version_statuses
from releases.models import ChangeRequest, StateItem

NO_STATUS: Final = "not deployed"
_DEPLOYED: Final = "deployed ("
_NO_REQUESTS: Final = "none"

type _ChangeFinder = Callable[[Mapping[str, str]], dict[str, str]]
"""Takes the tags of a version, and returns those to set."""


def find_outdated_models(registries: QuerySet[Registry]) -> QuerySet[RegisteredModel]:
    """Return the models whose tags are due to be compared."""
    models = RegisteredModel.objects.filter(
        registry__in=registries.filter(kind=DEFAULT_KIND), gone_at=None
    ).exclude(status_tag_sync__due_at__gt=timezone.now())
    rows = models.values_list(
        "artifact",
        Coalesce("status_tag_sync__fingerprint", Value(_NO_REQUESTS)),
        "status_tag_sync__is_stale",
    )
    current = _compute_fingerprints([artifact for artifact, _, _ in rows])
    outdated = [
        artifact
        for artifact, written, is_stale in rows
        if is_stale or current.get(artifact, _NO_REQUESTS) != written
    ]
    return models.filter(artifact__in=outdated)


def write_status_tags(registry_id: int) -> None:
    """Update the outdated tags in a registry. Makes network calls."""
    outdated = find_outdated_models(Registry.objects.read().filter(pk=registry_id))
    for model in outdated.select_related("registry__project"):
        if (row := claim_status_tags(model.pk)) is None:
            continue
        try:
            finish_status_tags(row, _update_model(model, row))
        except LeaseLost:
            continue
        except RegistryError as error:
            postpone_status_tags(row, error)
            if isinstance(error, RegistryUnavailable):
                return


def _compute_fingerprints(artifacts: Sequence[int]) -> dict[int, str]:
    path = "release__items__artifact_version__artifact"
    fields = (
        "number",
        "state",
        "state_since",
        "not_applied",
        "environment__name",
        "environment__retired_at",
    )
    text = StringAgg(Concat(*fields, output_field=TextField()), Value(","), order_by="number")
    requests = ChangeRequest.objects.filter(**{f"{path}__in": artifacts}).order_by()
    return dict(requests.values_list(path).annotate(fingerprint=MD5(text)))


def _update_model(model: RegisteredModel, row: StatusTagSync) -> str:
    """Write the tags, and return the fingerprint that they reflect."""
    # Read first, so that a change during the update leaves the model outdated.
    fingerprint = _compute_fingerprints([model.artifact_id]).get(model.artifact_id, _NO_REQUESTS)
    environments = list(model.registry.project.environments.in_use().order_by("-position"))
    statuses = load_version_statuses(model.artifact_id, environments)
    _write_tags(model, {pk: _format_status(own, environments) for pk, own in statuses.items()}, row)
    # An unknown state can be resolved without a change to any request.
    is_unknown = any(
        status.state == UNKNOWN for own in statuses.values() for status in own.values()
    )
    return "" if is_unknown else fingerprint


def _format_status(
    statuses: Mapping[int, VersionStatus], environments: Sequence[Environment]
) -> str:
    """Return a value such as ``awaiting approval (production); deployed (staging, test)``."""
    names = defaultdict(list)
    for environment in environments:
        if status := statuses.get(environment.pk):
            suffix = " without approval" if status.request.report_only else ""
            names[status.state.replace("_", " ") + suffix].append(environment.name)
    return "; ".join(f"{state} ({', '.join(group)})" for state, group in names.items())


def _write_tags(model: RegisteredModel, values: Mapping[int, str], row: StatusTagSync) -> None:
    """Set the tags that differ. ``values`` has the statuses by artifact version ID."""
    client = connect(model.registry)
    if not isinstance(client, AliasRegistry) or not (name := get_current_model_name(client, model)):
        return
    writer = _TagWriter(client, name, row)
    versions = model.versions.only("model", "number", "registered_at", "artifact_version")
    for version in versions:
        value = values.get(version.artifact_version_id or 0)
        writer.update(version, partial(_find_status_changes, version, value))
    # Last, so that a decision that the registry rejects does not delay the statuses.
    decisions = load_missed_decision_tags(model)
    for version in versions.filter(number__in=decisions):
        writer.update(version, partial(_find_differences, decisions[version.number]))


class _TagWriter:
    """Lists a model's versions once, and requests only those whose tags seem to differ."""

    def __init__(self, client: AliasRegistry, name: str, row: StatusTagSync) -> None:
        self.client, self.name, self.row = client, name, row
        self.listed_tags = {
            (version.number, version.created_at): version.tags
            for version in client.versions_of(name)
        }

    def update(self, version: ModelVersion, find_changes: _ChangeFinder) -> None:
        listed = self.listed_tags.get((version.number, version.registered_at))
        if listed is None or not find_changes(listed):
            return
        renew_status_tags(self.row)
        current = self.client.version(self.name, version.number)  # a list may have old tags
        if current is None or current.created_at != version.registered_at:
            return
        changes = find_changes(current.tags)
        for key, text in changes.items():
            self.client.set_version_tag(self.name, version.number, key, text)
        mark_tags_written(version)
        if _ends_deployed_status(current.tags, changes):
            mark_status_tags_stale(_find_deployed_copies(version))


def _find_status_changes(
    version: ModelVersion, value: str | None, tags: Mapping[str, str]
) -> dict[str, str]:
    """Return the tags to set. The link goes first, because it shows whose status this is."""
    if not value and not (STATUS_TAG in tags and owns_status_tags(version, tags)):
        return {}
    is_live_elsewhere = (
        _DEPLOYED in tags.get(STATUS_TAG, "")
        and not owns_status_tags(version, tags)
        and _is_from_this_installation(tags)
    )
    if is_live_elsewhere and _DEPLOYED not in (value or ""):
        return {}
    wanted = {LINK_TAG: build_version_link(version.pk), STATUS_TAG: value or NO_STATUS}
    return _find_differences(wanted, tags)


def _find_differences(wanted: Mapping[str, str], tags: Mapping[str, str]) -> dict[str, str]:
    return {key: text for key, text in wanted.items() if tags.get(key) != text}


def _ends_deployed_status(tags: Mapping[str, str], changes: Mapping[str, str]) -> bool:
    before = tags.get(STATUS_TAG, "")
    return _DEPLOYED in before and _DEPLOYED not in changes.get(STATUS_TAG, before)


def _find_deployed_copies(version: ModelVersion) -> list[int]:
    """Return the IDs of the other projects' rows for the model, if they still run this version."""
    versions = ModelVersion.objects.filter(
        model__in=find_copies(version.model),
        number=version.number,
        artifact_version__in=StateItem.objects.deployed().values("version"),
    )
    return list(versions.values_list("model", flat=True))


def _is_from_this_installation(tags: Mapping[str, str]) -> bool:
    """A tag with an earlier PUBLIC_URL has no project that would update it."""
    return tags.get(LINK_TAG, "").startswith(settings.PUBLIC_URL)

"""The models and prompts from a registry that an automatic request adds without a voucher."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from catalog.artifacts.author_accounts import find_accounts, get_identity_keys
from catalog.models import ArtifactKind
from models_registry.models import ModelVersion
from models_registry.sync.registration import build_author
from releases.changes.auto_promotion import get_auto_promotion
from releases.context.loaders.author_gaps import counts_author_gaps

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_unvouched_models(context: "ChangeContext") -> list[ModelVersion]:
    """Content that was approved in the environment before has no credits, and so needs no voucher."""
    versions = [
        version
        for version in context.versions
        if version.artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT}
        and not version.is_vouched_for
    ]
    if not versions or not counts_author_gaps(context) or _is_requested_by_person(context):
        return []
    credited = {pk for credit in context.history.credits for pk in credit.version_ids}
    versions = [version for version in versions if version.pk in credited]
    # A person who declares a version's authors answers for it too.
    people = context.people.get_people(pk for row in versions for pk in row.authors_named_by)
    records = [
        context.models.records[version.pk]
        for version in versions
        if version.pk in context.models.records
        and people.keys().isdisjoint(version.authors_named_by)
    ]
    return _drop_authenticated(records)


def _is_requested_by_person(context: "ChangeContext") -> bool:
    """Those who caused an alert or issued a credential did not choose the version, so they do not count."""
    request = context.change_request
    promotion = get_auto_promotion(request)
    if promotion is None:
        return request.requested_by.is_person
    return bool(context.people.get_people([promotion.initiator_id]))


def _drop_authenticated(records: Sequence[ModelVersion]) -> list[ModelVersion]:
    """Drop the versions whose creator the registry has authenticated, if that is a known person."""
    keys = {}
    for record in records:
        if name := record.authenticated_creator:
            keys[record] = get_identity_keys(build_author(name, record.model.registry.kind))
    accounts = find_accounts({key for row in keys.values() for key in row})
    people = {key for key, user in accounts.items() if user.is_person}
    return [record for record in records if people.isdisjoint(keys.get(record, ()))]

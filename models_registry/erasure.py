"""Erase a user's comments and their name from model versions."""

from typing import Any

from django.db.models import Q, TextField
from django.db.models.functions import Cast, Lower

from audit.privacy.deletion import delete_field_values
from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.erasure import get_author_names, pseudonymize_authors
from catalog.models import User
from models_registry.audit_events import ModelEvent
from models_registry.models import Finding, ModelVersion, RetrainingRequest, Voucher
from models_registry.models.registry_kind import get_registry_kinds

_ROLES = ("trained_by", "run_started_by", "registered_by")


def erase(person: User) -> ErasureResult:
    """Erase the user's comments and reasons, and pseudonymize their name in model versions.

    Findings and requests are kept. Later imports contain the name again unless it is also erased in
    MLflow.
    """
    resolved = Finding.objects.filter(settled_by=person).exclude(comment="")
    comments = resolved.update(comment=ERASED_PLACEHOLDER)
    erased = ErasureResult(
        {"comments": comments, "models": 0, "reasons": _erase_retraining_reasons(person)}
    )
    names = get_author_names(person)
    _erase_in_vouchers(person, names)
    # Outside MLflow, a username is linked as "KIND:NAME".
    by_kind = {
        kind: {name.removeprefix(f"{kind}:") for name in names} for kind in get_registry_kinds()
    }
    for version in _find_candidate_versions(names.union(*by_kind.values())):
        own_names = by_kind.get(version.model.registry.kind, names)
        changed = _pseudonymize(version, own_names, person.pseudonym)
        if changed:
            version.save(update_fields=changed)
            erased.counts["models"] += 1
        for role in set(changed).intersection(_ROLES):
            event_name = str(ModelEvent.VERSION_TAKEN_IN)
            erased.taken += delete_field_values(version.audit_stream, event_name, role)
    return erased


def _erase_in_vouchers(person: User, names: set[str]) -> None:
    vouchers = Voucher.objects.alias(text=Lower(Cast("authors", TextField())))
    for name in sorted(names):
        for voucher in vouchers.filter(text__contains=name):
            voucher.authors = pseudonymize_authors(voucher.authors, person, names)
            voucher.save(update_fields=["authors"])


def _erase_retraining_reasons(person: User) -> int:
    requests = RetrainingRequest.objects.filter(requested_by=person)
    requests.exclude(override="").update(override=ERASED_PLACEHOLDER)
    return requests.exclude(reason=ERASED_PLACEHOLDER).update(reason=ERASED_PLACEHOLDER)


def _find_candidate_versions(names: set[str]) -> list[ModelVersion]:
    rows = ModelVersion.objects.select_related("model__registry").annotate(
        trainer=Lower("trained_by"),
        starter=Lower("run_started_by"),
        registrar=Lower("registered_by"),
        tagged=Lower(Cast("run_tags", TextField())),
    )
    condition = Q(trainer__in=names) | Q(starter__in=names) | Q(registrar__in=names)
    for name in names:
        condition |= Q(tagged__contains=name)
    return list(rows.filter(condition).order_by("pk")) if names else []


def _pseudonymize(version: ModelVersion, names: set[str], pseudonym: str) -> list[str]:
    """Replace the user's names with the pseudonym and return the changed fields."""
    changed = [role for role in _ROLES if getattr(version, role).casefold() in names]
    for role in changed:
        setattr(version, role, pseudonym)
    tags: dict[str, Any] = {
        key: pseudonym if str(value).casefold() in names else value
        for key, value in version.run_tags.items()
    }
    if tags != version.run_tags:
        version.run_tags = tags
        changed.append("run_tags")
    return changed

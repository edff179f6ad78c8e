"""URLs of the objects that audit events refer to."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from django.urls import NoReverseMatch, reverse

from audit.models import Event
from audit.parts import get_facts_section

Facts = Mapping[str, Any]


def _project_url(subject: Facts) -> str:
    return reverse("portal:project", args=[subject["label"]])


def _environment_url(subject: Facts) -> str:
    return reverse("deployments:environment", args=str(subject["label"]).split("/"))


def _release_url(subject: Facts) -> str:
    return reverse("releases:release", args=str(subject["label"]).split(" ", maxsplit=1))


def _artifact_version_url(subject: Facts) -> str:
    return reverse("releases:artifact-version", args=[subject["id"]])


def _model_card_url(subject: Facts) -> str:
    return reverse("releases:card", args=[subject["id"]])


def _quarantine_url(subject: Facts) -> str:
    return reverse("portal:bar", args=[subject["id"]])


def _change_request_url(subject: Facts) -> str:
    return reverse("portal:change-request", args=[subject["id"]])


def _policy_url(subject: Facts) -> str:
    return reverse("releases:policy", args=[subject["label"]])


def _policy_version_url(subject: Facts) -> str:
    name, _, number = str(subject["label"]).rpartition(" v")
    return reverse("releases:policy-version", args=[name, int(number)])


def _finding_url(subject: Facts) -> str:
    return reverse("deployments:finding", args=[subject["id"]])


def _model_url(subject: Facts) -> str:
    return reverse("models_registry:model", args=[subject["id"]])


def _model_version_url(subject: Facts) -> str:
    return reverse("models_registry:version", args=[subject["id"]])


def _model_registry_url(subject: Facts) -> str:
    return reverse("models_registry:registry", args=[subject["id"]])


def _retraining_url(subject: Facts) -> str:
    return reverse("models_registry:retraining", args=[subject["id"]])


def _release_train_url(subject: Facts) -> str:
    return reverse("deployments:train", args=[subject["id"]])


def _team_url(subject: Facts) -> str:
    return reverse("catalog:team", args=[subject["label"]])


def _role_url(subject: Facts) -> str:
    return reverse("catalog:role", args=[subject["label"]])


def _identity_provider_url(subject: Facts) -> str:
    return reverse("sso:provider", args=[subject["id"]])


def _destination_url(subject: Facts) -> str:
    return reverse("audit:destination", args=[subject["id"]])


def _account_url(subject: Facts) -> str:
    if str(subject["id"]).startswith("sys_"):
        return ""  # the system account has no page
    return reverse("catalog:account", args=[subject["id"]])


def _inventory_model_url(subject: Facts) -> str:
    return reverse("model_inventory:record", args=[subject["id"]])


def _access_review_url(subject: Facts) -> str:
    return reverse("audit:access-review", args=[subject["id"]])


URL_BUILDERS: Final[Mapping[str, Callable[[Facts], str]]] = {
    "project": _project_url,
    "environment": _environment_url,
    "release": _release_url,
    "artifact-version": _artifact_version_url,
    "bar": _quarantine_url,
    "change-request": _change_request_url,
    "policy": _policy_url,
    "policy-version": _policy_version_url,
    "finding": _finding_url,
    "model": _model_url,
    "inventory-model": _inventory_model_url,
    "model-card": _model_card_url,
    "model-version": _model_version_url,
    "model-registry": _model_registry_url,
    "retraining-request": _retraining_url,
    "release-train": _release_train_url,
    "team": _team_url,
    "role": _role_url,
    "identity-provider": _identity_provider_url,
    "account": _account_url,
    "access-review": _access_review_url,
    "log-destination": _destination_url,
}
"""URL builders by object type. Other types link to the object that owns their stream."""


def get_event_object_url(event: Event) -> str:
    """Return the URL of the event's object or its parent, or an empty string if there is none."""
    subject = get_facts_section(event.facts, "object")
    kind, _, key = event.stream.partition("/")
    return _build_url(
        subject if str(subject.get("type")) in URL_BUILDERS else {"type": kind, "id": key}
    )


def get_object_url(object_type: str, key: str, label: str) -> str:
    """Return the URL for an object type and key, or an empty string if there is none."""
    return _build_url({"type": object_type, "id": key, "label": label})


def _build_url(subject: Facts) -> str:
    build_url = URL_BUILDERS.get(str(subject.get("type")))
    try:
        return build_url(subject) if build_url else ""
    except KeyError, ValueError, NoReverseMatch:
        return ""  # a malformed entry is shown without a link

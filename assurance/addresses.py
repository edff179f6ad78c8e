"""URLs of the objects that audit events refer to."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from django.urls import NoReverseMatch, reverse

from audit.models import Event
from audit.parts import part_of

Facts = Mapping[str, Any]


def _project(subject: Facts) -> str:
    return reverse("portal:project", args=[subject["label"]])


def _environment(subject: Facts) -> str:
    return reverse("deployments:environment", args=str(subject["label"]).split("/"))


def _release(subject: Facts) -> str:
    return reverse("releases:release", args=str(subject["label"]).split(" ", maxsplit=1))


def _artifact_version(subject: Facts) -> str:
    return reverse("releases:artifact-version", args=[subject["id"]])


def _model_card(subject: Facts) -> str:
    return reverse("releases:card", args=[subject["id"]])


def _bar(subject: Facts) -> str:
    return reverse("portal:bar", args=[subject["id"]])


def _change_request(subject: Facts) -> str:
    return reverse("portal:change-request", args=[subject["id"]])


def _policy(subject: Facts) -> str:
    return reverse("releases:policy", args=[subject["label"]])


def _policy_version(subject: Facts) -> str:
    name, _, number = str(subject["label"]).rpartition(" v")
    return reverse("releases:policy-version", args=[name, int(number)])


def _model(subject: Facts) -> str:
    return reverse("models_registry:model", args=[subject["id"]])


def _model_version(subject: Facts) -> str:
    return reverse("models_registry:version", args=[subject["id"]])


def _model_registry(subject: Facts) -> str:
    return reverse("models_registry:registry", args=[subject["id"]])


def _retraining(subject: Facts) -> str:
    return reverse("models_registry:retraining", args=[subject["id"]])


def _team(subject: Facts) -> str:
    return reverse("catalog:team", args=[subject["label"]])


def _role(subject: Facts) -> str:
    return reverse("catalog:role", args=[subject["label"]])


def _log_destination(subject: Facts) -> str:
    return reverse("audit:destination", args=[subject["id"]])


def _account(subject: Facts) -> str:
    if str(subject["id"]).startswith("sys_"):
        return ""  # the system account has no page
    return reverse("catalog:account", args=[subject["id"]])


def _access_review(subject: Facts) -> str:
    return reverse("audit:access-review", args=[subject["id"]])


PAGES: Final[Mapping[str, Callable[[Facts], str]]] = {
    "project": _project,
    "environment": _environment,
    "release": _release,
    "artifact-version": _artifact_version,
    "bar": _bar,
    "change-request": _change_request,
    "policy": _policy,
    "policy-version": _policy_version,
    "model": _model,
    "model-card": _model_card,
    "model-version": _model_version,
    "model-registry": _model_registry,
    "retraining-request": _retraining,
    "team": _team,
    "role": _role,
    "account": _account,
    "access-review": _access_review,
    "log-destination": _log_destination,
}
"""URL builders by object type. Other types link to the object that owns their stream."""


def address_of(event: Event) -> str:
    """Return the URL of the event's object or its parent, or an empty string if there is none."""
    subject = part_of(event.facts, "object")
    kind, _, key = event.stream.partition("/")
    return _page_of(subject if str(subject.get("type")) in PAGES else {"type": kind, "id": key})


def page_of(object_type: str, key: str, label: str) -> str:
    """Return the URL for an object type and key, or an empty string if there is none."""
    return _page_of({"type": object_type, "id": key, "label": label})


def _page_of(subject: Facts) -> str:
    build_url = PAGES.get(str(subject.get("type")))
    try:
        return build_url(subject) if build_url else ""
    except (KeyError, ValueError, NoReverseMatch):
        return ""  # a malformed entry is shown without a link

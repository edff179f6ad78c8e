"""API errors, as ``Status`` objects with the real API server's reasons and messages."""

from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any

from devkit.sandbox_cluster.resources import Resource

KubernetesObject = dict[str, Any]


@dataclass(frozen=True)
class StatusCause:
    """One validation error: its reason, message and field."""

    reason: str
    message: str
    field: str

    def as_json(self) -> KubernetesObject:
        return {"reason": self.reason, "message": self.message, "field": self.field}


@dataclass
class StatusError(Exception):
    """An error response."""

    code: int
    reason: str
    message: str
    details: KubernetesObject = field(default_factory=dict)

    def as_json(self) -> KubernetesObject:
        status: KubernetesObject = {
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {},
            "status": "Failure",
            "message": self.message,
            "reason": self.reason,
            "code": self.code,
        }
        if self.details:
            status["details"] = self.details
        return status


def _details(resource: Resource, name: str) -> KubernetesObject:
    details: KubernetesObject = {"name": name, "kind": resource.plural}
    if resource.group:
        details["group"] = resource.group
    return details


def not_found(resource: Resource, name: str) -> StatusError:
    return StatusError(
        HTTPStatus.NOT_FOUND,
        "NotFound",
        f'{resource.qualified} "{name}" not found',
        _details(resource, name),
    )


def no_such_path() -> StatusError:
    return StatusError(
        HTTPStatus.NOT_FOUND, "NotFound", "the server could not find the requested resource"
    )


def already_exists(resource: Resource, name: str) -> StatusError:
    return StatusError(
        HTTPStatus.CONFLICT,
        "AlreadyExists",
        f'{resource.qualified} "{name}" already exists',
        _details(resource, name),
    )


def version_conflict(resource: Resource, name: str) -> StatusError:
    return StatusError(
        HTTPStatus.CONFLICT,
        "Conflict",
        f'Operation cannot be fulfilled on {resource.qualified} "{name}": the object has been '
        "modified; please apply your changes to the latest version and try again",
        _details(resource, name),
    )


def precondition_failed(
    resource: Resource, name: str, field_name: str, expected: str, actual: str
) -> StatusError:
    return StatusError(
        HTTPStatus.CONFLICT,
        "Conflict",
        f'Operation cannot be fulfilled on {resource.qualified} "{name}": Precondition failed: '
        f"{field_name} in precondition: {expected}, {field_name} in object meta: {actual}",
        _details(resource, name),
    )


def delete_precondition_failed(
    resource: Resource, name: str, field_name: str, expected: str, actual: str
) -> StatusError:
    """Return the error for a failed delete precondition (apiserver/pkg/registry/rest/delete.go)."""
    explanation = "deleted and then recreated" if field_name == "UID" else "modified"
    return StatusError(
        HTTPStatus.CONFLICT,
        "Conflict",
        f'Operation cannot be fulfilled on {_qualified_kind(resource)} "{name}": the {field_name} in the '
        f"precondition ({expected}) does not match the {field_name} in record ({actual}). "
        f"The object might have been {explanation}",
        {**_details(resource, name), "kind": resource.kind},
    )


def apply_conflict(message: str, causes: list[StatusCause]) -> StatusError:
    return StatusError(
        HTTPStatus.CONFLICT,
        "Conflict",
        message,
        {"causes": [cause.as_json() for cause in causes]},
    )


def invalid(resource: Resource, name: str, causes: list[StatusCause]) -> StatusError:
    """Return a 422 error that lists every invalid field: ``Deployment.apps "x" is invalid: …``."""
    messages = [f"{cause.field}: {cause.message}" for cause in causes]
    summary = messages[0] if len(messages) == 1 else "[" + ", ".join(messages) + "]"
    details: KubernetesObject = {"name": name, "kind": resource.kind}
    if resource.group:
        details["group"] = resource.group
    details["causes"] = [cause.as_json() for cause in causes]
    return StatusError(
        HTTPStatus.UNPROCESSABLE_ENTITY,
        "Invalid",
        f'{_qualified_kind(resource)} "{name}" is invalid: {summary}',
        details,
    )


def _qualified_kind(resource: Resource) -> str:
    return f"{resource.kind}.{resource.group}" if resource.group else resource.kind


def bad_request(message: str) -> StatusError:
    return StatusError(HTTPStatus.BAD_REQUEST, "BadRequest", message)


def expired(message: str) -> StatusError:
    return StatusError(HTTPStatus.GONE, "Expired", message)


def unauthorized() -> StatusError:
    return StatusError(HTTPStatus.UNAUTHORIZED, "Unauthorized", "Unauthorized")


def forbidden(message: str) -> StatusError:
    return StatusError(HTTPStatus.FORBIDDEN, "Forbidden", message)


def method_not_allowed() -> StatusError:
    return StatusError(
        HTTPStatus.METHOD_NOT_ALLOWED,
        "MethodNotAllowed",
        "the server does not allow this method on the requested resource",
    )


def unsupported_media_type(content_type: str, accepted: list[str]) -> StatusError:
    return StatusError(
        HTTPStatus.UNSUPPORTED_MEDIA_TYPE,
        "UnsupportedMediaType",
        "the body of the request was in an unknown format - accepted media types include: "
        + ", ".join(accepted)
        + (f" (not {content_type})" if content_type else ""),
    )

"""Convert Kubernetes API error responses to transient or permanent errors."""

import json
import re
from http import HTTPStatus
from typing import Any

from urllib3.exceptions import (
    ConnectTimeoutError,
    HTTPError,
    NewConnectionError,
    ReadTimeoutError,
    SSLError,
)

from deployments.clients.cluster import (
    ClusterAccessDenied,
    ClusterError,
    ClusterRejected,
    ClusterUnavailable,
    FieldConflict,
    WorkloadMissing,
)

KubernetesObject = dict[str, Any]

_WARNING = re.compile(r'299 \S+ "((?:[^"\\]|\\.)*)"')
"""Matches one ``Warning`` header (RFC 7234, section 5.5)."""
_MANAGER = re.compile(r'conflict with "([^"]*)"')
_SCHEMA_ERROR = "failed to create typed patch object"
"""The API server returns 500 for a manifest that violates its schema. Retrying cannot help."""

_RETRYABLE_STATUSES = frozenset(
    {HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.GONE}
)


def build_connection_error(host: str, error: HTTPError) -> ClusterError:
    """Return the error for a request that got no response."""
    cause = getattr(error, "reason", None) or error
    if isinstance(cause, SSLError):
        return ClusterRejected(
            f"The certificate of the cluster at {host} is not trusted: {cause.args[0]}. Configure "
            "the cluster's certificate authority."
        )
    is_refused = isinstance(cause, NewConnectionError)  # a subclass of ConnectTimeoutError
    if isinstance(cause, ConnectTimeoutError | ReadTimeoutError) and not is_refused:
        return ClusterUnavailable(f"The request to the cluster at {host} timed out.")
    return ClusterUnavailable(
        f"The cluster at {host} could not be reached ({type(cause).__name__})."
    )


def build_status_error(host: str, status: int, body: str, resource: str) -> ClusterError:
    """Return the error for an HTTP error status. ``resource`` names the requested resource."""
    payload = _parse_status(body)
    message = payload.get("message") or f"status {status}"
    conflicts = _parse_conflicts(payload)
    if conflicts:
        return _conflict_error(resource, conflicts)
    if _is_retryable(status, payload):
        return ClusterUnavailable(f"The cluster at {host} is temporarily unavailable: {message}")
    if status == HTTPStatus.UNAUTHORIZED:
        error_message = f"The cluster at {host} rejected Gatehouse's credentials."
        return ClusterAccessDenied(error_message, status=status)
    if status == HTTPStatus.FORBIDDEN:
        error_message = f"The cluster denied Gatehouse access to {resource}: {message}"
        return ClusterAccessDenied(error_message, status=status)
    if status == HTTPStatus.NOT_FOUND:
        return _not_found_error(resource, payload, message)
    return ClusterRejected(f"The cluster rejected {resource}: {message}", status=status)


def _not_found_error(resource: str, payload: KubernetesObject, message: str) -> ClusterRejected:
    details, status = payload.get("details") or {}, HTTPStatus.NOT_FOUND
    if details.get("kind") == "namespaces":
        return ClusterRejected(
            f"Namespace {details.get('name', '')} does not exist in the cluster. Create it, or "
            "change the namespace of the deployment target.",
            status=status,
        )
    return WorkloadMissing(f"{resource} was not found in the cluster: {message}", status=status)


def parse_warnings(headers: str) -> tuple[str, ...]:
    """Parse the comma-joined ``Warning`` headers into messages."""
    return tuple(re.sub(r"\\(.)", r"\1", warning) for warning in _WARNING.findall(headers))


def _is_retryable(status: int, payload: KubernetesObject) -> bool:
    if status == HTTPStatus.CONFLICT:
        # A concurrent write can be retried; AlreadyExists cannot.
        return payload.get("reason") == "Conflict"
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return _SCHEMA_ERROR not in payload.get("message", "")
    return status in _RETRYABLE_STATUSES


def _parse_status(body: str) -> KubernetesObject:
    try:
        payload = json.loads(body)
    except ValueError:
        return {}
    return payload if isinstance(payload, dict) else {}


def _parse_conflicts(payload: KubernetesObject) -> tuple[FieldConflict, ...]:
    causes = (payload.get("details") or {}).get("causes") or []
    conflicts = []
    for cause in causes:
        if cause.get("reason") == "FieldManagerConflict":
            match = _MANAGER.search(cause.get("message", ""))
            conflicts.append(
                FieldConflict(match[1] if match else "another manager", cause.get("field", ""))
            )
    return tuple(conflicts)


def _conflict_error(resource: str, conflicts: tuple[FieldConflict, ...]) -> ClusterRejected:
    owned = "; ".join(
        f"{conflict.field} is owned by {conflict.manager!r}" for conflict in conflicts
    )
    advice = "Release the fields from the other manager, or allow the binding to take ownership."
    if all(conflict.is_with_kubectl for conflict in conflicts):
        advice += " If this was a manual fix, record it on the environment's page instead."
    return ClusterRejected(
        f"{resource} has field manager conflicts: {owned}. {advice}",
        status=HTTPStatus.CONFLICT,
        conflicts=conflicts,
    )

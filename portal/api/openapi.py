"""drf-spectacular extensions for authentication, error responses and idempotency keys."""

import json
from collections.abc import Iterator
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final

from drf_spectacular.extensions import OpenApiAuthenticationExtension
from drf_spectacular.generators import SchemaGenerator

from common.periods import PERIOD_HEADER
from portal.api.errors import CONTENT_TYPE

PROBLEM_SCHEMA: Final = {
    "type": "object",
    "description": "RFC 9457 problem details. `errors` maps each invalid field to its messages.",
    "required": ["type", "title", "status", "detail", "code"],
    "properties": {
        "type": {"type": "string", "format": "uri"},
        "title": {"type": "string"},
        "status": {"type": "integer"},
        "detail": {"type": "string"},
        "code": {"type": "string"},
        "errors": {
            "type": "object",
            "additionalProperties": {"type": "array", "items": {"type": "string"}},
        },
    },
}

IDEMPOTENCY_KEY_PARAMETER: Final = {
    "name": "Idempotency-Key",
    "in": "header",
    "required": False,
    "description": (
        "A unique key of up to 255 visible ASCII characters. For 24 hours, repeating the "
        "request with the same key and body returns the original response "
        "(`Idempotency-Replayed: true`) without running it again. A different body returns "
        "422."
    ),
    "schema": {"type": "string", "minLength": 1, "maxLength": 255, "pattern": "^[!-~]+$"},
}

UNKNOWN_PARAMETERS_HEADER: Final = "Gatehouse-Unknown-Parameters"
MAX_UNKNOWN_PARAMETERS: Final = 10
MAX_UNKNOWN_NAME_BYTES: Final = 40
_UNKNOWN_PARAMETERS: Final = {
    "description": (
        "The query parameters that the list ignored, percent-encoded and separated by commas. At "
        f"most {MAX_UNKNOWN_PARAMETERS} names of {MAX_UNKNOWN_NAME_BYTES} bytes each; `*` marks "
        "what was left out."
    ),
    "schema": {"type": "string"},
}
_PERIOD: Final = {
    "description": (
        "The period used, as `start/end` in UTC. The end is exclusive, and `..` is an open end."
    ),
    "schema": {"type": "string"},
}

ERROR_RESPONSES: Final[dict[HTTPStatus, str]] = {
    HTTPStatus.BAD_REQUEST: "The request is malformed or a field is invalid.",
    HTTPStatus.UNAUTHORIZED: "The token is missing or invalid.",
    HTTPStatus.FORBIDDEN: "You lack permission for this action, or the token lacks the required scope.",
    HTTPStatus.NOT_FOUND: "The resource does not exist, or you do not have access to it.",
    HTTPStatus.CONFLICT: "The request conflicts with the current state of the resource.",
    HTTPStatus.TOO_MANY_REQUESTS: "Too many requests. Retry after the number of seconds in `Retry-After`.",
}
WRITE_ERROR_RESPONSES: Final[dict[HTTPStatus, str]] = {
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "The request body is too large.",
    HTTPStatus.UNSUPPORTED_MEDIA_TYPE: "The endpoint does not support the content type of the request.",
}
KEY_REUSED_DESCRIPTION: Final = (
    "The idempotency key was already used with a different path or body."
)

REVIEWED_OPERATIONS: Final = frozenset(
    {
        "absences_name_deputy",
        "baseline_policies_activate",
        "baseline_policies_remove",
        "bindings_add",
        "bindings_remove",
        "clusters_update",
        "environment_policy_activate",
        "findings_accept",
        "environments_change",
        "environments_create",
        "environments_reinstate",
        "environments_rename",
        "environments_retire",
        "evidence_kinds_save",
        "github_app_set",
        "github_repositories_assign",
        "group_mappings_create",
        "group_mappings_delete",
        "group_roles_create",
        "identity_provider_links_create",
        "identity_providers_update",
        "members_create",
        "model_alias_choose",
        "model_registries_change",
        "model_registries_create",
        "oci_registries_remove",
        "people_add_identity",
        "people_change",
        "people_reactivate",
        "people_remove_identity",
        "projects_archive",
        "projects_change",
        "projects_unarchive",
        "repositories_update",
        "roles_change",
        "scim_tokens_create",
        "scim_users_link",
        "service_accounts_add_identity",
        "subscriptions_change",
        "subscriptions_end",
        "targets_set",
        "teams_add_member",
        "trusted_signers_add",
    }
)
"""Write operations that can be saved as a configuration change for a second user to approve."""
APPROVAL_REQUIRED_RESPONSE: Final = {
    "description": "The change needs approval from a second user. Nothing has changed yet.",
    "content": {
        "application/json": {
            "schema": {
                "type": "object",
                "required": ["config_change", "detail"],
                "properties": {
                    "config_change": {"type": "integer"},
                    "detail": {"type": "string"},
                    "warnings": {"type": "array", "items": {"type": "string"}},
                },
            }
        }
    },
}


class BearerTokenScheme(OpenApiAuthenticationExtension):  # type: ignore[no-untyped-call]  # untyped library
    """``Authorization: Bearer gh_…``."""

    target_class = "catalog.api.authentication.TokenAuthentication"
    name = "token"

    def get_security_definition(self, auto_schema: Any) -> dict[str, str]:
        return {"type": "http", "scheme": "bearer", "bearerFormat": "gh_ and 43 characters"}


def add_common_responses(result: dict[str, Any], **_hook_arguments: object) -> dict[str, Any]:
    """Add shared parameters and error responses to all operations (a postprocessing hook)."""
    components = result.setdefault("components", {})
    components.setdefault("schemas", {})["Problem"] = PROBLEM_SCHEMA
    components["responses"] = {
        _get_response_name(status): _build_error_response(description)
        for status, description in _get_error_responses("post").items()
    }
    components["headers"] = {"UnknownParameters": _UNKNOWN_PARAMETERS, "Period": _PERIOD}
    for method, operation in _iter_operations(result):
        if "page_size" in get_query_parameters(operation):
            header = {"$ref": "#/components/headers/UnknownParameters"}
            operation["responses"]["200"]["headers"] = {UNKNOWN_PARAMETERS_HEADER: header}
        if "until" in get_query_parameters(operation):
            header = {"$ref": "#/components/headers/Period"}
            operation["responses"]["200"].setdefault("headers", {})[PERIOD_HEADER] = header
        if method == "post":
            operation.setdefault("parameters", []).append(IDEMPOTENCY_KEY_PARAMETER)
        if operation["operationId"] in REVIEWED_OPERATIONS:
            operation["responses"]["202"] = APPROVAL_REQUIRED_RESPONSE
        for status in _get_error_responses(method):
            shared = {"$ref": f"#/components/responses/{_get_response_name(status)}"}
            operation["responses"].setdefault(str(int(status)), shared)
    return result


def get_query_parameters(operation: dict[str, Any]) -> set[str]:
    """Return the names of an operation's query parameters."""
    return {row["name"] for row in operation.get("parameters", ()) if row["in"] == "query"}


def _get_response_name(status: HTTPStatus) -> str:
    """Return the name of a shared response. Python 3.13 renamed two statuses."""
    return {413: "REQUEST_ENTITY_TOO_LARGE", 422: "UNPROCESSABLE_ENTITY"}.get(status, status.name)


def _iter_operations(result: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    for path in result["paths"].values():
        yield from path.items()


def _get_error_responses(method: str) -> dict[HTTPStatus, str]:
    responses = dict(ERROR_RESPONSES)
    if method != "get":
        responses |= WRITE_ERROR_RESPONSES
    if method == "post":
        responses[HTTPStatus.UNPROCESSABLE_ENTITY] = KEY_REUSED_DESCRIPTION
    return responses


def _build_error_response(description: str) -> dict[str, Any]:
    schema = {"$ref": "#/components/schemas/Problem"}
    return {"description": description, "content": {CONTENT_TYPE: {"schema": schema}}}


SCHEMA_FILE: Final = Path(__file__).with_name("openapi.json")
"""The committed schema. A test checks that it matches ``generate_schema()``."""


@cache
def load_schema() -> dict[str, Any]:
    """Return the OpenAPI document, from the committed file if present; generating takes seconds."""
    if SCHEMA_FILE.is_file():
        schema: dict[str, Any] = json.loads(SCHEMA_FILE.read_bytes())
        return schema
    return generate_schema()


def generate_schema() -> dict[str, Any]:
    """Generate the OpenAPI document from the views."""
    schema: dict[str, Any] = SchemaGenerator().get_schema(  # type: ignore[no-untyped-call]  # untyped library
        request=None, public=True
    )
    return schema

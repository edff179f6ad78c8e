"""Answer one SCIM request."""

import json
import re
from typing import Any, Final
from uuid import UUID

import structlog
from django.core.exceptions import RequestDataTooBig
from django.http import HttpRequest, HttpResponse
from pydantic import ValidationError
from scim2_models import (
    InvalidValueException,
    NotFoundException,
    PayloadTooLargeException,
    SCIMException,
    UniquenessException,
)
from scim2_server.handler import ScimHandler
from scim2_server.requests import ScimRequest
from scim2_server.responses import ScimResponse

from catalog.errors import AlreadyExists, DomainError, NotFound
from integrations.directory.models import ScimToken
from integrations.directory.scim.errors import describe_invalid_value
from integrations.directory.scim.filters import parse_ids
from integrations.directory.scim.resources import SERVICE, load_message_types
from integrations.directory.scim.storage import DirectoryStorage
from integrations.directory.tokens import get_scim_url

log = structlog.get_logger(__name__)

_ID: Final = "[0-9a-f-]{36}"
_ONE_MEMBER: Final = re.compile(rf'members\[value eq "{_ID}"\]')
_PROJECTIONS: Final = {"attributes", "excludedAttributes"}
_EXCEPTIONS: Final[dict[type[DomainError], type[SCIMException]]] = {
    AlreadyExists: UniquenessException,
    NotFound: NotFoundException,
}


def handle_request(request: HttpRequest, path: str, token: ScimToken) -> HttpResponse:
    """Return the response. A rejected request gets a SCIM error and affects no other request."""
    load_message_types()
    try:
        response = _handle(request, path, token)
    except SCIMException as error:
        # The message can contain personal data, and the provider's own log shows it.
        log.info("scim_request_rejected", provider=token.provider.slug, status=error.status)
        response = SERVICE.error_response(error)
        if isinstance(error.__cause__, ValidationError) and response.body:
            response.body["detail"] = describe_invalid_value(error.__cause__)
    body = b"" if response.body is None else json.dumps(response.body)
    return HttpResponse(body, status=response.status, headers=response.headers)


def _handle(request: HttpRequest, path: str, token: ScimToken) -> ScimResponse:
    try:
        body = request.body
    except RequestDataTooBig:
        raise PayloadTooLargeException(
            detail="The request is too large. Send group members in several PATCH requests."
        ) from None
    document = _parse_object(body) if request.method in {"PATCH", "PUT"} else {}
    if request.method == "PATCH" and isinstance(operations := document.get("operations"), list):
        document["operations"] = [
            _identify_members_by_value(part)
            for operation in operations
            for part in _move_filters_to_paths(operation)
        ]
        body = json.dumps(document).encode()
    is_plain_patch = request.method == "PATCH" and not request.GET.keys() & _PROJECTIONS
    storage = DirectoryStorage(
        token,
        only_members=_find_named_members(document) if is_plain_patch else None,
        keep_members=request.method == "PUT" and document.get("members") is None,
    )
    query = {name: request.GET.get(name, "") for name in request.GET}
    scim_request = ScimRequest(
        request.method or "", get_scim_url(), path, query, request.headers, body
    )
    try:
        return ScimHandler(SERVICE, storage).handle(scim_request)
    except DomainError as error:
        raise _EXCEPTIONS.get(type(error), InvalidValueException)(detail=error.message) from error


def _parse_object(body: bytes) -> dict[str, Any]:
    """Return the JSON object with lowercase keys. The library reports malformed bodies."""
    try:
        document = json.loads(body)
    except ValueError, RecursionError:
        return {}
    return {k.lower(): v for k, v in document.items()} if isinstance(document, dict) else {}


def _move_filters_to_paths(operation: Any) -> list[Any]:
    """Give a key such as ``emails[type eq "work"].value`` its own operation, or the library ignores it."""
    fields = {k.lower(): v for k, v in operation.items()} if isinstance(operation, dict) else {}
    values = fields.get("value")
    if fields.get("path") or not isinstance(values, dict):
        return [operation]
    plain = {key: value for key, value in values.items() if "[" not in key}
    filtered = [{**fields, "path": key, "value": values[key]} for key in values if "[" in key]
    return [{**fields, "value": plain}, *filtered] if plain or not filtered else filtered


def _identify_members_by_value(operation: Any) -> Any:
    """Drop the other keys of listed members. With Entra ID's ``"$ref": null``, a removal matches nobody."""
    match operation:
        case {"path": str(path), "value": list(members)} if path.lower().endswith("members"):
            values = [
                {"value": member["value"]}
                if isinstance(member, dict) and "value" in member
                else member
                for member in members
            ]
            return {**operation, "value": values}
    return operation


def _find_named_members(patch: dict[str, Any]) -> set[UUID] | None:
    """Return the members that a PATCH adds or removes by ID, or None if it may affect others.

    Clients send one request per member, which must not load a whole large group each time.
    """
    operations = patch.get("operations")
    if isinstance(operations, list) and all(map(_names_its_members, operations)):
        return parse_ids(re.findall(_ID, json.dumps(operations)))
    return None


def _names_its_members(operation: Any) -> bool:
    match operation:
        case {"op": str(op), "path": "members", "value": [_, *_] as members}:
            return op.lower() in {"add", "remove"} and all(
                isinstance(member, dict) and "value" in member for member in members
            )
        case {"op": str(op), "path": str(path)}:
            return op.lower() == "remove" and bool(_ONE_MEMBER.fullmatch(path))
    return False

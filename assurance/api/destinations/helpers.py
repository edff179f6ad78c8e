"""Permission checks, lookups and error mapping shared by the destination endpoints."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from rest_framework import serializers
from rest_framework.exceptions import APIException, NotFound, PermissionDenied, ValidationError
from rest_framework.request import Request

from assurance.api.destinations.serializers import MAX_BIGINT, DestinationSerializer
from assurance.destinations.permissions import require_destination_manager
from audit.streaming.errors import StreamingError, StreamingInvalidState, StreamingPermissionDenied
from audit.streaming.lag import get_streaming_lags
from audit.streaming.models import Destination
from catalog.access.audit_log_readers import get_audit_scope

ADMIN_SCOPE: Final = {"x-scope": "admin"}


class InvalidDestinationState(APIException):
    """The action is not possible in the destination's current state."""

    status_code = 409
    default_code = "wrong_moment"


def require_destination_viewer(request: Request) -> None:
    if not get_audit_scope(request.user).is_global:
        raise NotFound(
            "Viewing streaming destinations requires permission to read the whole audit log."
        )


def get_visible_destination(request: Request, pk: int) -> Destination:
    require_destination_viewer(request)
    destination = Destination.objects.filter(pk=pk).first() if pk <= MAX_BIGINT else None
    if destination is None:
        raise NotFound(f"Destination {pk} does not exist.")
    return destination


def require_destination_editor(request: Request) -> None:
    run_streaming_action(lambda: require_destination_manager(request.user))


def get_editable_destination(request: Request, pk: int) -> Destination:
    """Return the destination to modify. Permission is checked before the lookup."""
    require_destination_editor(request)
    return get_visible_destination(request, pk)


def validate_payload(
    serializer: type[serializers.Serializer[Any]], request: Request
) -> dict[str, Any]:
    payload = serializer(data=request.data)
    payload.is_valid(raise_exception=True)
    values: Mapping[str, Any] = payload.validated_data
    return dict(values)


def run_streaming_action[T](action: Callable[[], T]) -> T:
    try:
        return action()
    except StreamingPermissionDenied as error:
        raise PermissionDenied(error.message) from error
    except StreamingInvalidState as error:
        raise InvalidDestinationState(error.message) from error
    except StreamingError as error:
        raise ValidationError({error.field or "body": [error.message]}) from error


def serialize_destinations(destinations: list[Destination]) -> Any:
    context = {"lags": get_streaming_lags(destinations)}
    return DestinationSerializer(destinations, many=True, context=context).data

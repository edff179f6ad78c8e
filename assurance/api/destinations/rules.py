"""Permission checks, lookups and error mapping shared by the destination endpoints."""

from collections.abc import Callable, Mapping
from typing import Any, Final, TypeVar

from rest_framework import serializers
from rest_framework.exceptions import APIException, NotFound, PermissionDenied, ValidationError
from rest_framework.request import Request

from assurance.api.destinations.shapes import LARGEST, DestinationSerializer
from assurance.destinations.rule import ensure_may_stream
from audit.streaming.errors import (
    StreamingNotAllowed,
    StreamingRefused,
    StreamingWrongMoment,
)
from audit.streaming.lag import lags
from audit.streaming.models import Destination
from catalog.log_readers import reach_of

T = TypeVar("T")

TO_CHANGE: Final = {"x-scope": "admin"}


class WrongMoment(APIException):
    """The action is not possible in the destination's current state."""

    status_code = 409
    default_code = "wrong_moment"


def ensure_may_look(request: Request) -> None:
    if not reach_of(request.user).whole:
        raise NotFound(
            "Viewing streaming destinations requires permission to read the whole audit log."
        )


def visible(request: Request, pk: int) -> Destination:
    ensure_may_look(request)
    destination = Destination.objects.filter(pk=pk).first() if pk <= LARGEST else None
    if destination is None:
        raise NotFound(f"Destination {pk} does not exist.")
    return destination


def ensure_may_change(request: Request) -> None:
    done(lambda: ensure_may_stream(request.user))


def changeable(request: Request, pk: int) -> Destination:
    """Return the destination to modify. Permission is checked before the lookup."""
    ensure_may_change(request)
    return visible(request, pk)


def asked_for(serializer: type[serializers.Serializer[Any]], request: Request) -> dict[str, Any]:
    payload = serializer(data=request.data)
    payload.is_valid(raise_exception=True)
    values: Mapping[str, Any] = payload.validated_data
    return dict(values)


def done(action: Callable[[], T]) -> T:
    try:
        return action()
    except StreamingNotAllowed as error:
        raise PermissionDenied(error.sentence) from error
    except StreamingWrongMoment as error:
        raise WrongMoment(error.sentence) from error
    except StreamingRefused as error:
        raise ValidationError({error.field or "body": [error.sentence]}) from error


def shown(destinations: list[Destination]) -> Any:
    context = {"lags": lags(destinations)}
    return DestinationSerializer(destinations, many=True, context=context).data

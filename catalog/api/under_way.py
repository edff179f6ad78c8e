"""Serializers for the unfinished work of a token or account that is being revoked."""

from typing import Any, Final

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers

from catalog.api.strict import Choice, StrictSerializer
from catalog.models import User
from catalog.under_way import Cause, under_way, visible_to

STOP: Final = "stop"
GO_ON: Final = "go_on"


@extend_schema_serializer(component_name="End")
class PendingWorkChoiceSerializer(StrictSerializer):
    """Whether to stop pending work (`stop`, the default) or let it continue (`go_on`)."""

    under_way = Choice((STOP, GO_ON), required=False)


@extend_schema_serializer(component_name="UnderWay")
class UnfinishedWorkSerializer(serializers.Serializer[Any]):
    """An unfinished piece of work, such as an open change request."""

    name = serializers.CharField(help_text="For example `CR-12`.")
    what = serializers.CharField(help_text="A description of the work and its status.")
    has_begun = serializers.BooleanField(
        help_text="Whether the work is already running, so that a revocation does not stop it."
    )


def may_go_on(fields: dict[str, Any]) -> bool:
    """Return whether the validated request body asks to keep pending work."""
    return bool(fields.get("under_way") == GO_ON)


def shown_under_way(initiator: Cause, caller: User) -> Any:
    """Serialize the initiator's unfinished work that the caller can see."""
    return UnfinishedWorkSerializer(visible_to(caller, under_way(initiator)), many=True).data

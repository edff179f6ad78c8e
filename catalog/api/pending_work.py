"""Serializers for the unfinished work of a token or account that is being revoked."""

from typing import Any, Final

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers

from catalog.accounts.in_progress import WorkInitiator, filter_visible_work, find_unfinished_work
from catalog.api.strict import StrictChoiceField, StrictSerializer
from catalog.models import User

STOP_PENDING_WORK: Final = "stop"
KEEP_PENDING_WORK: Final = "go_on"


@extend_schema_serializer(component_name="End")
class PendingWorkChoiceSerializer(StrictSerializer):
    """Whether to stop pending work (`stop`, the default) or let it continue (`go_on`)."""

    under_way = StrictChoiceField((STOP_PENDING_WORK, KEEP_PENDING_WORK), required=False)


@extend_schema_serializer(component_name="UnderWay")
class UnfinishedWorkSerializer(serializers.Serializer[Any]):
    """An unfinished piece of work, such as an open change request."""

    name = serializers.CharField(help_text="For example `CR-12`.")
    what = serializers.CharField(help_text="A description of the work and its status.")
    has_begun = serializers.BooleanField(
        help_text="Whether the work is already running, so that a revocation does not stop it."
    )


def should_keep_pending_work(fields: dict[str, Any]) -> bool:
    """Return whether the validated request body asks to keep pending work."""
    return bool(fields.get("under_way") == KEEP_PENDING_WORK)


def serialize_unfinished_work(initiator: WorkInitiator, caller: User) -> Any:
    """Serialize the initiator's unfinished work that the caller can see."""
    return UnfinishedWorkSerializer(
        filter_visible_work(caller, find_unfinished_work(initiator)), many=True
    ).data

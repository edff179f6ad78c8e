"""API for environment locks."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictCharField, StrictDateTimeField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Post
from catalog.models import TokenScope as Scope
from releases.actions.lock_environment import lock_environment
from releases.actions.unlock_environment import unlock_environment


class LockSerializer(serializers.Serializer[Any]):
    """A lock on an environment."""

    reason = serializers.CharField()
    locked_by = serializers.CharField(source="locked_by.username")
    locked_at = serializers.DateTimeField()
    until = serializers.DateTimeField(
        allow_null=True, help_text="Null if the lock lasts until it is removed."
    )


class NewLockSerializer(StrictSerializer):
    """The reason for a lock and its optional end time."""

    reason = StrictCharField(max_length=2000)
    until = StrictDateTimeField(required=False, allow_null=True)


class UnlockSerializer(StrictSerializer):
    """An optional reason for unlocking."""

    reason = StrictCharField(max_length=2000, required=False, allow_blank=True)


class LockViewSet(BaseViewSet):
    """The lock of an environment."""

    tag = "environments"
    required_scope = Scope.CHANGES
    serializer_class = LockSerializer

    @Post("Lock an environment", body=NewLockSerializer)
    def lock(self, request: Request, slug: str, name: str) -> Response:
        """No deployments start until the environment is unlocked. Requires ``handle_incidents``."""
        environment = self.get_environment(slug, name)
        lock = lock_environment(
            environment, **self.validate_body(NewLockSerializer), by=self.caller
        )
        return Response(LockSerializer(lock).data)

    @Post("Unlock an environment", body=UnlockSerializer)
    def unlock(self, request: Request, slug: str, name: str) -> Response:
        """Removes the lock, regardless of who created it, and returns the removed lock."""
        environment = self.get_environment(slug, name)
        lock = unlock_environment(
            environment, **self.validate_body(UnlockSerializer), by=self.caller
        )
        return Response(LockSerializer(lock).data)

"""API views to roll back and unpin an environment."""

import orjson
from django.http import HttpResponse
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Post
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import TokenScope as Scope
from catalog.permissions import Permission, require_permission
from deployments.live_state.rollback import find_repeated_rollback, roll_back
from deployments.live_state.rollback_everywhere import find_incomplete_rollback, roll_back_elsewhere
from deployments.live_state.rollback_warnings import list_rollback_warnings
from releases.actions.unpin import MAX_REASON_LENGTH, unpin_environment
from releases.api.change_request_queries import fetch_change_request_json
from releases.api.change_request_serializers import ChangeRequestSerializer
from releases.models import Release


class WayBackSerializer(StrictSerializer):
    """A rollback request. Without `to` or `release`, the last good state is restored."""

    reason = StrictCharField(max_length=4000)
    to = StrictCharField(
        max_length=128,
        required=False,
        help_text="The state to restore: that after a change request such as `CR-12`, or the latest "
        "with this release version.",
    )
    release = StrictCharField(
        max_length=128,
        required=False,
        help_text="The version of a release. Only its artifacts are restored.",
    )
    everywhere = serializers.BooleanField(
        required=False,
        help_text="Also roll back the other production environments that have the undone content.",
    )


class OtherRollbackSerializer(StrictSerializer):
    """The result in another production environment."""

    environment = serializers.CharField()
    change_request = serializers.IntegerField(allow_null=True)
    error = serializers.CharField(help_text="Why no rollback was submitted, or empty.")


class SubmittedRollbackSerializer(ChangeRequestSerializer):
    """A new rollback request."""

    warnings = serializers.ListField(
        child=serializers.CharField(),
        help_text="The Helm values that it restores, and the database migrations that it does not undo.",
    )
    elsewhere = OtherRollbackSerializer(
        many=True, required=False, help_text="Only with `everywhere`."
    )


class LetGoSerializer(StrictSerializer):
    """The reason for unpinning the environment."""

    reason = StrictCharField(max_length=MAX_REASON_LENGTH)


class RollbackViewSet(BaseViewSet):
    """Rolls back and unpins an environment."""

    tag = "environments"
    required_scope = Scope.CHANGES
    serializer_class = SubmittedRollbackSerializer

    @Post("Roll back an environment", body=WayBackSerializer, status=201)
    def roll_back(self, request: Request, slug: str, name: str) -> HttpResponse:
        """Submits a change request for a state that ran there before. Requires `submit_change`.

        After the rollback is deployed, the environment is pinned: only rollbacks and emergency
        changes can start until it is unpinned.
        """
        environment = self.get_environment(slug, name)
        fields = self.validate_body(WayBackSerializer)
        if "to" in fields and "release" in fields:
            raise InvalidInput.for_field("to", "Send either `to` or `release`, not both.")
        release = None
        if version := fields.get("release"):
            release = Release.objects.filter(project=environment.project, version=version).first()
            if release is None:
                raise InvalidInput.for_field("release", f"{slug} has no release {version!r:.80}.")
        reason, is_everywhere = fields["reason"], fields.get("everywhere")
        to, rollback = fields.get("to", ""), None
        if is_everywhere and not (to or release):
            require_permission(Permission.SUBMIT_CHANGE, self.caller, environment)
            rollback = find_incomplete_rollback(environment)
        try:
            rollback = rollback or roll_back(
                environment, reason=reason, to=to, release=release, by=self.caller
            )
        except AlreadyExists as error:
            if not is_everywhere or (repeated := find_repeated_rollback(error)) is None:
                raise
            rollback = repeated
        body = orjson.loads(fetch_change_request_json(rollback.number, caller=self.caller))
        body["warnings"] = list_rollback_warnings(rollback)
        if is_everywhere:
            results = roll_back_elsewhere(rollback, reason=reason, by=self.caller)
            body["elsewhere"] = [result._asdict() for result in results]
        return Response(body, status=201)

    @Post("Unpin an environment", body=LetGoSerializer, status=204)
    def unpin(self, request: Request, slug: str, name: str) -> HttpResponse:
        """Changes blocked by the pin continue. Requires `handle_incidents`."""
        unpin_environment(
            self.get_environment(slug, name), **self.validate_body(LetGoSerializer), by=self.caller
        )
        return HttpResponse(status=204)

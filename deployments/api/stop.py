"""The API view that stops a deployment."""

import orjson
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.models import TokenScope as Scope
from deployments.actions.stop_deployment import MAX_REASON_LENGTH
from deployments.lifecycle.stopping import describe_stop
from deployments.live_state.rollback_warnings import list_rollback_warnings
from deployments.runner.stop import stop_and_restore
from releases.api.change_request_queries import fetch_change_request_json
from releases.api.change_request_serializers import ChangeRequestSerializer
from releases.models import ChangeRequest


class StopDeploymentSerializer(StrictSerializer):
    """The reason for stopping a deployment. It is also the reason of the rollback."""

    reason = StrictCharField(max_length=MAX_REASON_LENGTH)
    lost = serializers.BooleanField(
        required=False,
        help_text="End the deployment now as errored, because no result will be reported.",
    )


class StopResultSerializer(StrictSerializer):
    """What follows a stop."""

    rollback = serializers.IntegerField(
        allow_null=True, help_text="The number of the rollback request, if there is one yet."
    )
    rollback_error = serializers.CharField(
        help_text="Why no rollback could be submitted, or empty."
    )
    messages = serializers.ListField(
        child=serializers.CharField(),
        help_text="What happens next, what Gatehouse cannot stop, and who can.",
    )
    warnings = serializers.ListField(
        child=serializers.CharField(),
        help_text="The Helm values that the rollback restores, and the migrations that it does not undo.",
    )


class StoppedChangeRequestSerializer(ChangeRequestSerializer):
    """A change request whose deployment was stopped."""

    stop = StopResultSerializer()


class StopView(BaseApiView):
    """``change-requests/{number}/stop/``."""

    required_scope = Scope.CHANGES

    @api_operation(
        "change requests",
        "Stop a deployment and restore the previous state",
        name="change_requests_stop",
        body=StopDeploymentSerializer,
        response=StoppedChangeRequestSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, number: int) -> Response:
        """The executor restores the target, or a rollback is submitted in the caller's name.

        Requires `handle_incidents`. Repeating the call changes nothing, and returns the current result.
        """
        visible = ChangeRequest.objects.visible_to(self.caller).filter(pk=number)
        change_request = get_or_not_found(visible, f"no change request CR-{number}")
        fields = self.validate_body(StopDeploymentSerializer)
        stop = stop_and_restore(change_request, **fields, by=self.caller)
        body = orjson.loads(fetch_change_request_json(number, caller=self.caller))
        body["stop"] = {
            "rollback": stop.rollback_id,
            "rollback_error": stop.rollback_error,
            "messages": describe_stop(stop),
            "warnings": list_rollback_warnings(stop.rollback) if stop.rollback else [],
        }
        return Response(body)

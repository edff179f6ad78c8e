"""API for the point-in-time view of an environment."""

from datetime import datetime

from rest_framework.request import Request
from rest_framework.response import Response

from assurance.point_in_time.record_read import record_point_in_time_read
from assurance.point_in_time.serializers import MomentSerializer, serialize_point_in_time
from assurance.point_in_time.state import get_point_in_time_state
from audit.actions.record_log_access import AccessChannel
from catalog.access.audit_log_readers import get_audit_scope
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from catalog.errors import InvalidInput
from common.dates import InvalidDate, parse_utc_time


class PointInTimeView(BaseApiView):
    """``projects/{slug}/environments/{name}/at/``."""

    @api_operation(
        "environments",
        "Get an environment at a point in time",
        name="environments_at",
        response=MomentSerializer,
        parameters=[
            query_parameter(
                "time", datetime, "Required. A timestamp such as `2026-03-03T14:05:00Z`."
            )
        ],
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """Returns the deployed artifacts, approvals, policy, evidence and permissions at that time.

        Each fact includes the audit event that proves it. Requires ``view_audit`` in the project.
        """
        environment = self.get_environment(slug, name)
        at = _parse_time(request.query_params.get("time", ""))
        body = serialize_point_in_time(
            get_point_in_time_state(environment, at, get_audit_scope(self.caller))
        )
        record_point_in_time_read(AccessChannel.API, environment, by=self.caller)
        return Response(body)


def _parse_time(value: str) -> datetime:
    try:
        return parse_utc_time(value)
    except InvalidDate as error:
        raise InvalidInput.for_field("time", str(error)) from None

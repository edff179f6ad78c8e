"""API for the point-in-time view of an environment."""

from datetime import UTC, datetime

from django.utils.dateparse import parse_datetime
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.moment.document import MomentSerializer, document_of
from assurance.moment.moment import moment_of
from assurance.moment.record_moment_read import record_moment_read
from audit.actions.record_reading import Way
from catalog.api.describe import call, query
from catalog.api.endpoint import Endpoint
from catalog.errors import InvalidInput
from catalog.log_readers import reach_of


class MomentView(Endpoint):
    """``projects/{slug}/environments/{name}/at/``."""

    @call(
        "environments",
        "Get an environment at a point in time",
        name="environments_at",
        answer=MomentSerializer,
        parameters=[
            query("time", datetime, "Required. A timestamp such as `2026-03-03T14:05:00Z`.")
        ],
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """Returns the deployed artifacts, approvals, policy, evidence and permissions at that time.

        Each fact includes the audit event that proves it. Requires ``view_audit`` in the project.
        """
        environment = self.environment(slug, name)
        at = _time(request.query_params.get("time", ""))
        body = document_of(moment_of(environment, at, reach_of(self.caller)))
        record_moment_read(Way.API, environment, by=self.caller)
        return Response(body)


def _time(value: str) -> datetime:
    try:
        at = parse_datetime(value)
    except ValueError:
        at = None
    if at is None:
        raise InvalidInput.of("time", "Enter a timestamp such as 2026-03-03T14:05:00Z.")
    try:
        return at.astimezone(UTC) if at.tzinfo else at.replace(tzinfo=UTC)
    except OverflowError:
        raise InvalidInput.of("time", "The timestamp is out of range.") from None

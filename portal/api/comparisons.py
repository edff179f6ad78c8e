"""API endpoint for a change request's champion and challenger comparisons."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.errors import NotFound
from portal.change_requests.comparisons import compared
from portal.change_requests.story import Story
from releases.api.comparisons import ComparisonSerializer, comparison_document


class ChangeRequestComparisonsView(Endpoint):
    """``change-requests/{number}/comparisons/``."""

    pagination_class = None  # Bounded by the number of models in the release.

    @call(
        "change requests",
        "Compare a change request's models with their champions",
        name="change_request_comparisons",
        answer=ComparisonSerializer(many=True),
    )
    def get(self, request: Request, number: int) -> Response:
        """Returns one comparison per model. After deployment, compares with the previous champion."""
        detail = Story.of(number, self.caller)
        if detail is None:
            raise NotFound(f"Change request CR-{number} was not found.")
        name = detail.change_request.environment.name
        return Response([comparison_document(comparison, name) for comparison in compared(detail)])

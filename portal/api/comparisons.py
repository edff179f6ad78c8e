"""API endpoint for a change request's champion and challenger comparisons."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.errors import NotFound
from portal.change_requests.detail import ChangeRequestDetail
from releases.api.comparisons import ComparisonSerializer, serialize_comparison


class ChangeRequestComparisonsView(BaseApiView):
    """``change-requests/{number}/comparisons/``."""

    pagination_class = None  # Bounded by the number of models in the release.

    @api_operation(
        "change requests",
        "Compare a change request's models with their champions",
        name="change_request_comparisons",
        response=ComparisonSerializer(many=True),
    )
    def get(self, request: Request, number: int) -> Response:
        """Returns one comparison per model. After deployment, compares with the previous champion."""
        detail = ChangeRequestDetail.load(number, self.caller)
        if detail is None:
            raise NotFound(f"Change request CR-{number} was not found.")
        name = detail.change_request.environment.name
        return Response(
            [
                serialize_comparison(comparison, name)
                for comparison in detail.context.models.comparisons
            ]
        )

"""API to list and close the conditions of validations and approvals."""

from django.utils import timezone
from django_filters import rest_framework as filters
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from releases.actions.close_condition import close_condition
from releases.api.condition_serializers import ConditionSerializer, ResolutionSerializer
from releases.models import Condition
from releases.models.validation import ConditionQuerySet


class ConditionFilter(filters.FilterSet):
    project = filters.CharFilter("project__slug")
    owner = filters.CharFilter("owner__username")
    change_request = filters.NumberFilter("change_request_id")
    inventory_model = filters.NumberFilter("inventory_model_id")
    state = filters.ChoiceFilter(
        choices=[(state, state) for state in ("open", "overdue", "closed")],
        method="filter_state",
        label="`open` includes overdue conditions.",
    )

    def filter_state(self, rows: ConditionQuerySet, _name: str, value: str) -> ConditionQuerySet:
        if value == "closed":
            return rows.exclude(closed_at=None)
        return rows.open() if value == "open" else rows.overdue(timezone.now())


class ConditionViewSet(BaseViewSet):
    """Conditions, and their closure."""

    tag = "validations"
    operation_prefix = "conditions"
    serializer_class = ConditionSerializer
    filterset_class = ConditionFilter

    @Get("List conditions")
    def list(self, request: Request) -> Response:
        """Returns the conditions of validations and approvals, newest first."""
        rows = Condition.objects.visible_to(self.caller).for_display().order_by("-id")
        return self.list_response(rows, ConditionSerializer)

    @Post("Close a condition", body=ResolutionSerializer, scope=Scope.APPROVE)
    def close(self, request: Request, pk: int) -> Response:
        """Allowed for a validator of the model, or an uninvolved approver in the environment."""
        visible = Condition.objects.visible_to(self.caller)
        condition = get_or_not_found(visible.filter(pk=pk), f"no condition {pk}")
        fields = self.validate_body(ResolutionSerializer)
        return Response(
            ConditionSerializer(close_condition(condition, **fields, by=self.caller)).data
        )

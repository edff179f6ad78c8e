"""One decision on the configuration changes that were proposed together."""

from typing import Any
from uuid import UUID

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.decide_config_review import MAX_CHANGES, decide_config_review
from catalog.api.config_changes import ConfigChangeSerializer, ConfigDecisionSerializer
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictIntegerField
from catalog.api.viewsets import BaseViewSet, Post
from catalog.models import ConfigChange


class ConfigReviewDecisionSerializer(ConfigDecisionSerializer):
    """The changes that the decision covers."""

    changes = serializers.ListField(
        child=StrictIntegerField(min_value=1, max_value=2**63 - 1),
        min_length=1,
        max_length=MAX_CHANGES,
        help_text="The IDs of the changes that you reviewed, from `config-changes/?review=`.",
    )


class DecidedConfigChangeSerializer(ConfigChangeSerializer):
    """A change after the decision."""

    problem = serializers.CharField(
        allow_null=True, help_text="Why the change did not reach the requested state."
    )


class ConfigReviewResultSerializer(serializers.Serializer[Any]):
    """The result for each change."""

    changes = DecidedConfigChangeSerializer(many=True)


class ConfigReviewViewSet(BaseViewSet):
    """Decisions on all changes of a review."""

    tag = "config-changes"
    operation_prefix = "config_reviews"
    serializer_class = ConfigReviewResultSerializer

    @Post("Approve configuration changes together", body=ConfigReviewDecisionSerializer)
    def approve(self, request: Request, review: UUID) -> Response:
        """Each change is checked separately. Returns 403 if you may approve none of them."""
        return self.decide(review, approve=True)

    @Post("Reject configuration changes together", body=ConfigReviewDecisionSerializer)
    def reject(self, request: Request, review: UUID) -> Response:
        """Each change is checked separately. Returns 403 if you may reject none of them."""
        return self.decide(review, approve=False)

    def decide(self, review: UUID, *, approve: bool) -> Response:
        """Decide on the changes in the request, and return their new states."""
        visible = ConfigChange.objects.for_display(self.caller).filter(review=review)
        get_or_not_found(visible, f"no review {review}")
        fields = self.validate_body(ConfigReviewDecisionSerializer)
        problems = decide_config_review(review, **fields, approve=approve, by=self.caller)
        changes = list(visible.filter(pk__in=fields["changes"]).order_by("pk"))
        for change in changes:
            vars(change)["problem"] = problems.get(change.pk)
        return Response(ConfigReviewResultSerializer({"changes": changes}).data)

"""The risks of a change request, and the field in which an approval names those that it saw."""

import re
from typing import Any, Final

from rest_framework import serializers

from catalog.api.strict import BoundedListField, StrictCharField
from releases.reasons.findings import FINDING_ID_PATTERN

MAX_SHOWN_FINDINGS: Final = 100_000


class RiskReviewerSerializer(serializers.Serializer[Any]):
    """A person whose decision covers a serious risk."""

    username = serializers.CharField()
    coverage = serializers.CharField(
        help_text="`seen`, `partly_seen`, or `covered` if nothing records that the risk was shown."
    )


class RiskSerializer(serializers.Serializer[Any]):
    """An adverse fact that approvers should weigh."""

    code = serializers.CharField(help_text="The type of risk. Later versions may add types.")
    severity = serializers.CharField(help_text="`serious` or `warning`.")
    message = serializers.CharField()
    findings = serializers.ListField(
        child=serializers.CharField(),
        help_text="The IDs of the serious findings that the change introduces. A person must accept each.",
    )
    reviewers = RiskReviewerSerializer(many=True)


def build_shown_risks_field() -> BoundedListField:
    return BoundedListField(
        child=StrictCharField(validators=[_validate_finding]),
        max_length=MAX_SHOWN_FINDINGS,
        required=False,
        help_text="The `findings` of the `risks` that you reviewed. If omitted, the decision covers the "
        "risks known now, and is not recorded as having seen them.",
    )


def _validate_finding(value: str) -> None:
    if not re.fullmatch(FINDING_ID_PATTERN, value):
        raise serializers.ValidationError(
            "Enter an ID from the `findings` of the request's `risks`."
        )

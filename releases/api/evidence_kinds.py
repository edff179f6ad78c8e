"""API to list evidence kinds and define custom ones."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from releases.actions.save_evidence_kind import save_evidence_kind
from releases.evidence.custom_kinds import get_all_kinds, get_custom_kinds


class KindSerializer(serializers.Serializer[Any]):
    """An evidence kind and the facts that it provides to gates."""

    name = serializers.CharField(source="kind", help_text="The value of a report's `kind` field.")
    title = serializers.CharField()
    help = serializers.CharField(source="hint")
    version = serializers.CharField(help_text="The parser version.")
    facts = serializers.DictField(
        child=serializers.CharField(),
        help_text="Descriptions by fact name. Empty if the fact names vary by report.",
    )


class NewKindSerializer(StrictSerializer):
    """A `gatehouse.kind/v1` definition and example reports to test it with."""

    definition = serializers.JSONField()
    examples = serializers.ListField(
        child=serializers.CharField(max_length=100_000, trim_whitespace=False),
        min_length=1,
        max_length=5,
        help_text="Example reports as text. Each must match the definition.",
    )


class EvidenceKindViewSet(BaseViewSet):
    """The kinds of evidence."""

    tag = "evidence"
    operation_prefix = "evidence_kinds"
    serializer_class = KindSerializer
    pagination_class = None
    filter_backends = []

    @Get("List evidence kinds")
    def list(self, request: Request) -> Response:
        """Returns built-in and custom kinds with the facts that gates can use."""
        return Response(KindSerializer(get_all_kinds(), many=True).data)

    @Post("Create or update a custom evidence kind", body=NewKindSerializer, status=201)
    def save(self, request: Request) -> Response:
        """Requires ``edit_policies``. The definition is tested on the examples and saved as a new version."""
        custom_kind = save_evidence_kind(**self.validate_body(NewKindSerializer), by=self.caller)
        saved = next(parser for parser in get_custom_kinds() if parser.kind == custom_kind.name)
        return Response(KindSerializer(saved).data, status=201)

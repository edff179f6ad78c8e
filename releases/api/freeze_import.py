"""Import freezes from an iCalendar file."""

from typing import Any

from rest_framework import serializers
from rest_framework.parsers import MultiPartParser
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.models import Tier
from catalog.models import TokenScope as Scope
from releases.actions.import_freezes import import_freezes
from releases.api.periods import PeriodEndpoint
from releases.calendar.ical_import import MAX_CALENDAR_BYTES
from releases.calendar.periods import EXEMPTABLE_KINDS
from releases.models import PeriodKind


class FreezeImportSerializer(StrictSerializer):
    """A calendar: as multipart with a ``file``, or as JSON with its text in ``calendar``."""

    file = serializers.FileField(required=False)
    calendar = StrictCharField(max_length=MAX_CALENDAR_BYTES, required=False)
    time_zone = StrictCharField(
        max_length=64,
        default="UTC",
        help_text="For all-day events and times without a zone, if the file has no X-WR-TIMEZONE.",
    )
    projects = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=500
    )
    tiers = serializers.ListField(child=StrictChoiceField(Tier.choices), required=False)
    environments = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=500
    )
    allows = serializers.ListField(
        child=StrictChoiceField(list(map(str, EXEMPTABLE_KINDS))), required=False
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Require exactly one of ``file`` and ``calendar``."""
        if ("file" in attrs) == ("calendar" in attrs):
            raise serializers.ValidationError(
                {"file": ["Send either a multipart file or, as JSON, a calendar."]}
            )
        return attrs


class ImportedFreezeSerializer(serializers.Serializer[Any]):
    """A freeze that an event of the file matches."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    starts_at = serializers.DateTimeField()
    ends_at = serializers.DateTimeField(allow_null=True)


class SkippedEventSerializer(serializers.Serializer[Any]):
    """An event that did not become a freeze."""

    name = serializers.CharField()
    starts_at = serializers.DateTimeField(allow_null=True)
    reason = serializers.CharField()


class FreezeImportResultSerializer(serializers.Serializer[Any]):
    """The result of an import."""

    created = ImportedFreezeSerializer(many=True)
    updated = ImportedFreezeSerializer(many=True)
    unchanged = ImportedFreezeSerializer(many=True)
    removed = ImportedFreezeSerializer(many=True)
    skipped = SkippedEventSerializer(many=True)


class FreezeImportView(PeriodEndpoint):
    """``freezes/import/``."""

    kind = PeriodKind.FREEZE
    parser_classes = [*PeriodEndpoint.parser_classes, MultiPartParser]

    @api_operation(
        "calendar",
        "Import freezes from an iCalendar file",
        name="freezes_import",
        body=FreezeImportSerializer,
        response=FreezeImportResultSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request) -> Response:
        """Events are matched by UID and scope. Requires the same permission as creating a freeze."""
        fields = self._resolve_projects(self.validate_body(FreezeImportSerializer))
        file = fields.pop("file", None)
        content = file.read(MAX_CALENDAR_BYTES + 1) if file else fields.pop("calendar").encode()
        result = import_freezes(content, zone=fields.pop("time_zone"), by=self.caller, **fields)
        return Response(FreezeImportResultSerializer(result).data)

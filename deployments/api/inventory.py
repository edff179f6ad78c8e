"""The API view that finds where a vulnerability or package runs."""

from dataclasses import asdict
from typing import Any, Final

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.utils.urls import replace_query_param

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from catalog.errors import InvalidInput
from common.public_url import build_public_url
from deployments.advisories.models import FeedSettings
from deployments.api.inventory_serializers import InventorySerializer
from deployments.inventory.details import Match, describe_matches
from deployments.inventory.findings import get_waiver_state
from deployments.inventory.query_form import MISSING_QUERY_MESSAGE, InventoryQueryForm
from deployments.inventory.running import RunningArtifact
from deployments.inventory.scope import open_inventory
from deployments.inventory.search import SearchResult, search_inventory

DEFAULT_PAGE_SIZE: Final = 200
MAX_PAGE_SIZE: Final = 1000
_STATEMENT_FIELDS: Final = ("vulnerability", "status", "justification", "author", "said_at")


class _PagingSerializer(serializers.Serializer[Any]):
    page = serializers.IntegerField(
        min_value=1,
        max_value=1_000_000,
        default=1,
        help_text="The page of all three lists (default: 1).",
    )
    page_size = serializers.IntegerField(
        min_value=1,
        max_value=MAX_PAGE_SIZE,
        default=DEFAULT_PAGE_SIZE,
        help_text=f"Entries per list (default: {DEFAULT_PAGE_SIZE}, maximum: {MAX_PAGE_SIZE}).",
    )


class InventoryView(BaseApiView):
    """``inventory/``."""

    filter_form_class = InventoryQueryForm
    pagination_class = None

    @api_operation(
        "inventory",
        "Find where a vulnerability or package runs",
        name="inventory_search",
        response=InventorySerializer,
        # These were released without limits or choices, which would change generated clients.
        parameters=[
            query_parameter("tier", str, "Search only environments of this tier."),
            *(
                query_parameter(name, int, str(field.help_text))
                for name, field in _PagingSerializer().fields.items()
            ),
        ],
    )
    def get(self, request: Request) -> Response:
        """Specify either `vulnerability` or `package`. Covers the projects you can view, production first."""
        form, paging = (
            InventoryQueryForm(request.GET, self.caller),
            _PagingSerializer(data=request.GET),
        )
        paging.is_valid(raise_exception=True)
        if not form.is_valid():
            raise serializers.ValidationError(
                {name: list(map(str, errors)) for name, errors in form.errors.items()}
            )
        fields = form.cleaned_data
        if fields["query"] is None:
            raise InvalidInput.for_field("vulnerability", MISSING_QUERY_MESSAGE)
        with open_inventory(self.caller, tier=fields["tier"], project=fields["project"]) as scope:
            result = search_inventory(fields["query"], scope)
            return self._build_page(result, **paging.validated_data)

    def _build_page(self, result: SearchResult, page: int, page_size: int) -> Response:
        shown = slice((page - 1) * page_size, page * page_size)
        has_next = shown.stop < max(len(result.matches), len(result.unknown), len(result.not_found))
        url = build_public_url(self.request)
        return Response(
            {
                "next": replace_query_param(url, "page", page + 1) if has_next else None,
                "previous": replace_query_param(url, "page", page - 1) if page > 1 else None,
                "read_as": result.query.readings,
                "incomplete": result.is_incomplete,
                "exploited_unknown": FeedSettings.load().is_kev_unknown,
                "other_versions": [each._asdict() for each in result.other_versions],
                "similar_packages": result.similar_packages,
                "aliases": result.aliases.identifiers if result.aliases else [],
                "count": len(result.matches),
                "unknown_count": len(result.unknown),
                "not_found_count": len(result.not_found),
                "results": list(
                    map(_format_match, describe_matches(result, result.matches[shown]))
                ),
                "unknown": [
                    {
                        **_format_artifact(unknown.item),
                        "reason": unknown.reason,
                        "codes": sorted({doubt.code for doubt in unknown.doubts}),
                    }
                    for unknown in map(result.explain_unknown, result.unknown[shown])
                ],
                "not_found": list(map(_format_artifact, result.not_found[shown])),
            }
        )


def _format_artifact(item: RunningArtifact) -> dict[str, Any]:
    return {
        "project": item.location.project,
        "environment": item.location.name,
        "tier": item.location.tier,
        "artifact": item.artifact,
        "version": item.version,
        "artifact_version": item.version_id,
        "digest": item.digest,
        "change_request": item.number,
        "scanned_at": item.scanned_at,
        "sbom_at": item.sbom_at,
    }


def _format_match(match: Match) -> dict[str, Any]:
    return {
        **_format_artifact(match.item),
        "since": match.since,
        "release": match.release,
        "approved_by": match.approved_by,
        "severity": match.severity,
        "suppressed": match.is_suppressed,
        "quarantined": match.is_quarantined,
        "uncertain": match.uncertain,
        "packages": list(map(asdict, match.packages)),
        "vex": [{name: entry.get(name, "") for name in _STATEMENT_FIELDS} for entry in match.vex],
        "waivers": [
            {
                "id": waiver.pk,
                "gate": waiver.gate,
                "state": get_waiver_state(waiver),
                "reason": waiver.reason,
                "waived_by": waiver.waived_by.username,
                "expires_at": waiver.expires_at,
            }
            for waiver in match.waivers
        ],
        "reports": [
            {"id": report.id, "kind": report.kind, "name": report.name, "added_at": report.added_at}
            for report in sorted(match.item.reports)
        ],
    }

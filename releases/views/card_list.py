"""The list of model cards in all projects."""

from typing import Any, Final

from django.core.paginator import InvalidPage, Paginator
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.http import QueryDict

from catalog.models import ArtifactKind, ArtifactVersion, ProjectUserObjectPermission
from catalog.permissions import Permission, is_administrator
from catalog.views.page import Page
from releases.forms.cards import (
    NO_CARD_FILTER_VALUE,
    ModelCardFilterForm,
)
from releases.model_review.cards.display import (
    get_card_badges,
)
from releases.model_review.cards.valid_reviews import find_valid_reviews, prefetch_reviews
from releases.models import ModelCard
from releases.models.card import is_deployed_expression

PAGE_SIZE: Final = 25


class ModelCardsPage(Page):
    """``/model-cards/``: cards in all projects by review date, followed by versions without a card."""

    template_name = "releases/cards/cards.html"

    def get_context(self) -> dict[str, Any]:
        filter_form = ModelCardFilterForm(self.request.GET or None)
        filters = (
            filter_form.cleaned_data if filter_form.is_bound and filter_form.is_valid() else {}
        )
        condition = Q(card__in=self._filter_cards(filters))
        if filters.get("state", "") in {"", NO_CARD_FILTER_VALUE} and filters.get("who") != "me":
            condition |= Q(pk__in=self._get_versions_without_card(filters))
        rows = ArtifactVersion.objects.filter(condition)
        rows = rows.select_related("artifact__project", "card__owner")
        pages = Paginator(rows.order_by("card__next_review_at", "pk"), PAGE_SIZE)
        try:
            page = pages.page(self.request.GET.get("page", "1"))
        except InvalidPage:
            page = pages.page(1)
        return {
            "filter": filter_form,
            "rows": self._build_rows(list(page)),
            "count": pages.count,
            "newer_url": self._build_page_url(page.previous_page_number())
            if page.has_previous()
            else "",
            "older_url": self._build_page_url(page.next_page_number()) if page.has_next() else "",
        }

    def _filter_cards(self, filters: dict[str, Any]) -> QuerySet[ModelCard]:
        rows = ModelCard.objects.visible_to(self.caller)
        if filters.get("state") == NO_CARD_FILTER_VALUE:
            return rows.none()
        rows = rows.overdue() if filters.get("state") == "overdue" else rows.requiring_review()
        if filters.get("state") == "sent-back":
            rows = rows.filter(is_sent_back=True)
        if filters.get("state") == "incomplete":
            rows = rows.filter(is_complete=False)
        if owner := filters.get("who"):
            rows = rows.filter(owner=self.caller if owner == "me" else None)
        if slug := filters.get("project"):
            rows = rows.filter(project__slug=slug)
        if filters.get("state") == "unreviewed":
            reviewed = find_valid_reviews(list(rows.values_list("artifact_version", flat=True)))
            rows = rows.exclude(artifact_version__in=list(reviewed))
        return rows

    def _build_rows(self, versions: list[ArtifactVersion]) -> list[dict[str, Any]]:
        grants = ProjectUserObjectPermission.objects.granted_to(
            self.caller, Permission.EDIT_MODEL_CARD.codename
        )
        editable_project_ids = set(grants.values_list("content_object_id", flat=True))
        cards: list[ModelCard | None] = [getattr(version, "card", None) for version in versions]
        prefetch_reviews(list(filter(None, cards)))
        return [
            {
                "version": version,
                "card": card,
                "badges": get_card_badges(card) if card else [],
                "may_write": is_administrator(self.caller)
                or version.artifact.project_id in editable_project_ids,
            }
            for version, card in zip(versions, cards, strict=True)
        ]

    def _get_versions_without_card(self, filters: dict[str, Any]) -> QuerySet[ArtifactVersion]:
        """Return each model's latest and deployed versions that have no card."""
        newer = ArtifactVersion.objects.filter(artifact=OuterRef("artifact"), pk__gt=OuterRef("pk"))
        rows = ArtifactVersion.objects.visible_to(self.caller).filter(
            ~Exists(newer) | is_deployed_expression("pk"),
            card=None,
            artifact__kind=ArtifactKind.MODEL,
            artifact__project__archived_at=None,
        )
        if slug := filters.get("project"):
            rows = rows.filter(artifact__project__slug=slug)
        return rows

    def _build_page_url(self, number: int) -> str:
        query: QueryDict = self.request.GET.copy()
        query["page"] = str(number)
        return f"?{query.urlencode()}"

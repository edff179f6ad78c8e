"""The page of a model card, with its review, comparison and export."""

from typing import Any, Final

from django.db.models import Exists, OuterRef, Q
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import ProjectPermissions, get_project_permissions
from catalog.models import ArtifactKind, ArtifactVersion
from catalog.permissions import Permission
from catalog.views.page import Page, PageAction
from models_registry.inventory.models import InventoryModel
from releases.actions.review_card import get_reviewer_conflict, review_model_card
from releases.forms.cards import (
    ReviewCardForm,
)
from releases.model_review.cards.card_state import get_missing_revision_fields
from releases.model_review.cards.content import (
    diff_card_content,
)
from releases.model_review.cards.display import (
    build_card_groups,
    describe_card_import,
    get_card_badges,
)
from releases.model_review.cards.downloads import build_cyclonedx_download, build_readme_download
from releases.model_review.cards.review_schedule import get_review_interval_months
from releases.model_review.cards.revisions import get_current_revision
from releases.models import CardReview, CardRevision, ModelCard
from releases.views.card_differences import describe_unreviewed_changes, diff_ownership

MAX_REVISIONS: Final = 50
MAX_REVIEWS: Final = 20
MAX_REVISION_NUMBER: Final = 2**31 - 1


class ModelCardPage(Page):
    """``/artifact-versions/<id>/card/``: the current revision, or the one in ``?revision=``."""

    template_name = "releases/cards/card.html"

    @cached_property
    def version(self) -> ArtifactVersion:
        """The model version in the URL. Raises 404 if it is not visible or not a model."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project", "artifact__inventory_model__owner"
        )
        return get_object_or_404(visible, pk=self.kwargs["pk"], artifact__kind=ArtifactKind.MODEL)

    @cached_property
    def card(self) -> ModelCard | None:
        cards = ModelCard.objects.select_related("owner").filter(artifact_version=self.version)
        card = cards.first()
        if card is not None:
            card.artifact_version, card.project = self.version, self.version.artifact.project
        return card

    @cached_property
    def permissions(self) -> ProjectPermissions:
        return get_project_permissions(self.version.artifact.project, self.caller)

    @property
    def may_edit(self) -> bool:
        """Whether the user can edit and review model cards in the project."""
        return self.permissions.has(Permission.EDIT_MODEL_CARD)

    @cached_property
    def revisions(self) -> list[CardRevision]:
        """The most recent revisions."""
        if self.card is None:
            return []
        rows = self.card.revisions.select_related("saved_by", "owner", "evidence")
        return list(rows.order_by("-number")[:MAX_REVISIONS])

    @cached_property
    def revision(self) -> CardRevision | None:
        number = parse_revision_number(self.request.GET.get("revision", ""))
        revision = self._find_revision(number or (self.card.revision if self.card else 0))
        if number and revision is None:
            raise Http404
        return revision

    def get_context(self) -> dict[str, Any]:
        """Show the card with its history and available actions."""
        card, revision = self.card, self.revision
        common = {
            "version": self.version,
            "artifact": self.version.artifact,
            "project": self.version.artifact.project,
            "card": card,
            "may_edit": self.may_edit,
            "crumbs": self.crumbs,
        }
        if card is None or revision is None:
            return common
        reviews = self._get_reviews(card)
        return {
            **common,
            "revision": revision,
            "stands": revision.number == card.revision,
            "groups": build_card_groups(revision.content),
            "missing": get_missing_revision_fields(revision),
            "badges": get_card_badges(card),
            "differing_record": _find_differing_record(card),
            "months": get_review_interval_months(card.risk_tier),
            "revisions": self.revisions,
            "reviews": [row for row in reviews if row.revision.card_id == card.pk],
            "objections": [row for row in reviews if row.revision.card_id != card.pk],
            "changes": describe_unreviewed_changes(card, revision),
            "imported": describe_card_import(revision),
            **self._get_review_context(card, revision),
        }

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        project = self.version.artifact.project
        return [
            ("Projects", reverse("catalog:projects")),
            (project.name, reverse("portal:project", args=[project.slug])),
            ("Artifacts", reverse("releases:artifacts", args=[project.slug])),
            (str(self.version), reverse("releases:artifact-version", args=[self.version.pk])),
        ]

    def get_success_url(self) -> str:
        return reverse("releases:card", args=[self.version.pk])

    def _find_revision(self, number: int) -> CardRevision | None:
        match = next((revision for revision in self.revisions if revision.number == number), None)
        if match is None and self.card is not None and number:
            rows = self.card.revisions.select_related("saved_by", "owner", "evidence")
            match = rows.filter(number=number).first()
        if match is not None and self.card is not None:
            match.card = self.card
        return match

    def _get_reviews(self, card: ModelCard) -> list[CardReview]:
        """Return the card's reviews, and the objections to other versions that no review has followed."""
        of_model = CardReview.objects.filter(
            revision__card__artifact_version__artifact=self.version.artifact_id
        )
        later = of_model.filter(pk__gt=OuterRef("pk"), sent_back=False, carried_from=None)
        rows = of_model.filter(Q(revision__card=card) | Q(~Exists(later), sent_back=True))
        return list(
            rows.select_related("revision__card__artifact_version", "reviewed_by")[:MAX_REVIEWS]
        )

    def _get_review_context(self, card: ModelCard, revision: CardRevision) -> dict[str, Any]:
        """Return the review form, or the reason why the user cannot review."""
        if not self.may_edit or revision.number != card.revision:
            return {}
        if not card.is_complete:
            return {"why_not": "The card must be complete before it can be reviewed."}
        if reason := get_reviewer_conflict(card, self.caller):
            return {"why_not": reason}
        return {"review_form": ReviewCardForm(initial={"revision": card.revision})}


class ReviewModelCard(PageAction, ModelCardPage):
    """``/artifact-versions/<id>/card/review/``."""

    form_class = ReviewCardForm
    form_name = "review_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Approve the revision or request changes."""
        if self.card is None:
            raise Http404
        review = review_model_card(self.card, **fields, by=self.caller)
        if review.sent_back:
            return "Changes requested. Your comment is shown on the card, and its owner will be notified."
        return f"Revision approved. The next review is due on {review.next_review_at:%-d %B %Y}."


class CompareModelCard(ModelCardPage):
    """``/artifact-versions/<id>/card/compare/?old=1&new=2``."""

    template_name = "releases/cards/compare.html"

    def get_context(self) -> dict[str, Any]:
        """Show the differences between two revisions."""
        if self.card is None:
            raise Http404
        new = self._get_requested_revision("new", self.card.revision)
        old = self._get_requested_revision("old", max(1, new.number - 1))
        rows: list[Any] = list(diff_card_content(old.content, new.content))
        return {
            "version": self.version,
            "old": old,
            "new": new,
            "rows": rows,
            "people": diff_ownership(old, new),
            "old_label": f"Revision {old.number}",
            "new_label": f"Revision {new.number}",
            "crumbs": [*self.crumbs, ("Model card", self.get_success_url())],
        }

    def _get_requested_revision(self, name: str, default: int) -> CardRevision:
        revision = self._find_revision(
            parse_revision_number(self.request.GET.get(name, "")) or default
        )
        if revision is None:
            raise Http404
        return revision


class ExportModelCard(ModelCardPage):
    """``/artifact-versions/<id>/card/export.cdx.json`` and ``export.md``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        revision = get_current_revision(self.card)
        if revision is None:
            raise Http404
        return (
            build_readme_download(revision)
            if kwargs["form"] == "md"
            else build_cyclonedx_download(revision)
        )


def parse_revision_number(value: str) -> int:
    """Parse a revision number from a request. Returns 0 if it is invalid."""
    is_number = (
        value.isascii() and value.isdecimal() and len(value) <= len(str(MAX_REVISION_NUMBER))
    )
    return min(int(value), MAX_REVISION_NUMBER) if is_number else 0


def _find_differing_record(card: ModelCard) -> InventoryModel | None:
    """Return the model's inventory record if it names another owner or risk tier."""
    record: InventoryModel | None = getattr(card.artifact_version.artifact, "inventory_model", None)
    agrees = (
        record
        and card.owner_id in {None, record.owner_id}
        and card.risk_tier in {"", record.risk_tier}
    )
    return None if agrees else record

"""Pages that list, show, edit, compare and review model cards."""

from collections.abc import Mapping
from typing import Any, BinaryIO, Final, cast

from django import forms
from django.core.exceptions import PermissionDenied
from django.core.files.uploadedfile import UploadedFile
from django.core.paginator import InvalidPage, Paginator
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.http import Http404, HttpRequest, HttpResponse, QueryDict
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from audit.errors import InvalidAuditEvent
from catalog.access.project_permissions import ProjectPermissions, get_project_permissions
from catalog.errors import DomainError
from catalog.models import ArtifactKind, ArtifactVersion, ProjectUserObjectPermission, User
from catalog.permissions import Permission, is_administrator
from catalog.views.action_errors import get_error_status
from catalog.views.page import FormPage, Page, PageAction
from models_registry.inventory.models import InventoryModel
from releases.actions.import_card import import_model_card
from releases.actions.review_card import get_reviewer_conflict, review_model_card
from releases.actions.save_card import save_model_card
from releases.errors import CardChanged
from releases.forms.cards import (
    NO_CARD_FILTER_VALUE,
    ImportCardForm,
    ModelCardFilterForm,
    ModelCardForm,
    ReviewCardForm,
    content_to_form_values,
)
from releases.forms.table_field import ADD_ROW_BUTTON, apply_row_button
from releases.model_review.cards.card_state import get_missing_revision_fields
from releases.model_review.cards.content import (
    OWNER_TITLE,
    RISK_TIER_TITLE,
    diff_card_content,
    diff_card_metrics,
)
from releases.model_review.cards.display import (
    build_card_groups,
    describe_card_import,
    get_card_badges,
)
from releases.model_review.cards.downloads import build_cyclonedx_download, build_readme_download
from releases.model_review.cards.fields import CARD_FIELDS_BY_NAME
from releases.model_review.cards.prefill import get_initial_card_content, get_initial_ownership
from releases.model_review.cards.review_schedule import get_review_interval_months
from releases.model_review.cards.revisions import get_current_revision
from releases.model_review.cards.valid_reviews import find_valid_reviews, prefetch_reviews
from releases.models import CardReview, CardRevision, CardSource, ModelCard
from releases.models.card import is_deployed_expression
from releases.views.card_baseline import find_review_baseline

PAGE_SIZE: Final = 25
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
            "changes": _describe_unreviewed_changes(card, revision),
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


class _CardFormPage(FormPage, ModelCardPage):
    """Base form page for users who can edit the card."""

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        if not self.may_edit:
            raise PermissionDenied(
                "You do not have permission to edit model cards in the project "
                f"{self.version.artifact.project}. Ask a project administrator for a role with "
                "that permission."
            )
        return {
            "version": self.version,
            "artifact": self.version.artifact,
            "card": self.card,
            "crumbs": [*self.crumbs, ("Model card", self.get_success_url())],
            "cancel_url": self.get_success_url(),
        }


class EditModelCard(_CardFormPage):
    """``/artifact-versions/<id>/card/edit/``."""

    template_name = "releases/cards/edit.html"

    @cached_property
    def prefill(self) -> tuple[dict[str, Any], CardSource, str]:
        """The form's initial values, their source, and a message that describes the source."""
        current = get_current_revision(self.card)
        if current is not None:
            return (
                _build_initial(current.content, current.owner, current.risk_tier),
                CardSource.EDITED,
                "",
            )
        content, source, before = get_initial_card_content(self.version)
        initial = _build_initial(content, *get_initial_ownership(self.version, before))
        return initial, source, _describe_prefill(content, before)

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the form, prefilled from the current revision or the defaults for a new card."""
        number = self.card.revision if self.card else 0
        initial = {} if data is not None else {**self.prefill[0], "expected": number}
        return ModelCardForm(self.version.artifact.project, data, initial=initial)

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "beginning": self.prefill[2]}

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the card, or add or remove a table row without saving."""
        project = self.version.artifact.project
        values = apply_row_button(ModelCardForm(project), request.POST)
        if values is None:
            return super().post(request, **kwargs)
        new = request.POST.get(ADD_ROW_BUTTON, "")
        return self.render_page(
            form=ModelCardForm(project, initial={**values, ADD_ROW_BUTTON: new})
        )

    def perform_action(self, fields: dict[str, Any]) -> str:
        revision = save_model_card(
            self.version,
            {name: fields[name] for name in CARD_FIELDS_BY_NAME if fields.get(name)},
            owner=fields["owner"],
            risk_tier=fields["risk_tier"],
            note=fields["note"],
            expected=fields["expected"],
            source=self.prefill[1],
            by=self.caller,
        )
        return f"Revision {revision.number} saved."

    def render_error(
        self, error: DomainError | InvalidAuditEvent, form: forms.Form | None
    ) -> HttpResponse:
        """On an edit conflict, link to the other revision and let the user submit again to overwrite it."""
        if not isinstance(error, CardChanged):
            return super().render_error(error, form)
        edited = parse_revision_number(self.request.POST.get("expected", ""))
        self.card = ModelCard.objects.select_related("owner").get(artifact_version=self.version)
        data = self.request.POST.copy()
        data["expected"] = str(self.card.revision)
        retry_form = self.get_form(data)
        retry_form.add_error(None, error.message)
        compare = reverse("releases:compare-card", args=[self.version.pk])
        changed = (
            f"{compare}?old={edited}&new={self.card.revision}" if edited else self.get_success_url()
        )
        return self.render_page(get_error_status(error), form=retry_form, changed_url=changed)


class ImportModelCard(_CardFormPage):
    """``/artifact-versions/<id>/card/import/``."""

    template_name = "releases/cards/import.html"

    def get_form(self, data: Any = None) -> forms.Form:
        return ImportCardForm(data, self.request.FILES if data is not None else None)

    def perform_action(self, fields: dict[str, Any]) -> str:
        upload: UploadedFile[Any] = fields["file"]
        revision = import_model_card(
            self.version,
            cast("BinaryIO", upload.file),
            file_name=upload.name or "",
            replace=fields["replace"],
            by=self.caller,
        )
        summary = revision.evidence.summary if revision.evidence else ""
        return f"Revision {revision.number} saved. {summary}"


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
            "people": _diff_ownership(old, new),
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


def parse_revision_number(value: str) -> int:
    """Parse a revision number from a request. Returns 0 if it is invalid."""
    is_number = (
        value.isascii() and value.isdecimal() and len(value) <= len(str(MAX_REVISION_NUMBER))
    )
    return min(int(value), MAX_REVISION_NUMBER) if is_number else 0


def _build_initial(
    content: Mapping[str, Any], owner: User | None, risk_tier: str
) -> dict[str, Any]:
    return {**content_to_form_values(content), "owner": owner and owner.pk, "risk_tier": risk_tier}


def _find_differing_record(card: ModelCard) -> InventoryModel | None:
    """Return the model's inventory record if it names another owner or risk tier."""
    record: InventoryModel | None = getattr(card.artifact_version.artifact, "inventory_model", None)
    agrees = (
        record
        and card.owner_id in {None, record.owner_id}
        and card.risk_tier in {"", record.risk_tier}
    )
    return None if agrees else record


def _describe_prefill(content: dict[str, Any], before: CardRevision | None) -> str:
    if before is not None:
        return (
            f"Prefilled with the text of the card for {before.card.artifact_version} and this "
            "version's datasets and metrics. Not saved yet."
        )
    if content:
        return "Prefilled with this version's registry metadata. Not saved yet."
    return ""


def _describe_unreviewed_changes(card: ModelCard, revision: CardRevision) -> dict[str, Any] | None:
    if revision.number != card.revision or card.is_reviewed:
        return None
    baseline = find_review_baseline(card)
    if baseline is None:
        return None
    old, new = baseline.content, revision.content
    return {
        "rows": list(diff_card_content(old | {"metrics": []}, new | {"metrics": []})),
        "metrics": diff_card_metrics(old, new),
        "people": _diff_ownership(baseline, revision),
        "old_label": f"Version {baseline.card.artifact_version.version}, revision {baseline.number}",
    }


def _diff_ownership(old: CardRevision, new: CardRevision) -> list[dict[str, str]]:
    def name(revision: CardRevision) -> str:
        return revision.owner.display_name if revision.owner else ""

    pairs = (
        (OWNER_TITLE, name(old), name(new)),
        (RISK_TIER_TITLE, old.get_risk_tier_display(), new.get_risk_tier_display()),
    )
    return [
        {"name": title, "change": _classify_change(before, after), "old": before, "new": after}
        for title, before, after in pairs
        if before != after
    ]


def _classify_change(before: str, after: str) -> str:
    if before and after:
        return "changed"
    return "removed" if before else "added"

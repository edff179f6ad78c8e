"""Pages that list, show, edit, compare and review model cards."""

from collections.abc import Mapping
from typing import Any, BinaryIO, Final, cast

from django import forms
from django.core.exceptions import PermissionDenied
from django.core.files.uploadedfile import UploadedFile
from django.core.paginator import InvalidPage, Paginator
from django.db.models import Exists, F, OuterRef, Q, QuerySet
from django.http import Http404, HttpRequest, HttpResponse, QueryDict
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from audit.errors import NotRecordable
from catalog.errors import DomainError
from catalog.models import ArtifactKind, ArtifactVersion, ProjectUserObjectPermission
from catalog.permissions import Permission, administers
from catalog.project_permissions import ProjectPermissions, permissions_in
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.refusals import status_of
from releases.actions.import_card import import_card
from releases.actions.review_card import review_card, why_not_reviewer
from releases.actions.save_card import save_card
from releases.cards.card_state import missing_in
from releases.cards.content import OWNER, TIER, differences
from releases.cards.fields import BY_NAME
from releases.cards.files import cyclonedx_file, readme_file
from releases.cards.reviewing import months_of
from releases.cards.saving import standing
from releases.cards.shown import badges_of, groups_of, import_in_words
from releases.cards.snapshot import begun
from releases.errors import CardChanged
from releases.forms.cards import (
    NO_CARD,
    CardForm,
    CardsFilter,
    ImportCardForm,
    ReviewCardForm,
    typed_content,
)
from releases.forms.rows import ADD, regrown
from releases.models import CardReview, CardRevision, CardSource, ModelCard
from releases.models.card import serves

PAGE_SIZE: Final = 25
MOST_REVISIONS: Final = 50
MOST_REVIEWS: Final = 20
LARGEST_NUMBER: Final = 2**31 - 1


class CardPage(Page):
    """``/artifact-versions/<id>/card/``: the current revision, or the one in ``?revision=``."""

    template_name = "releases/cards/card.html"

    @cached_property
    def version(self) -> ArtifactVersion:
        """The model version in the URL. Raises 404 if it is not visible or not a model."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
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
        return permissions_in(self.version.artifact.project, self.caller)

    @property
    def may_edit(self) -> bool:
        """Whether the user can edit and review model cards in the project."""
        return self.permissions.may(Permission.EDIT_MODEL_CARD)

    @cached_property
    def revisions(self) -> list[CardRevision]:
        """The most recent revisions."""
        if self.card is None:
            return []
        rows = self.card.revisions.select_related("saved_by", "owner", "evidence")
        return list(rows.order_by("-number")[:MOST_REVISIONS])

    @cached_property
    def revision(self) -> CardRevision | None:
        number = number_of(self.request.GET.get("revision", ""))
        revision = self._numbered(number or (self.card.revision if self.card else 0))
        if number and revision is None:
            raise Http404
        return revision

    def context(self) -> dict[str, Any]:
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
        return {
            **common,
            "revision": revision,
            "stands": revision.number == card.revision,
            "groups": groups_of(revision.content),
            "missing": missing_in(revision),
            "badges": badges_of(card),
            "months": months_of(card.risk_tier),
            "revisions": self.revisions,
            "reviews": self._reviews(card),
            "imported": import_in_words(revision),
            **self._review(card, revision),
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

    def back(self) -> str:
        return reverse("releases:card", args=[self.version.pk])

    def _numbered(self, number: int) -> CardRevision | None:
        match = next((revision for revision in self.revisions if revision.number == number), None)
        if match is None and self.card is not None and number:
            rows = self.card.revisions.select_related("saved_by", "owner", "evidence")
            match = rows.filter(number=number).first()
        if match is not None and self.card is not None:
            match.card = self.card
        return match

    def _reviews(self, card: ModelCard) -> list[CardReview]:
        rows = CardReview.objects.filter(revision__card=card)
        return list(rows.select_related("revision", "reviewed_by")[:MOST_REVIEWS])

    def _review(self, card: ModelCard, revision: CardRevision) -> dict[str, Any]:
        """Return the review form, or the reason why the user cannot review."""
        if not self.may_edit or revision.number != card.revision:
            return {}
        if not card.is_complete:
            return {"why_not": "The card must be complete before it can be reviewed."}
        if reason := why_not_reviewer(card, self.caller):
            return {"why_not": reason}
        return {"review_form": ReviewCardForm(initial={"revision": card.revision})}


class ReviewCard(PageAction, CardPage):
    """``/artifact-versions/<id>/card/review/``."""

    form_class = ReviewCardForm
    form_name = "review_form"

    def act(self, fields: dict[str, Any]) -> str:
        """Approve the revision or request changes."""
        if self.card is None:
            raise Http404
        review = review_card(self.card, **fields, by=self.caller)
        if review.sent_back:
            return "Changes requested. Your comment is shown on the card, and its owner will be notified."
        return f"Revision approved. The next review is due on {review.next_review_at:%-d %B %Y}."


class _WritesCard(FormPage, CardPage):
    """Base form page for users who can edit the card."""

    def context(self) -> dict[str, Any]:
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
            "crumbs": [*self.crumbs, ("Model card", self.back())],
            "cancel_url": self.back(),
        }


class EditCard(_WritesCard):
    """``/artifact-versions/<id>/card/edit/``."""

    template_name = "releases/cards/edit.html"

    @cached_property
    def beginning(self) -> tuple[dict[str, Any], CardSource, str]:
        """The form's initial values, their source, and a message that describes the source."""
        current = standing(self.card)
        if current is not None:
            return _initial(current.content, current), CardSource.EDITED, ""
        content, source, before = begun(self.version)
        initial = _initial(content, before)
        return initial, source, _begun_in_words(content, before)

    def form(self, data: Any = None) -> forms.Form:
        """Return the form, prefilled from the current revision or the defaults for a new card."""
        number = self.card.revision if self.card else 0
        initial = {} if data is not None else {**self.beginning[0], "expected": number}
        return CardForm(self.version.artifact.project, data, initial=initial)

    def context(self) -> dict[str, Any]:
        return {**super().context(), "beginning": self.beginning[2]}

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the card, or add or remove a table row without saving."""
        project = self.version.artifact.project
        values = regrown(CardForm(project), request.POST)
        if values is None:
            return super().post(request, **kwargs)
        new = request.POST.get(ADD, "")
        return self.show(form=CardForm(project, initial={**values, ADD: new}))

    def act(self, fields: dict[str, Any]) -> str:
        revision = save_card(
            self.version,
            {name: fields[name] for name in BY_NAME if fields.get(name)},
            owner=fields["owner"],
            risk_tier=fields["risk_tier"],
            note=fields["note"],
            expected=fields["expected"],
            source=self.beginning[1],
            by=self.caller,
        )
        return f"Revision {revision.number} saved."

    def refused(self, error: DomainError | NotRecordable, form: forms.Form | None) -> HttpResponse:
        """On an edit conflict, link to the other revision and let the user submit again to overwrite it."""
        if not isinstance(error, CardChanged):
            return super().refused(error, form)
        edited = number_of(self.request.POST.get("expected", ""))
        self.card = ModelCard.objects.select_related("owner").get(artifact_version=self.version)
        data = self.request.POST.copy()
        data["expected"] = str(self.card.revision)
        retry_form = self.form(data)
        retry_form.add_error(None, error.sentence)
        compare = reverse("releases:compare-card", args=[self.version.pk])
        changed = f"{compare}?old={edited}&new={self.card.revision}" if edited else self.back()
        return self.show(status_of(error), form=retry_form, changed_url=changed)


class ImportCard(_WritesCard):
    """``/artifact-versions/<id>/card/import/``."""

    template_name = "releases/cards/import.html"

    def form(self, data: Any = None) -> forms.Form:
        return ImportCardForm(data, self.request.FILES if data is not None else None)

    def act(self, fields: dict[str, Any]) -> str:
        upload: UploadedFile[Any] = fields["file"]
        revision = import_card(
            self.version,
            cast("BinaryIO", upload.file),
            file_name=upload.name or "",
            replace=fields["replace"],
            by=self.caller,
        )
        summary = revision.evidence.summary if revision.evidence else ""
        return f"Revision {revision.number} saved. {summary}"


class CompareCard(CardPage):
    """``/artifact-versions/<id>/card/compare/?old=1&new=2``."""

    template_name = "releases/cards/compare.html"

    def context(self) -> dict[str, Any]:
        """Show the differences between two revisions."""
        if self.card is None:
            raise Http404
        new = self._asked("new", self.card.revision)
        old = self._asked("old", max(1, new.number - 1))
        rows: list[Any] = list(differences(old.content, new.content))
        return {
            "version": self.version,
            "old": old,
            "new": new,
            "rows": rows,
            "people": _people_changed(old, new),
            "old_label": f"Revision {old.number}",
            "new_label": f"Revision {new.number}",
            "crumbs": [*self.crumbs, ("Model card", self.back())],
        }

    def _asked(self, name: str, otherwise: int) -> CardRevision:
        revision = self._numbered(number_of(self.request.GET.get(name, "")) or otherwise)
        if revision is None:
            raise Http404
        return revision


class ExportCard(CardPage):
    """``/artifact-versions/<id>/card/export.cdx.json`` and ``export.md``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        revision = standing(self.card)
        if revision is None:
            raise Http404
        return readme_file(revision) if kwargs["form"] == "md" else cyclonedx_file(revision)


class CardsPage(Page):
    """``/model-cards/``: cards in all projects by review date, followed by versions without a card."""

    template_name = "releases/cards/cards.html"

    def context(self) -> dict[str, Any]:
        filter_form = CardsFilter(self.request.GET or None)
        filters = (
            filter_form.cleaned_data if filter_form.is_bound and filter_form.is_valid() else {}
        )
        condition = Q(card__in=self._chosen(filters))
        if filters.get("state", "") in {"", NO_CARD} and filters.get("who") != "me":
            condition |= Q(pk__in=self._without(filters))
        rows = ArtifactVersion.objects.filter(condition)
        rows = rows.select_related("artifact__project", "card__owner")
        pages = Paginator(rows.order_by("card__next_review_at", "pk"), PAGE_SIZE)
        try:
            page = pages.page(self.request.GET.get("page", "1"))
        except InvalidPage:
            page = pages.page(1)
        return {
            "filter": filter_form,
            "rows": self._rows(list(page)),
            "count": pages.count,
            "newer_url": self._page(page.previous_page_number()) if page.has_previous() else "",
            "older_url": self._page(page.next_page_number()) if page.has_next() else "",
        }

    def _chosen(self, filters: dict[str, Any]) -> "QuerySet[ModelCard]":
        rows = ModelCard.objects.visible_to(self.caller)
        if filters.get("state") == NO_CARD:
            return rows.none()
        rows = rows.overdue() if filters.get("state") == "overdue" else rows.that_matter()
        if filters.get("state") == "unreviewed":
            rows = rows.filter(Q(reviewed_revision=None) | ~Q(reviewed_revision=F("revision")))
        if filters.get("state") == "sent-back":
            rows = rows.filter(is_sent_back=True)
        if filters.get("state") == "incomplete":
            rows = rows.filter(is_complete=False)
        if owner := filters.get("who"):
            rows = rows.filter(owner=self.caller if owner == "me" else None)
        if slug := filters.get("project"):
            rows = rows.filter(project__slug=slug)
        return rows

    def _rows(self, versions: list[ArtifactVersion]) -> list[dict[str, Any]]:
        grants = ProjectUserObjectPermission.objects.held_by(
            self.caller, Permission.EDIT_MODEL_CARD.codename
        )
        editable_project_ids = set(grants.values_list("content_object_id", flat=True))
        cards: list[ModelCard | None] = [getattr(version, "card", None) for version in versions]
        return [
            {
                "version": version,
                "card": card,
                "badges": badges_of(card) if card else [],
                "may_write": administers(self.caller)
                or version.artifact.project_id in editable_project_ids,
            }
            for version, card in zip(versions, cards, strict=True)
        ]

    def _without(self, filters: dict[str, Any]) -> "QuerySet[ArtifactVersion]":
        """Return each model's latest and deployed versions that have no card."""
        newer = ArtifactVersion.objects.filter(artifact=OuterRef("artifact"), pk__gt=OuterRef("pk"))
        rows = ArtifactVersion.objects.visible_to(self.caller).filter(
            ~Exists(newer) | serves("pk", "artifact"),
            card=None,
            artifact__kind=ArtifactKind.MODEL,
            artifact__project__archived_at=None,
        )
        if slug := filters.get("project"):
            rows = rows.filter(artifact__project__slug=slug)
        return rows

    def _page(self, number: int) -> str:
        query: QueryDict = self.request.GET.copy()
        query["page"] = str(number)
        return f"?{query.urlencode()}"


def number_of(value: str) -> int:
    """Parse a revision number from a request. Returns 0 if it is invalid."""
    is_number = value.isascii() and value.isdecimal() and len(value) <= len(str(LARGEST_NUMBER))
    return min(int(value), LARGEST_NUMBER) if is_number else 0


def _initial(content: Mapping[str, Any], revision: CardRevision | None) -> dict[str, Any]:
    initial: dict[str, Any] = {**typed_content(content)}
    if revision is not None:
        initial |= {"owner": revision.owner_id, "risk_tier": revision.risk_tier}
    return initial


def _begun_in_words(content: dict[str, Any], before: CardRevision | None) -> str:
    if before is not None:
        return (
            f"Prefilled with the text of the card for {before.card.artifact_version} and this "
            "version's datasets and metrics. Not saved yet."
        )
    if content:
        return "Prefilled with this version's MLflow metadata. Not saved yet."
    return ""


def _people_changed(old: CardRevision, new: CardRevision) -> list[dict[str, str]]:
    def name(revision: CardRevision) -> str:
        return revision.owner.display_name if revision.owner else ""

    pairs = (
        (OWNER, name(old), name(new)),
        (TIER, old.get_risk_tier_display(), new.get_risk_tier_display()),
    )
    return [
        {"name": title, "change": _change(before, after), "old": before, "new": after}
        for title, before, after in pairs
        if before != after
    ]


def _change(before: str, after: str) -> str:
    if before and after:
        return "changed"
    return "removed" if before else "added"

"""The pages that edit and import a model card."""

from collections.abc import Mapping
from typing import Any, BinaryIO, cast

from django import forms
from django.core.exceptions import PermissionDenied
from django.core.files.uploadedfile import UploadedFile
from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.utils.functional import cached_property

from audit.errors import InvalidAuditEvent
from catalog.errors import DomainError
from catalog.models import User
from catalog.views.action_errors import get_error_status
from catalog.views.page import FormPage
from releases.actions.import_card import import_model_card
from releases.actions.save_card import save_model_card
from releases.errors import CardChanged
from releases.forms.cards import (
    ImportCardForm,
    ModelCardForm,
    content_to_form_values,
)
from releases.forms.table_field import ADD_ROW_BUTTON, apply_row_button
from releases.model_review.cards.fields import CARD_FIELDS_BY_NAME
from releases.model_review.cards.prefill import get_initial_card_content, get_initial_ownership
from releases.model_review.cards.revisions import get_current_revision
from releases.models import CardRevision, CardSource, ModelCard
from releases.views.cards import ModelCardPage, parse_revision_number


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


def _build_initial(
    content: Mapping[str, Any], owner: User | None, risk_tier: str
) -> dict[str, Any]:
    return {**content_to_form_values(content), "owner": owner and owner.pk, "risk_tier": risk_tier}


def _describe_prefill(content: dict[str, Any], before: CardRevision | None) -> str:
    if before is not None:
        return (
            f"Prefilled with the text of the card for {before.card.artifact_version} and this "
            "version's datasets and metrics. Not saved yet."
        )
    if content:
        return "Prefilled with this version's registry metadata. Not saved yet."
    return ""

"""Pages that record validations, close conditions, and raise and resolve validators' findings."""

from http import HTTPStatus
from typing import Any, BinaryIO, cast

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404
from django.utils.functional import cached_property

from catalog.errors import NotPermitted
from catalog.views.page import FormPage, Page
from models_registry.inventory.models import InventoryModel
from models_registry.models import Finding
from releases.actions.close_condition import close_condition
from releases.actions.record_validation import record_validation
from releases.actions.validator_findings import (
    get_validated_model,
    raise_finding,
    resolve_validator_finding,
)
from releases.errors import SelfApproval
from releases.evidence.multi_file import ReportFile
from releases.forms.validations import RaiseFindingForm, ResolutionForm, ValidationForm
from releases.models import Condition
from releases.validation.documents import download_document
from releases.validation.validators import require_may_close, require_validator


class _ModelFormPage(FormPage):
    """A single form that leads back to an inventory record."""

    template_name = "catalog/project_form.html"

    @cached_property
    def model(self) -> InventoryModel:
        visible = InventoryModel.objects.visible_to(self.caller).select_related("project")
        return get_object_or_404(visible.with_id(self.kwargs["pk"]))

    def get_context(self) -> dict[str, Any]:
        url = self.get_success_url()
        return {"cancel_url": url, "crumbs": [(self.model.name, url)]}

    def get_success_url(self) -> str:
        return self.model.get_absolute_url()

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Check the permission before showing the form."""
        try:
            require_validator(self.model, self.caller)
        except SelfApproval as error:
            raise NotPermitted(error.message) from error
        return super().get(request, **kwargs)


class RecordValidation(_ModelFormPage):
    """``/model-inventory/<id>/validate/``."""

    template_name = "releases/validation/form.html"

    def get_form(self, data: Any = None) -> forms.Form:
        form = ValidationForm(data, self.request.FILES if data is not None else None)
        if self.model.artifact_id is None:
            del form.fields["version"]
        return form

    def get_context(self) -> dict[str, Any]:
        return {
            **super().get_context(),
            "title": f"Record a validation of {self.model}",
            "lead": "A validation is recorded under your name and cannot be edited. It deploys nothing.",
        }

    def render_page(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Ask for the documents again after an error, because browsers clear file inputs."""
        form = overrides["form"]
        if self.request.FILES and not form.has_error("file"):
            form.add_error("file", "Select the documents again. They were not kept.")
        return super().render_page(status, **overrides)

    def perform_action(self, fields: dict[str, Any]) -> str:
        documents = [
            ReportFile(cast("BinaryIO", upload.file), upload.name or "")
            for upload in fields.pop("file")
            if upload
        ]
        record_validation(self.model, **fields, documents=documents, by=self.caller)
        return "Validation recorded."


class RaiseFinding(_ModelFormPage):
    """``/model-inventory/<id>/raise-finding/``."""

    form_class = RaiseFindingForm

    def get_context(self) -> dict[str, Any]:
        return {
            **super().get_context(),
            "title": f"Raise a finding on {self.model}",
            "lead": "The finding is assigned to the model's owner. Only a validator can resolve it.",
            "submit_label": "Raise finding",
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        raise_finding(self.model, **fields, by=self.caller)
        return "Finding raised."


class ResolveValidatorFinding(_ModelFormPage):
    """``/findings/<id>/resolve/``."""

    form_class = ResolutionForm

    @cached_property
    def finding(self) -> Finding:
        return get_object_or_404(Finding.objects.visible_to(self.caller), pk=self.kwargs["pk"])

    @cached_property
    def model(self) -> InventoryModel:
        return get_validated_model(self.finding)

    def get_context(self) -> dict[str, Any]:
        return {
            **super().get_context(),
            "title": f"Resolve a finding on {self.model}",
            "lead": self.finding.sentence,
            "submit_label": "Resolve finding",
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        resolve_validator_finding(self.finding, **fields, by=self.caller)
        return "Finding resolved."


class CloseCondition(FormPage):
    """``/conditions/<id>/close/``."""

    template_name = "catalog/project_form.html"
    form_class = ResolutionForm

    @cached_property
    def condition(self) -> Condition:
        visible = Condition.objects.visible_to(self.caller).for_display()
        return get_object_or_404(visible, pk=self.kwargs["pk"])

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Check the permission before showing the form."""
        try:
            require_may_close(self.condition, self.caller)
        except SelfApproval as error:
            raise NotPermitted(error.message) from error
        return super().get(request, **kwargs)

    def get_context(self) -> dict[str, Any]:
        condition, url = self.condition, self.get_success_url()
        return {
            "title": f"Close condition {condition.pk}",
            "lead": f"{condition.set_by.display_name} required by {condition.due_on}: “{condition.text}”",
            "submit_label": "Close condition",
            "cancel_url": url,
            "crumbs": [(condition.subject.audit_object["label"], url)],
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        close_condition(self.condition, **fields, by=self.caller)
        return "Condition closed."

    def get_success_url(self) -> str:
        return self.condition.get_absolute_url()


class DownloadValidationDocument(Page):
    """``/validation-documents/<id>/``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        return cast("HttpResponse", download_document(self.kwargs["pk"], self.caller))

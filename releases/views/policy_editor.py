"""The page that edits the draft of a policy's next version."""

import json
from http import HTTPStatus
from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils import timezone

from catalog.errors import Conflict, InvalidInput
from catalog.models import Environment
from catalog.views.action_errors import add_errors_to_form
from catalog.views.page import FormPage
from releases.actions.save_policy_version import (
    NO_VERSION,
    find_policy_problems,
    save_policy_version,
)
from releases.calendar.environment_calendar import load_environment_calendar
from releases.calendar.permissions import get_calendar_access
from releases.evidence.custom_kinds import get_all_kinds
from releases.forms.gate_presets import add_preset_gate, find_edited_preset, get_preset_choices
from releases.forms.policies import (
    SAMPLE_POLICY_PATH,
    PolicyDocumentForm,
    PreviewEnvironmentForm,
    format_policy_json,
    get_common_gates,
)
from releases.forms.policy_draft import (
    describe_draft_time_limits,
    list_requirements,
    remove_requirement,
    set_bot_paths,
    summarize_approval_rules,
)
from releases.forms.policy_rules.base import RuleForm
from releases.forms.policy_rules.lookup import build_rule_form
from releases.forms.policy_time_limits import TimeLimitsForm
from releases.models import PolicyVersion
from releases.policy.document import Policy as Document
from releases.policy.document.descriptions import (
    describe_separation_of_duties,
    describe_standard_changes,
)
from releases.policy.document.problems import PolicyProblem
from releases.policy.editors import require_policy_editor
from releases.policy.unmatched_gates import describe_unmatched_gates
from releases.policy_names.checks import check_names
from releases.policy_names.result import NameChecks
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import get_preset_update
from releases.views.policies import PolicyPage, get_visible_activations


class EditPolicyPage(FormPage, PolicyPage):
    """``/policies/<name>/edit/``: the draft of the next version."""

    template_name = "releases/policies/policy_edit.html"
    form_class = PolicyDocumentForm

    def get_form(self, data: Any = None) -> forms.Form:
        """Prefill the form with the latest version or its preset update, a template or the sample policy."""
        preset = get_policy_presets().get(self.request.GET.get("begins_with", ""))
        if self.version is None and preset:
            document = format_policy_json(preset["document"])
        elif self.version is None:
            document = SAMPLE_POLICY_PATH.read_text("utf-8")
        else:
            update = "update" in self.request.GET and get_preset_update(self.version.document)
            document = format_policy_json(update or self.version.document)
        based_on = self.version.digest if self.version else NO_VERSION
        return PolicyDocumentForm(data, initial={"document": document, "based_on": based_on})

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_policy_editor(self.caller, self.policy)
        newest = self.version
        is_draft = newest is not None and newest.state == PolicyVersion.State.DRAFT
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                (self.policy.title, reverse("releases:policy", args=[self.policy.name])),
            ],
            "policy": self.policy,
            "is_draft": is_draft,
            "common_gates": get_common_gates().values(),
            "kinds": get_preset_choices(),
            "facts": [
                {"kind": kind.kind, "title": kind.title, "facts": kind.facts.items()}
                for kind in get_all_kinds()
                if kind.facts
            ],
            "number": 1 if newest is None else newest.number + (not is_draft),
        }

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the document, or validate or modify it and show the result without saving."""
        require_policy_editor(self.caller, self.policy)
        data = request.POST
        if not {"add", "remove", "edit", "set_bot", "check"} & data.keys():
            return super().post(request, **kwargs)
        form = self.get_form(request.POST)
        if "check" in data:
            return self.render_page(form=form, is_checked=True)
        if not form.is_valid():
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        try:
            if "edit" in data:
                return self._edit_rule(form.cleaned_data["document"], data["edit"])
            document, message = _edit_document(form.cleaned_data["document"], data.dict())
        except InvalidInput as error:
            form.add_error(None, error.message)
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        return self._render_unsaved(document, message)

    @property
    def _based_on(self) -> str:
        return self.request.POST.get("based_on", "")

    def _render_unsaved(self, document: Any, message: str) -> HttpResponse:
        if message:
            messages.success(self.request, f"{message} Not saved yet.")
        form = PolicyDocumentForm(
            initial={"document": format_policy_json(document), "based_on": self._based_on}
        )
        return self.render_page(
            form=form, picked_from=self.request.POST.get("add", "").partition(":")[0]
        )

    def _edit_rule(self, document: Any, key: str) -> HttpResponse:
        """Show or apply the form of one rule. It carries the unsaved document in a hidden field."""
        if find_policy_problems(document):
            raise InvalidInput("Fix these errors before you edit a rule.")
        button = self.request.POST.get("then")
        if button == "cancel":
            return self._render_unsaved(document, "")
        form = build_rule_form(document, key, self.request.POST if button else None, self.builds)
        is_valid = form.is_valid()
        if button == "check":
            context = {"checks": form.name_checks, "is_open": True, "hides_rule": True}
            return render(self.request, "releases/policies/name_checks.html", context)
        if not is_valid:
            status = HTTPStatus.UNPROCESSABLE_ENTITY if button else HTTPStatus.OK
            return self._render_rule(form, document, key, status)
        if button != "save":
            return self._render_unsaved(form.document, "Change applied.")
        try:
            messages.success(self.request, self.perform_action({"document": form.document}))
        except (Conflict, InvalidInput) as error:
            return self._render_rule(form, document, key, add_errors_to_form(form, error))
        return redirect(self.get_success_url())

    def _render_rule(self, form: RuleForm, document: Any, key: str, status: int) -> HttpResponse:
        context = self.get_context() | {
            "form": form,
            "key": key,
            "document": json.dumps(document),
            "based_on": self._based_on,
        }
        return render(self.request, "releases/policies/rule_edit.html", context, status=status)

    def render_page(self, status: int = HTTPStatus.OK, **instead: Any) -> HttpResponse:
        """Show the document's requirements and possible approvers, or its validation errors."""
        form = instead.get("form")
        if form is None:
            return super().render_page(status, **instead)
        document = _parse_document(form)
        errors = _find_problems(form, document)
        policy = None if errors or not document else Document.from_document(document)
        checks = check_names(document, self.builds) if policy else NameChecks()
        new_mistakes = checks.find_new_mistakes(self.version.document if self.version else None)
        mistakes = [PolicyProblem(row.term.path, row.problem) for row in new_mistakes]
        preview_form = self.get_preview_form()
        environment = preview_form.cleaned_data["environment"] if preview_form.is_valid() else None
        approval_rules, warnings = (
            summarize_approval_rules(policy, environment) if policy else ([], [])
        )
        draft = {
            "problems": errors or mistakes,
            "name_checks": NameChecks([row for row in checks.rows if row not in new_mistakes]),
            "asked": list_requirements(document, policy),
            "reads_code_reviews": policy is not None and policy.reads_code_reviews,
            "signers": approval_rules,
            "standard": describe_standard_changes(policy) if policy else [],
            "separation_of_duties": describe_separation_of_duties(policy)[0] if policy else "",
            "short": warnings,
            "unmatched_gates": describe_unmatched_gates(
                policy, environment.project, environment.project.artifacts.all()
            )
            if policy and environment
            else [],
            "place": preview_form,
            "where": environment,
            "calendar_access": get_calendar_access(self.caller),
            "times_form": TimeLimitsForm(form.data if form.is_bound else None, document=document),
            "times": describe_draft_time_limits(policy) if policy else [],
            "windows": load_environment_calendar(environment, at=timezone.now()).windows
            if environment
            else [],
        }
        if status != HTTPStatus.OK:
            draft |= self._get_side_panel_input()
        return super().render_page(status, **{**draft, **instead})

    def _get_side_panel_input(self) -> dict[str, Any]:
        data = self.request.POST.dict()
        kind, _ = find_edited_preset(data) or ("", None)
        return {"kinds": get_preset_choices(data), "picked_from": kind, "typed": data}

    def get_preview_form(self) -> PreviewEnvironmentForm:
        """Return the form that selects the preview environment.

        Defaults to an environment where the policy is active.
        """
        visible = Environment.objects.visible_to(self.caller)
        environment_id = self.request.POST.get("environment")
        if environment_id is None:
            activation = (
                get_visible_activations(self).filter(policy_version__policy=self.policy).last()
            )
            default_id = (
                activation.environment_id
                if activation
                else visible.values_list("pk", flat=True).last()
            )
            environment_id = str(default_id or "")
        form = PreviewEnvironmentForm({"environment": environment_id}, visible=visible)
        form.fields["environment"].widget.attrs["form"] = (
            "policy"  # rendered outside the form element
        )
        return form

    def perform_action(self, fields: dict[str, Any]) -> str:
        document = fields["document"]
        _reject_unapplied_input(self.request.POST.dict())
        self._reject_new_mistakes(document)
        self.saved = save_policy_version(
            self.policy, document=document, based_on=self._based_on, by=self.caller
        )
        return f"{self.saved} saved as a draft. Review it, then publish it."

    def _reject_new_mistakes(self, document: Any) -> None:
        """The API accepts these, as it always has, and returns them as warnings."""
        if find_policy_problems(document):
            return
        checks = check_names(document, self.builds)
        if mistakes := checks.find_new_mistakes(self.version.document if self.version else None):
            raise InvalidInput.for_field("document", " ".join(row.warning for row in mistakes))

    def get_success_url(self) -> str:
        return reverse("releases:policy", args=[self.policy.name])


def _reject_unapplied_input(data: dict[str, Any]) -> None:
    """The fields of the side panel take effect only with their own button."""
    if edited := find_edited_preset(data):
        raise InvalidInput(
            f"You changed the gate “{edited[1].format_title()}” in the side panel, but did not add "
            "it. Select Add there, or undo the change."
        )
    if data.get("bot_login") or data.get("bot_paths"):
        raise InvalidInput("Select Set bot in the side panel, or clear its fields.")


def _edit_document(document: Any, data: dict[str, Any]) -> tuple[Any, str]:
    """Apply the selected button, and return the new document and a confirmation message."""
    if "add" in data:
        document, description = add_preset_gate(document, data["add"], data)
        return document, f"Rule added: {description}."
    if "set_bot" in data:
        return set_bot_paths(document, data.get("bot_login", "").strip(), data.get("bot_paths", ""))
    document, description = remove_requirement(document, data["remove"])
    return document, f"Rule removed: {description}."


def _parse_document(form: forms.Form) -> Any:
    """Return the document in the form, or None if it is not valid JSON."""
    if form.is_bound and form.is_valid():
        return form.cleaned_data["document"]
    try:
        return json.loads(str(form["document"].value() or ""))
    except ValueError, RecursionError:
        return None


def _find_problems(form: forms.Form, document: Any) -> list[PolicyProblem]:
    """Return the errors in the document, or those of its field if the text cannot be read."""
    errors = [PolicyProblem("$", str(message)) for message in form.errors.get("document", ())]
    if not (document or errors):
        return []
    if errors:
        submitted = PolicyDocumentForm(form.data)  # without the errors from saving
        if not submitted.is_valid():
            return errors
        document = submitted.cleaned_data["document"]
    return find_policy_problems(document) or errors

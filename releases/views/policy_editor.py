"""Write a policy: a new one, or the draft of its next version."""

import json
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.permissions import (
    PortalPermission,
    require_portal,
)
from catalog.views.page import FormPage
from releases.actions.create_policy import create_policy
from releases.actions.save_policy_version import problems_in, save_policy_version
from releases.calendar.environment_calendar import calendar_of
from releases.custom_kinds import every_kind
from releases.forms.policies import (
    STARTING_DOCUMENT,
    DocumentForm,
    NewPolicyForm,
    PlaceForm,
    presets_to_pick,
    pretty,
    signing_roles,
    with_preset,
    with_signers,
)
from releases.forms.policy_draft import (
    SIGNED,
    asked_in,
    signers_in,
    times_in,
    toggle_require_ci,
    without,
)
from releases.forms.policy_times import TimesForm
from releases.models import PolicyVersion
from releases.policy_document import Policy as Document
from releases.policy_presets import known_presets
from releases.views.policies import PolicyPage, activations_seen


class NewPolicyPage(FormPage):
    """``/policies/-/new/``."""

    template_name = "releases/policies/policy_new.html"
    form_class = NewPolicyForm

    def context(self) -> dict[str, Any]:
        """Refuse the form to those who may not use it."""
        require_portal(PortalPermission.EDIT_POLICIES, self.caller)
        return {"crumbs": [("Policies", reverse("releases:policies"))]}

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Create the policy."""
        self.begins_with = fields.pop("begins_with")
        self.created = create_policy(**fields, by=self.caller)
        return f"{self.created.title} is there. Write its first version now."

    def back(self) -> str:
        """Go on to its first version."""
        page = reverse("releases:edit-policy", args=[self.created.name])
        wish = urlencode({"begins_with": self.begins_with})
        return f"{page}?{wish}" if self.begins_with else page


class EditPolicyPage(FormPage, PolicyPage):
    """``/policies/<name>/edit/``: the draft of the next version."""

    template_name = "releases/policies/policy_edit.html"
    form_class = DocumentForm

    def form(self, data: Any = None) -> forms.Form:
        """Begin with the newest version, or with one to start from."""
        preset = known_presets().get(self.request.GET.get("begins_with", ""))
        if self.version is None and preset:
            document = pretty(preset["document"])
        elif self.version is None:
            document = STARTING_DOCUMENT.read_text("utf-8")
        else:
            document = pretty(self.version.document)
        return DocumentForm(data, initial={"document": document})

    def context(self) -> dict[str, Any]:
        """Refuse the form to those who may not use it."""
        require_portal(PortalPermission.EDIT_POLICIES, self.caller)
        newest = self.version
        is_draft = newest is not None and newest.state == PolicyVersion.State.DRAFT
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                (self.policy.title, reverse("releases:policy", args=[self.policy.name])),
            ],
            "policy": self.policy,
            "is_draft": is_draft,
            "kinds": presets_to_pick(),
            "signing_roles": signing_roles(),
            "signed": SIGNED.items(),
            "facts": [
                {"kind": kind.kind, "title": kind.title, "facts": kind.facts.items()}
                for kind in every_kind()
                if kind.facts
            ],
            "number": 1 if newest is None else newest.number + (not is_draft),
        }

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the document; or check it, or add or take out what was picked, and show it unsaved."""
        picked = request.POST
        if not {"add", "remove", "toggle_ci", "check"} & picked.keys():
            return super().post(request, **kwargs)
        form = self.form(request.POST)
        if "check" in picked:
            return self.show(form=form, is_checked=True)
        if not form.is_valid():
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        document = form.cleaned_data["document"]
        try:
            if "add" in picked:
                if picked["add"] == "signers":
                    document, wanted = with_signers(document, picked.dict())
                else:
                    document, wanted = with_preset(document, picked["add"], picked.dict())
                said = f"One more rule: {wanted}. Nothing is saved yet."
            elif "toggle_ci" in picked:
                document, wanted = toggle_require_ci(document, picked["toggle_ci"])
                said = f"{wanted} Nothing is saved yet."
            else:
                document, wanted = without(document, picked["remove"])
                said = f"No longer asked for: {wanted}. Nothing is saved yet."
        except InvalidInput as error:
            form.add_error(None, error.sentence)
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        messages.success(request, said)
        shown = DocumentForm(initial={"document": pretty(document)})
        return self.show(form=shown, picked_from=picked.get("add", "").partition(":")[0])

    def show(self, status: int = HTTPStatus.OK, **instead: Any) -> HttpResponse:
        """Show what the document asks for and who could sign it, or what is wrong with it and where."""
        form = instead.get("form")
        if form is None:
            return super().show(status, **instead)
        document = _document_in(form)
        wrong = form.errors.get("document") or (problems_in(document) if document else [])
        policy = None if wrong or not document else Document.from_document(document)
        place = self.place()
        where = place.cleaned_data["environment"] if place.is_valid() else None
        signers, short = signers_in(policy, where) if policy else ([], [])
        draft = {
            "problems": [_problem(said) for said in wrong],
            "asked": asked_in(document, policy),
            "signers": signers,
            "short": short,
            "place": place,
            "where": where,
            "times_form": TimesForm(form.data if form.is_bound else None, document=document),
            "times": times_in(policy) if policy else [],
            "windows": calendar_of(where, at=timezone.now()).windows if where else [],
        }
        return super().show(status, **{**draft, **instead})

    def place(self) -> PlaceForm:
        """Return where people are looked for: what was chosen, or where the policy is in force."""
        visible = Environment.objects.visible_to(self.caller)
        chosen = self.request.POST.get("environment")
        if chosen is None:
            used = activations_seen(self).filter(policy_version__policy=self.policy).last()
            first = used.environment_id if used else visible.values_list("pk", flat=True).last()
            chosen = str(first or "")
        found = PlaceForm({"environment": chosen}, visible=visible)
        found.fields["environment"].widget.attrs["form"] = "policy"  # it stands beside the form
        return found

    def act(self, fields: dict[str, Any]) -> str:
        """Save the draft."""
        self.saved = save_policy_version(self.policy, document=fields["document"], by=self.caller)
        return f"{self.saved} is saved as a draft. Read it once more, then publish it."

    def back(self) -> str:
        """Go to what was saved."""
        return reverse("releases:policy", args=[self.policy.name])


def _document_in(form: forms.Form) -> Any:
    """Return the document that the form shows; None while it cannot be read."""
    if form.is_bound and form.is_valid():
        return form.cleaned_data["document"]
    try:
        return json.loads(str(form["document"].value() or ""))
    except (ValueError, RecursionError):
        return None


def _problem(said: str) -> tuple[str, str]:
    """Return the JSON path and the sentence of a problem; a sentence about no place has no path."""
    path, _, sentence = said.partition(": ")
    return (path, sentence) if path.startswith("$") and sentence else ("", said)

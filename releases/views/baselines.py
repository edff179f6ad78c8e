"""Pages that list, replay, activate and remove baseline policies."""

from http import HTTPStatus
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.errors import InvalidInput
from catalog.permissions import PortalPermission, allowed_portal, require_portal
from catalog.views.page import Page, PageAction
from catalog.views.refusals import REFUSALS, write_into
from releases.actions.activate_baseline import activate_baseline
from releases.actions.remove_baseline import remove_baseline
from releases.baselines.proposal import build_proposal
from releases.baselines.replay import replay_baseline
from releases.baselines.scope import BaselineVisibility
from releases.forms.baselines import BaselineForm
from releases.models import BaselinePolicy, Policy, PolicyVersion
from releases.replaying import WINDOW
from releases.views.replays import outcome_lists


class BaselinesPage(Page):
    """``/baseline-policies/``."""

    template_name = "releases/baselines/list.html"

    def context(self) -> dict[str, Any]:
        """List the active baselines and their scopes."""
        visibility = BaselineVisibility(self.caller)
        newest = dict(PolicyVersion.objects.offered().values_list("policy", "number"))
        return {
            "crumbs": [("Policies", reverse("releases:policies"))],
            "rows": [
                (visibility.annotate(row), newest[row.policy_id]) for row in visibility.baselines()
            ],
            "may_edit": allowed_portal(self.caller, PortalPermission.EDIT_POLICIES),
        }

    def back(self) -> str:
        return reverse("releases:baselines")


class RemoveBaseline(PageAction, BaselinesPage):
    """``/baseline-policies/<name>/remove/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Propose the removal."""
        policy = get_object_or_404(Policy, name=self.kwargs["name"])
        remove_baseline(policy, by=self.caller)
        return f"The baseline {policy.name} was removed."


class EditBaseline(PageAction):
    """``/baseline-policies/-/edit/``.

    The form is submitted with GET and shows the replay. POST to the same URL activates the baseline.
    ``?policy=<name>`` fills the form from that policy's baseline and newest published version.
    """

    template_name = "releases/baselines/edit.html"

    @cached_property
    def settings_form(self) -> BaselineForm:
        """The form, bound to the query string once it has been submitted."""
        require_portal(PortalPermission.EDIT_POLICIES, self.caller)
        if "policy_version" in self.request.GET:
            return BaselineForm(self.request.GET, user=self.caller)
        return BaselineForm(user=self.caller, initial=self._initial())

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the form, and the replay if the form is valid."""
        form = self.settings_form
        if not form.is_valid():
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY if form.is_bound else HTTPStatus.OK)
        try:
            proposal = build_proposal(**self._arguments(), by=self.caller)
        except REFUSALS as error:
            return self.show(write_into(form, error))
        report = replay_baseline(proposal.proposed, by=self.caller)
        return self.show(
            proposal=proposal,
            report=report,
            days=WINDOW.days,
            results=[(*row, outcome_lists(row.replay)) for row in report.results],
        )

    def context(self) -> dict[str, Any]:
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                ("Baseline policies", self.back()),
            ],
            "form": self.settings_form,
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Activate the baseline that the query string describes."""
        if not self.settings_form.is_valid():
            raise InvalidInput("Correct the form and replay it before you activate the baseline.")
        baseline = activate_baseline(**self._arguments(), by=self.caller)
        return f"{baseline} is the active baseline for {baseline.selector.describe()}."

    def back(self) -> str:
        return reverse("releases:baselines")

    def _initial(self) -> dict[str, Any]:
        name = self.request.GET.get("policy", "").replace("\0", "")
        initial = {
            "policy_version": PolicyVersion.objects.offered().filter(policy__name=name).first()
        }
        current = BaselinePolicy.objects.active().filter(policy__name=name).first()
        if current is None:
            return initial | {"tiers": ["production"]}
        return initial | {
            "tiers": current.tiers,
            "risk_tiers": current.risk_tiers,
            "projects": current.project_ids,
            "require_protection": current.require_protection,
        }

    def _arguments(self) -> dict[str, Any]:
        arguments = dict(self.settings_form.cleaned_data)
        arguments["projects"] = list(arguments["projects"])
        policy = arguments["policy_version"].policy_id
        current = BaselinePolicy.objects.active().filter(policy=policy).first()
        if current and not arguments["projects"]:
            # The form cannot show hidden projects, so an empty selection does not mean "all" here.
            visible = BaselineVisibility(self.caller).projects(current)
            if visible.hidden and not visible.slugs:
                arguments["projects"] = None
        return arguments

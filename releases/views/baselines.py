"""Pages that list, replay, activate and remove baseline policies."""

from collections import Counter
from http import HTTPStatus
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.errors import InvalidInput
from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission
from catalog.views.action_errors import ACTION_ERRORS, add_errors_to_form
from catalog.views.page import Page, PageAction
from common.forms.outdated import OPENED_VALUES, reject_if_outdated
from releases.actions.activate_baseline import activate_baseline
from releases.actions.remove_baseline import remove_baseline
from releases.approvals.blocking_authors import get_baseline_warnings
from releases.forms.baselines import BaselineForm
from releases.models import BaselinePolicy, Policy, PolicyVersion
from releases.policy.baselines.proposal import build_baseline_proposal
from releases.policy.baselines.scope import BaselineVisibility
from releases.simulation.baseline_replay import replay_baseline
from releases.simulation.policy_replay import REPLAY_WINDOW
from releases.views.activation_warnings import show_warnings
from releases.views.replays import group_replay_outcomes


class BaselinesPage(Page):
    """``/baseline-policies/``."""

    template_name = "releases/baselines/list.html"

    def get_context(self) -> dict[str, Any]:
        """List the active baselines and their scopes."""
        visibility = BaselineVisibility(self.caller)
        newest = dict(PolicyVersion.objects.latest_published().values_list("policy", "number"))
        return {
            "rows": [
                (visibility.annotate(row), newest[row.policy_id]) for row in visibility.baselines()
            ],
            "may_edit": has_global_permission(self.caller, GlobalPermission.EDIT_POLICIES),
        }

    def get_success_url(self) -> str:
        return reverse("releases:baselines")


class RemoveBaseline(PageAction, BaselinesPage):
    """``/baseline-policies/<name>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Propose the removal."""
        policy = get_object_or_404(Policy, project=None, name=self.kwargs["name"])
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
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        data = self.request.GET if "policy_version" in self.request.GET else None
        return reject_if_outdated(BaselineForm(data, user=self.caller, initial=self._get_initial()))

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the form, and the replay if the form is valid."""
        form = self.settings_form
        if not form.is_valid():
            return self.render_page(
                HTTPStatus.UNPROCESSABLE_ENTITY if form.is_bound else HTTPStatus.OK
            )
        try:
            proposal = build_baseline_proposal(**self._get_action_arguments(), by=self.caller)
        except ACTION_ERRORS as error:
            return self.render_page(add_errors_to_form(form, error))
        report = replay_baseline(proposal.proposed, by=self.caller)
        most_blocked_first = sorted(report.results, key=lambda row: -len(row.replay.blocked))
        results = [(*row, group_replay_outcomes(row.replay)) for row in most_blocked_first]
        totals: Counter[str] = Counter()
        for *_, outcomes in results:
            _blocked, *others = outcomes
            totals.update({outcome["title"]: outcome["count"] for outcome in others})
        return self.render_page(
            proposal=proposal,
            report=report,
            days=REPLAY_WINDOW.days,
            results=results,
            other_totals=list((+totals).items()),
        )

    def get_context(self) -> dict[str, Any]:
        return {
            "crumbs": [("Baseline policies", self.get_success_url())],
            "form": self.settings_form,
            "policy_name": self.request.GET.get("policy", ""),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Activate the baseline that the query string describes."""
        if not self.settings_form.is_valid():
            raise InvalidInput("Correct the form and replay it before you activate the baseline.")
        arguments = self._get_action_arguments()
        proposed = build_baseline_proposal(**arguments, by=self.caller).proposed
        with show_warnings(self.request, get_baseline_warnings(proposed, self.caller)):
            baseline = activate_baseline(**arguments, by=self.caller)
        return f"{baseline} is the active baseline for {baseline.selector.describe()}."

    def get_success_url(self) -> str:
        return reverse("releases:baselines")

    def _get_initial(self) -> dict[str, Any]:
        name = self.request.GET.get("policy", "").replace("\0", "")
        initial = {
            "policy_version": PolicyVersion.objects.latest_published()
            .filter(policy__name=name)
            .first()
        }
        current = BaselinePolicy.objects.active().filter(policy__name=name).first()
        if current is None:
            return initial | {"tiers": ["production"], "only_matching_rules": True}
        return initial | {
            "tiers": current.tiers,
            "risk_tiers": current.risk_tiers,
            "projects": current.project_ids,
            "require_protection": current.require_protection,
            "only_matching_rules": current.only_matching_rules,
        }

    def _get_action_arguments(self) -> dict[str, Any]:
        arguments = dict(self.settings_form.cleaned_data)
        del arguments[OPENED_VALUES]
        arguments["projects"] = list(arguments["projects"])
        policy = arguments["policy_version"].policy_id
        current = BaselinePolicy.objects.active().filter(policy=policy).first()
        if current and not arguments["projects"]:
            # The form cannot show hidden projects, so an empty selection does not mean "all" here.
            visible = BaselineVisibility(self.caller).projects(current)
            if visible.hidden and not visible.slugs:
                arguments["projects"] = None
        return arguments

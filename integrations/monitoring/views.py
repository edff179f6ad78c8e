"""Pages that list, add, edit and remove an environment's monitoring rules."""

from dataclasses import asdict
from typing import Any

from django.contrib import messages
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.permissions import Permission, require_permission
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import BaseEnvironmentPage
from common.forms.outdated import reject_if_outdated
from integrations.monitoring.actions.rules import create_rule, remove_rule, update_rule
from integrations.monitoring.forms import RuleForm
from integrations.monitoring.models import PROBLEMS, MonitoringRule, RuleQuerySet
from integrations.monitoring.spec import RuleSpec


class BaseRulesPage(BaseEnvironmentPage):
    @property
    def rules(self) -> RuleQuerySet:
        rules = MonitoringRule.objects.active().filter(environment=self.environment)
        return rules.select_related("artifact", "alert")

    @cached_property
    def rule(self) -> MonitoringRule:
        """The rule in the URL."""
        return get_object_or_404(self.rules, pk=self.kwargs["pk"])

    def get_success_url(self) -> str:
        return reverse("monitoring:rules", args=[self.project.slug, self.environment.name])


class RulesPage(BaseRulesPage):
    """``/projects/<slug>/environments/<name>/monitoring-rules/``."""

    template_name = "integrations/monitoring/rules.html"

    def get_context(self) -> dict[str, Any]:
        """List the rules that need attention first."""
        return {
            **super().get_context(),
            "rules": sorted(self.rules, key=lambda rule: (rule.status not in PROBLEMS, rule.name)),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }


class NewRulePage(FormPage, BaseRulesPage):
    """``/projects/<slug>/environments/<name>/monitoring-rules/new/``."""

    template_name = "integrations/monitoring/rule_form.html"

    def get_form(self, data: Any = None) -> RuleForm:
        return RuleForm(self.project, data)

    def get_context(self) -> dict[str, Any]:
        require_permission(Permission.MANAGE_PROJECT, self.caller, self.project)
        url = self.get_success_url()
        crumbs = [*self.crumbs, ("Monitoring rules", url)]
        return {**super().get_context(), "crumbs": crumbs, "cancel_url": url}

    def perform_action(self, fields: dict[str, Any]) -> str:
        create_rule(self.environment, RuleSpec(**fields), by=self.caller)
        return self.report_metric("Monitoring rule added.")

    def report_metric(self, message: str) -> str:
        """Add what the metric matches to the success message, or warn that it matches nothing."""
        form = RuleForm(self.project, self.request.POST)
        if form.metric_warning:
            messages.warning(self.request, form.metric_warning)
        return f"{message} {form.metric_note}".strip()


class EditRulePage(NewRulePage):
    """``/projects/<slug>/environments/<name>/monitoring-rules/<id>/``."""

    def get_form(self, data: Any = None) -> RuleForm:
        return reject_if_outdated(
            RuleForm(self.project, data, asdict(RuleSpec.from_rule(self.rule)))
        )

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "rule": self.rule}

    def perform_action(self, fields: dict[str, Any]) -> str:
        update_rule(self.rule, RuleSpec(**fields), by=self.caller)
        return self.report_metric("Monitoring rule saved.")


class RemoveRuleAction(PageAction, RulesPage):
    """``/projects/<slug>/environments/<name>/monitoring-rules/<id>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_rule(self.rule, by=self.caller)
        return "Monitoring rule removed."

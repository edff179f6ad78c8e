"""Activate a policy version wherever another version of the policy is active."""

from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpResponse
from django.shortcuts import redirect
from django.template.defaultfilters import pluralize

from catalog.errors import DomainError, NotPermitted
from catalog.models import ConfigChange
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from catalog.views.page import PageAction
from releases.actions.activate_policy import activate_policy
from releases.approvals.blocking_authors import get_policy_warnings
from releases.views.activation_warnings import show_warnings
from releases.views.policies import PolicyVersionPage


class ReplaceOlderVersions(PageAction, PolicyVersionPage):
    """``/policies/<name>/versions/<number>/replace/``. With ``?publish``, it takes a draft."""

    form_name = "replace_form"

    def get_form(self, data: Any = None) -> forms.Form:
        if not self.get_activatable_environments().exists():
            raise NotPermitted("You do not have permission to activate policies.")
        return self.build_replace_form(self.version, data)

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Activate in each environment separately, with one review for those that need it."""
        if "publish" in self.request.GET:
            self.version = self.publish()
        activated, proposals = 0, []
        with review_together():
            for environment in fields["environments"]:
                try:
                    with show_warnings(
                        self.request, get_policy_warnings(environment, self.version)
                    ):
                        activate_policy(environment, self.version, by=self.caller)
                except ApprovalRequired as required:
                    proposals.append(required.config_change.pk)
                except DomainError as error:
                    messages.error(
                        self.request,
                        f"{environment.project.name} {environment.name}: {error.message}",
                    )
                else:
                    activated += 1
        if activated:
            places = f"{activated} environment{pluralize(activated)}"
            messages.success(self.request, f"{self.version} is now active in {places}.")
        if not proposals:
            return redirect(self.get_success_url())
        places = f"{len(proposals)} protected environment{pluralize(proposals)}"
        messages.info(self.request, f"A second person must approve {self.version} for {places}.")
        return redirect(ConfigChange.objects.with_related().get(pk=max(proposals)).review_url)

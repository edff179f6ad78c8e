"""The pipeline page in a project's settings."""

from functools import cached_property
from typing import Any

from django.contrib import messages
from django.http import HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.errors import InvalidState
from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.projects import ProjectPage
from common.forms.outdated import reject_if_outdated
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from portal.setup.trigger import PipelineTriggerForm, set_pipeline_trigger


class PipelinePage(ProjectPage):
    """``/projects/<slug>/pipeline/``."""

    template_name = "portal/pipeline.html"

    def get_context(self) -> dict[str, Any]:
        snippet = build_snippet(self.project, self.request.GET.get("system", ""))
        return {
            **super().get_context(),
            "snippet": snippet,
            "may_manage": self.permissions.has(Permission.MANAGE_SERVICE_ACCOUNTS),
            "tabs": [
                {
                    "label": system.title,
                    "url": f"{self.request.path}?system={kind}",
                    "is_current": system is snippet.system,
                }
                for kind, system in CI_SYSTEMS.items()
            ],
        }


class PipelineTriggerPage(CredentialFormPage, ProjectPage):
    """``/projects/<slug>/pipeline/trigger/``."""

    template_name = "catalog/project_form.html"

    @cached_property
    def plan(self) -> PipelinePlan:
        return PipelinePlan(self.project)

    def get_form(self, data: Any = None) -> PipelineTriggerForm:
        self.require_permission(Permission.MANAGE_PROJECT)
        return offer_secrets(
            reject_if_outdated(PipelineTriggerForm(self.plan, data)),
            [self.project],
            SecretSource.WEBHOOKS,
        )

    def get_context(self) -> dict[str, Any]:
        return {
            **super().get_context(),
            "title": "Start deployments automatically",
            "lead": "Gatehouse starts your deployment job when a request is cleared, and "
            "then requests the next environment. Open requests must be approved again.",
            "submit_label": "Save trigger",
            "cancel_url": self.get_success_url(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        if not self.plan.runs_deploy_command:
            raise InvalidState("No environment has a Pipeline target. Set one first.")
        if change := set_pipeline_trigger(self.plan, fields, by=self.caller):
            messages.info(
                self.request,
                "For protected environments, a second person must approve this. Then copy "
                "the pipeline again.",
            )
            return redirect("catalog:config-review", change.review)
        return "The trigger was saved. Copy the pipeline below to your repository."

    def get_success_url(self) -> str:
        return reverse("portal:pipeline", args=[self.project.slug])

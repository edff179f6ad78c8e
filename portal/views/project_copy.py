"""The page that creates projects with the settings of an existing one."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils.cache import add_never_cache_headers

from catalog.models import Project, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.views.page import FormPage
from catalog.views.preview import Preview, PreviewMixin
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.ci_identity.pipelines.tokens import TOKEN_LIFETIME
from portal.configuration.copying.lines import MAX_PROJECTS, parse_projects
from portal.configuration.copying.plan import CopyPlan, plan_copies
from portal.configuration.copying.projects import copy_project


class CopyProjectForm(forms.Form):
    source = forms.ModelChoiceField(
        Project.objects.none(),
        label="Copy settings from",
        to_field_name="slug",
        empty_label="Select a project",
    )
    projects = forms.CharField(
        label="New projects",
        strip=False,
        max_length=30_000,
        help_text=(
            f"One per line, at most {MAX_PROJECTS}: a name, a repository, or both. If the source's "
            "pipeline uses OIDC, follow the repository with its numeric ID. For a service "
            "that is already deployed, add its tag or commit, as in running=v1.4.2."
        ),
        widget=forms.Textarea(
            attrs={
                **PLAIN_TEXT_ATTRS,
                "rows": 8,
                "placeholder": "Billing, https://github.com/acme/billing",
            }
        ),
    )
    report_only = forms.BooleanField(
        label="Start in report-only mode",
        required=False,
        help_text="Nothing is blocked until you enforce. Needs pipeline targets. "
        "Environments that are report-only in the source are copied that way, even if this is unchecked.",
    )
    use_tokens = forms.BooleanField(
        label="Use tokens instead of OIDC",
        required=False,
        help_text="Needs no repository IDs. If the source has no OIDC trust, you get tokens anyway.",
    )

    def __init__(self, data: Any, *, user: User) -> None:
        super().__init__(data)
        visible = Project.objects.visible_to(user).filter(archived_at=None).order_by("name", "slug")
        field: Any = self.fields["source"]
        field.queryset = visible
        field.label_from_instance = lambda project: project.name


class CopyProjectPage(PreviewMixin, FormPage):
    """``/new-project/copy/``."""

    template_name = "catalog/project_form.html"
    plan: CopyPlan

    def get_form(self, data: Any = None) -> forms.Form:
        """Check the permission before showing or validating the form."""
        require_global_permission(GlobalPermission.ADD_PROJECT, self.caller)
        return CopyProjectForm(data, user=self.caller)

    def get_context(self) -> dict[str, Any]:
        return {
            "crumbs": [("Projects", reverse("catalog:projects"))],
            "title": "Copy a project",
            "lead": (
                "New projects get the same environments, policies, members, and pipeline or manual "
                "targets, and their own CI identity. Secrets and destinations are never copied."
            ),
            "submit_label": "Preview projects",
            "cancel_url": reverse("catalog:projects"),
        }

    def build_preview(self, fields: dict[str, Any]) -> Preview:
        projects, ignored = parse_projects(fields["projects"])
        self.plan = plan = plan_copies(
            fields["source"], projects, use_tokens=fields["use_tokens"], by=self.caller
        )
        modes = [(row.names, row.protected, row.report_only) for row in plan.environments]
        return Preview(
            title=f"Copy {plan.source.name}"
            + (" in report-only mode" if fields["report_only"] else ""),
            submit_label="Create projects",
            columns=["Name", "Slug (permanent)", "Repository", "Running version", "CI identity"],
            rows=[
                (
                    new.name,
                    new.slug,
                    new.repository,
                    new.running_version,
                    _describe_identity(plan, new.slug),
                )
                for new in plan.projects
            ],
            ignored=ignored,
            warnings=plan.warnings,
            details=repr((plan.source.slug, plan.source.risk_tier, plan.template, modes)),
        )

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Show the result without a redirect, because the tokens are not stored."""
        result = copy_project(self.plan, report_only=fields["report_only"], by=self.caller)
        context = self.get_context() | {
            "source": fields["source"],
            "result": result,
            "notes": sorted(result.notes),
            "token_days": TOKEN_LIFETIME.days,
        }
        response = render(self.request, "portal/project_copies.html", context)
        add_never_cache_headers(response)
        return response


def _describe_identity(plan: CopyPlan, slug: str) -> str:
    claims = {f"{name}={value}" for _, row in plan.trusts[slug] for name, value in row.items()}
    return f"OIDC: {', '.join(sorted(claims))}" if claims else "Token"

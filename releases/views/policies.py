"""Pages that show, compare, publish and activate policies. Published versions are immutable."""

import difflib
from typing import Any

from django import forms
from django.db.models import QuerySet
from django.http import Http404
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Environment
from catalog.permissions import (
    Permission,
    check_not_archived_or_retired,
    get_permitted_environment_ids,
    is_administrator,
    require_permission,
)
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.projects import BaseEnvironmentPage
from common.forms.outdated import reject_if_outdated
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.approvals.blocking_authors import get_policy_warnings
from releases.forms.policies import (
    ActivatePolicyForm,
    ChoosePolicyForm,
    CompareVersionsForm,
    ReplaceVersionsForm,
    format_policy_json,
)
from releases.models import Policy, PolicyActivation, PolicyVersion
from releases.policy.baselines.scope import BaselineVisibility
from releases.policy.document import Policy as Document
from releases.policy.document.descriptions import (
    describe_approval_rules,
    describe_emergency_rules,
    describe_gates,
    describe_promotion_requirements,
    describe_rollback_rules,
    describe_separation_of_duties,
    describe_standard_changes,
)
from releases.policy.document.difference import diff_policies
from releases.policy.editors import can_edit_policy, describe_editors
from releases.policy_names.checks import check_names
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_presets.updates import get_preset_update
from releases.simulation.policy_replay import REPLAY_WINDOW, replay_policy
from releases.views.activation_warnings import show_warnings

MAX_ENVIRONMENTS = 200
"""The maximum number of environments listed per policy."""

VERSIONS_PAGE_SIZE = 20

MAX_REPLAYS = 5
REPLAYED_REQUESTS = 100
"""A draft's page replays this many requests in each environment. The replay page has the rest."""


class PolicyPage(Page):
    """``/policies/<name>/``: the latest version, with a list of the others."""

    template_name = "releases/policies/policy.html"

    @cached_property
    def policy(self) -> Policy:
        return get_object_or_404(Policy.objects.visible_to(self.caller), name=self.kwargs["name"])

    @cached_property
    def version(self) -> PolicyVersion | None:
        """The version to show, or None if the policy has no versions."""
        return self.versions.order_by("-number").first()

    @cached_property
    def builds(self) -> RecentBuilds:
        return RecentBuilds.for_policy(self.policy, self.caller)

    @property
    def versions(self) -> QuerySet[PolicyVersion]:
        versions = PolicyVersion.objects.filter(policy=self.policy)
        return versions.select_related("policy", "created_by", "published_by")

    def may_edit(self) -> bool:
        return can_edit_policy(self.caller, self.policy)

    def get_success_url(self) -> str:
        return reverse("releases:policy", args=[self.policy.name])

    def get_activatable_environments(self) -> QuerySet[Environment]:
        """Return the environments in which the user can activate this policy."""
        environments = Environment.objects.in_use()
        if self.policy.project_id:
            environments = environments.filter(project=self.policy.project_id)
        if is_administrator(self.caller):
            return environments
        permitted = get_permitted_environment_ids(self.caller, Permission.ACTIVATE_POLICY)
        return environments.filter(pk__in=permitted)

    def get_context(self) -> dict[str, Any]:
        """Show one version as a summary and as JSON, with the available actions."""
        version = self.version
        published = version is not None and version.state == PolicyVersion.State.PUBLISHED
        activations = get_visible_activations(self).filter(policy_version__policy=self.policy)
        return {
            "crumbs": [("Policies", reverse("releases:policies"))],
            "policy": self.policy,
            "version": version,
            "is_draft": version is not None and not published,
            "reading": summarize_policy_version(version) if version else None,
            "name_checks": check_names(version.document, self.builds) if version else None,
            "versions": paginate(
                self.versions.defer("document"),
                self.request,
                key="number",
                descending=True,
                size=VERSIONS_PAGE_SIZE,
            ),
            "activations": activations[:MAX_ENVIRONMENTS],
            "baseline": BaselineVisibility(self.caller)
            .baselines()
            .filter(policy=self.policy)
            .first(),
            "may_edit": (may_edit := self.may_edit()),
            "editors": "" if may_edit else describe_editors(self.policy),
            **(self._preview_draft(version, activations) if version and not published else {}),
            "preset_diff": self._format_preset_update(),
            "replace_form": self.build_replace_form(version) if version and published else None,
            "activate_form": self.activate_form()
            if published and self.get_activatable_environments().exists()
            else None,
        }

    def _preview_draft(
        self, draft: PolicyVersion, activations: QuerySet[PolicyActivation]
    ) -> dict[str, Any]:
        """Replay the draft where the policy is active. Offer to activate a project's own policy there."""
        document = Document.from_document(draft.document)
        environments = [row.environment for row in activations[: MAX_REPLAYS + 1]]
        replaced = self.build_replace_form(draft).activations if self.policy.project_id else {}
        return {
            "replays": [
                (row, replay_policy(document, row, limit=REPLAYED_REQUESTS))
                for row in environments[:MAX_REPLAYS]
            ],
            "has_more_replays": len(environments) > MAX_REPLAYS,
            "replay_days": REPLAY_WINDOW.days,
            "is_rollout": bool(replaced),
            "publish_fields": [
                ("digest", draft.digest),
                *(("environments", key) for key in replaced),
            ],
        }

    def _format_preset_update(self) -> str:
        """Only the latest version can be edited, so only that one offers the update."""
        version = self.version
        update = get_preset_update(version.document) if version else None
        if not version or not update or self.versions.filter(number__gt=version.number).exists():
            return ""
        return _format_diff(version, update, "with the update")

    def build_replace_form(self, version: PolicyVersion, data: Any = None) -> ReplaceVersionsForm:
        """Offer the environments with another version in which the user can activate policies."""
        others = (
            get_visible_activations(self)
            .filter(
                policy_version__policy=self.policy,
                environment__in=self.get_activatable_environments().values("pk"),
            )
            .exclude(policy_version=version)
        )
        return ReplaceVersionsForm(data, activations=others[:MAX_ENVIRONMENTS])

    def activate_form(self, data: Any = None) -> ActivatePolicyForm:
        visible = Environment.objects.visible_to(self.caller)
        return ActivatePolicyForm(
            data, visible=visible, offered=self.get_activatable_environments()
        )


class PolicyVersionPage(PolicyPage):
    """``/policies/<name>/versions/<number>/``."""

    @cached_property
    def version(self) -> PolicyVersion:
        return get_object_or_404(self.versions, number=self.kwargs["number"])

    def get_success_url(self) -> str:
        return reverse("releases:policy-version", args=[self.policy.name, self.version.number])

    def publish(self) -> PolicyVersion:
        """Publish the draft that the page showed."""
        digest = self.request.POST.get("digest", "")
        return publish_policy(self.version, digest=digest, by=self.caller)


class PublishPolicy(PageAction, PolicyVersionPage):
    """``/policies/<name>/versions/<number>/publish/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        self.version = self.publish()
        return (
            f"{self.version} is published and can no longer be edited. Activate it in an "
            "environment to apply it."
        )


class ActivatePolicy(PageAction, PolicyVersionPage):
    """``/policies/<name>/versions/<number>/activate/``."""

    form_class = ActivatePolicyForm
    form_name = "activate_form"

    def get_form(self, data: Any = None) -> forms.Form:
        return self.activate_form(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        environment: Environment = fields["environment"]
        with show_warnings(self.request, get_policy_warnings(environment, self.version)):
            activate_policy(environment, self.version, by=self.caller)
        return f"{self.version} is now active in {environment.project.name} {environment.name}."


class ChoosePolicy(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/policy/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> forms.Form:
        """List the latest published version of each policy."""
        offered = (
            PolicyVersion.objects.usable_in(self.project)
            .latest_published()
            .order_by("policy__title")
        )
        active = PolicyActivation.objects.filter(environment=self.environment, ended_at=None)
        version = active.values_list("policy_version", flat=True).first()
        return reject_if_outdated(ChoosePolicyForm(data, offered=offered), policy=version)

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        check_not_archived_or_retired(self.environment)
        if not self.permissions.has(Permission.ACTIVATE_POLICY, self.environment.pk):
            require_permission(Permission.ACTIVATE_POLICY, self.caller, self.environment)
        return {
            **super().get_context(),
            "title": f"Policy for {self.environment.name}",
            "lead": (
                "The policy defines the environment's gates and required approvals. Open change "
                "requests are re-evaluated immediately."
            ),
            "submit_label": "Activate",
            "cancel_url": self.environment_url,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        version: PolicyVersion = fields["policy_version"]
        with show_warnings(self.request, get_policy_warnings(self.environment, version)):
            activate_policy(self.environment, version, by=self.caller)
        return f"{version.policy.title}, version {version.number}, is now active."

    def get_success_url(self) -> str:
        return self.environment_url


class ComparePolicyPage(PolicyPage):
    """``/policies/<name>/compare/?old=&new=``."""

    template_name = "releases/policies/policy_compare.html"

    def get_context(self) -> dict[str, Any]:
        """Show the changes as a summary and as a line diff."""
        form = CompareVersionsForm(self.request.GET)
        if not form.is_valid():
            raise Http404
        numbers = form.cleaned_data
        versions = {
            version.number: version for version in self.versions.filter(number__in=numbers.values())
        }
        old, new = versions.get(numbers["old"]), versions.get(numbers["new"])
        if old is None or new is None:
            raise Http404
        changes = diff_policies(
            Document.from_document(old.document), Document.from_document(new.document)
        )
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                (self.policy.title, reverse("releases:policy", args=[self.policy.name])),
            ],
            "policy": self.policy,
            "old": old,
            "new": new,
            "changes": [change for change in changes if change.change != "unchanged"],
            "unchanged": [change for change in changes if change.change == "unchanged"],
            "lines": _format_diff(old, new.document, str(new)),
        }


def get_visible_activations(page: Page) -> QuerySet[PolicyActivation]:
    """Return the current activations in the environments that the user can view."""
    return (
        PolicyActivation.objects.filter(ended_at=None)
        .filter(environment__in=Environment.objects.visible_to(page.caller))
        .select_related("environment__project", "policy_version__policy", "activated_by")
        .defer("policy_version__document")
        .order_by("environment__project__slug", "environment__position")
    )


def summarize_policy_version(version: PolicyVersion) -> dict[str, Any]:
    """Return the version's document as descriptions and as JSON."""
    policy = Document.from_document(version.document)
    return {
        "description": policy.description,
        "gates": describe_gates(policy),
        "rules": describe_approval_rules(policy),
        "requires": describe_promotion_requirements(policy),
        "duties": describe_separation_of_duties(policy),
        "standard": describe_standard_changes(policy),
        "emergencies": describe_emergency_rules(policy),
        "rollbacks": describe_rollback_rules(policy)
        if policy.rollback is not None or policy.immediate_rollback
        else [],
        "json": format_policy_json(version.document),
    }


def _format_diff(old: PolicyVersion, document: Any, label: str) -> str:
    return "\n".join(
        difflib.unified_diff(
            format_policy_json(old.document).splitlines(),
            format_policy_json(document).splitlines(),
            str(old),
            label,
            lineterm="",
        )
    )

"""Pages that list, compare, publish and activate policies. Published versions are immutable."""

import difflib
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from django import forms
from django.db.models import OuterRef, QuerySet, Subquery
from django.http import Http404
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Environment
from catalog.permissions import (
    Permission,
    PortalPermission,
    administers,
    allowed_portal,
    check_in_use,
    environment_ids_with,
    require,
)
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.paging import slice_of
from catalog.views.projects import EnvironmentPart
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.baselines.scope import BaselineVisibility
from releases.forms.policies import (
    ActivateForm,
    ChoosePolicyForm,
    CompareForm,
    pretty,
)
from releases.models import Policy, PolicyActivation, PolicyVersion
from releases.policy_document import Policy as Document
from releases.policy_document.difference import difference
from releases.policy_document.in_words import (
    duties_in_words,
    emergencies_in_words,
    gates_in_words,
    requires_in_words,
    rollbacks_in_words,
    rules_in_words,
    standard_in_words,
)

MOST_PLACES = 200
"""The maximum number of environments listed per policy."""

VERSIONS_BESIDE = 20


class PoliciesPage(Page):
    """``/policies/``."""

    template_name = "releases/policies/policies.html"

    def context(self) -> dict[str, Any]:
        """List the policies with their latest version and the environments where they are active."""
        newest = PolicyVersion.objects.filter(policy=OuterRef("pk")).order_by("-number")[:1]
        policies = slice_of(
            Policy.objects.annotate(
                newest=Subquery(newest.values("number")),
                newest_state=Subquery(newest.values("state")),
            ),
            self.request,
            key="name",
        )
        activations_by_policy = self._places(policies.rows)
        baselines = {row.policy_id: row for row in BaselineVisibility(self.caller).baselines()}
        return {
            "policies": policies,
            "rows": [
                (policy, activations_by_policy[policy.pk], baselines.get(policy.pk))
                for policy in policies.rows
            ],
            "may_edit": allowed_portal(self.caller, PortalPermission.EDIT_POLICIES),
        }

    def _places(self, policies: Sequence[Policy]) -> dict[int, list[PolicyActivation]]:
        activations = activations_seen(self).filter(policy_version__policy__in=policies)
        activations_by_policy: dict[int, list[PolicyActivation]] = defaultdict(list)
        for activation in activations[: MOST_PLACES * len(policies)]:
            activations_by_policy[activation.policy_version.policy_id].append(activation)
        return activations_by_policy


class PolicyPage(Page):
    """``/policies/<name>/``: the latest version, with a list of the others."""

    template_name = "releases/policies/policy.html"

    @cached_property
    def policy(self) -> Policy:
        return get_object_or_404(Policy, name=self.kwargs["name"])

    @cached_property
    def version(self) -> PolicyVersion | None:
        """The version to show, or None if the policy has no versions."""
        return self.versions.order_by("-number").first()

    @property
    def versions(self) -> QuerySet[PolicyVersion]:
        versions = PolicyVersion.objects.filter(policy=self.policy)
        return versions.select_related("policy", "created_by", "published_by")

    def may_edit(self) -> bool:
        return allowed_portal(self.caller, PortalPermission.EDIT_POLICIES)

    def back(self) -> str:
        return reverse("releases:policy", args=[self.policy.name])

    def offered(self) -> QuerySet[Environment]:
        """Return the environments in which the user can activate policies."""
        if administers(self.caller):
            return Environment.objects.in_use()
        permitted = environment_ids_with(self.caller, Permission.ACTIVATE_POLICY)
        return Environment.objects.filter(pk__in=permitted)

    def context(self) -> dict[str, Any]:
        """Show one version as a summary and as JSON, with the available actions."""
        version = self.version
        published = version is not None and version.state == PolicyVersion.State.PUBLISHED
        activations = activations_seen(self).filter(policy_version__policy=self.policy)
        return {
            "crumbs": [("Policies", reverse("releases:policies"))],
            "policy": self.policy,
            "version": version,
            "is_draft": version is not None and not published,
            "reading": reading_of(version) if version else None,
            "versions": slice_of(
                self.versions.defer("document"),
                self.request,
                key="number",
                descending=True,
                size=VERSIONS_BESIDE,
            ),
            "in_force": activations[:MOST_PLACES],
            "baseline": BaselineVisibility(self.caller)
            .baselines()
            .filter(policy=self.policy)
            .first(),
            "may_edit": self.may_edit(),
            "activate_form": self.activate_form()
            if published and self.offered().exists()
            else None,
        }

    def activate_form(self, data: Any = None) -> ActivateForm:
        """Return the form that activates the version."""
        visible = Environment.objects.visible_to(self.caller)
        return ActivateForm(data, visible=visible, offered=self.offered())


class PolicyVersionPage(PolicyPage):
    """``/policies/<name>/versions/<number>/``."""

    @cached_property
    def version(self) -> PolicyVersion:
        return get_object_or_404(self.versions, number=self.kwargs["number"])

    def back(self) -> str:
        return reverse("releases:policy-version", args=[self.policy.name, self.version.number])


class PublishPolicy(PageAction, PolicyVersionPage):
    """``/policies/<name>/versions/<number>/publish/``."""

    def act(self, fields: dict[str, Any]) -> str:
        self.version = publish_policy(self.version, by=self.caller)
        return (
            f"{self.version} is published and can no longer be edited. Activate it in an "
            "environment to apply it."
        )


class ActivatePolicy(PageAction, PolicyVersionPage):
    """``/policies/<name>/versions/<number>/activate/``."""

    form_class = ActivateForm
    form_name = "activate_form"

    def form(self, data: Any = None) -> forms.Form:
        return self.activate_form(data)

    def act(self, fields: dict[str, Any]) -> str:
        environment: Environment = fields["environment"]
        activate_policy(environment, self.version, by=self.caller)
        return f"{self.version} is now active in {environment.project.name} {environment.name}."


class ChoosePolicy(FormPage, EnvironmentPart):
    """``/projects/<slug>/environments/<name>/policy/``."""

    template_name = "catalog/project_form.html"

    def form(self, data: Any = None) -> forms.Form:
        """List the latest published version of each policy."""
        offered = PolicyVersion.objects.offered().order_by("policy__title")
        return ChoosePolicyForm(data, offered=offered)

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        check_in_use(self.environment)
        if not self.permissions.may(Permission.ACTIVATE_POLICY, self.environment.pk):
            require(Permission.ACTIVATE_POLICY, self.caller, self.environment)
        return {
            **super().context(),
            "title": f"Policy for {self.environment.name}",
            "lead": (
                "The policy defines the environment's gates and required approvals. Open change "
                "requests are re-evaluated immediately."
            ),
            "submit_label": "Activate",
            "cancel_url": self.environment_url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        version: PolicyVersion = fields["policy_version"]
        activate_policy(self.environment, version, by=self.caller)
        return f"{version.policy.title}, version {version.number}, is now active."

    def back(self) -> str:
        return self.environment_url


class ComparePolicyPage(PolicyPage):
    """``/policies/<name>/compare/?old=&new=``."""

    template_name = "releases/policies/policy_compare.html"

    def context(self) -> dict[str, Any]:
        """Show the changes as a summary and as a line diff."""
        form = CompareForm(self.request.GET)
        if not form.is_valid():
            raise Http404
        numbers = form.cleaned_data
        versions = {
            version.number: version for version in self.versions.filter(number__in=numbers.values())
        }
        old, new = versions.get(numbers["old"]), versions.get(numbers["new"])
        if old is None or new is None:
            raise Http404
        changes = difference(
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
            "lines": _lines(old, new),
        }


def activations_seen(page: Page) -> QuerySet[PolicyActivation]:
    """Return the current activations in the environments that the user can view."""
    return (
        PolicyActivation.objects.filter(ended_at=None)
        .filter(environment__in=Environment.objects.visible_to(page.caller))
        .select_related("environment__project", "policy_version__policy", "activated_by")
        .defer("policy_version__document")
        .order_by("environment__project__slug", "environment__position")
    )


def reading_of(version: PolicyVersion) -> dict[str, Any]:
    """Return the version's document as descriptions and as JSON."""
    policy = Document.from_document(version.document)
    return {
        "description": policy.description,
        "gates": gates_in_words(policy),
        "rules": rules_in_words(policy),
        "requires": requires_in_words(policy),
        "duties": duties_in_words(policy),
        "standard": standard_in_words(policy),
        "emergencies": emergencies_in_words(policy),
        "rollbacks": rollbacks_in_words(policy) if policy.rollback is not None else [],
        "json": pretty(version.document),
    }


def _lines(old: PolicyVersion, new: PolicyVersion) -> str:
    return "\n".join(
        difflib.unified_diff(
            pretty(old.document).splitlines(),
            pretty(new.document).splitlines(),
            str(old),
            str(new),
            lineterm="",
        )
    )

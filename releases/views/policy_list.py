"""The list of policies."""

from collections.abc import Sequence
from typing import Any

from django.db.models import Count, OuterRef, Subquery

from catalog.models import Project, User
from catalog.permissions import (
    GlobalPermission,
    has_global_permission,
)
from catalog.views.page import Page
from catalog.views.pagination import paginate
from releases.models import Policy, PolicyVersion
from releases.policy.baselines.scope import BaselineVisibility
from releases.policy_names.checks import select_with_mistakes
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_presets.updates import get_preset_update
from releases.views.policies import get_visible_activations


class PoliciesPage(Page):
    """``/policies/``."""

    template_name = "releases/policies/policies.html"

    def get_context(self) -> dict[str, Any]:
        """List the policies with their latest version and how many environments use them."""
        newest = PolicyVersion.objects.filter(policy=OuterRef("pk")).order_by("-number")[:1]
        policies = paginate(
            Policy.objects.visible_to(self.caller).annotate(
                newest=Subquery(newest.values("number")),
                newest_state=Subquery(newest.values("state")),
                newest_document=Subquery(newest.values("document")),
            ),
            self.request,
            key="name",
        )
        counts = self._count_activations(policies.rows)
        baselines = {row.policy_id: row for row in BaselineVisibility(self.caller).baselines()}
        return {
            "policies": policies,
            "outdated": [
                policy
                for policy in policies.rows
                if (document := vars(policy)["newest_document"]) and get_preset_update(document)
            ],
            "with_mistakes": _filter_with_mistakes(policies.rows, self.caller),
            "rows": [
                (policy, counts.get(policy.pk, 0), baselines.get(policy.pk))
                for policy in policies.rows
            ],
            "may_edit": has_global_permission(self.caller, GlobalPermission.EDIT_POLICIES),
        }

    def _count_activations(self, policies: Sequence[Policy]) -> dict[int, int]:
        activations = get_visible_activations(self).filter(policy_version__policy__in=policies)
        counts = activations.order_by().values_list("policy_version__policy").annotate(Count("pk"))
        return dict(counts)


def _filter_with_mistakes(policies: Sequence[Policy], user: User) -> list[Policy]:
    """Return the policies whose newest version has a name that can never match."""
    documents = {policy: vars(policy)["newest_document"] for policy in policies}
    builds = RecentBuilds(Project.objects.visible_to(user))
    return select_with_mistakes({row: text for row, text in documents.items() if text}, builds)

"""Which baselines apply to an environment, and what a user may see of them or waive."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Q
from django.db.models.functions import JSONObject

from catalog.errors import NotPermitted
from catalog.models import Environment, Project, User
from catalog.permissions import GlobalPermission, has_global_permission
from releases.models import BaselinePolicy
from releases.models.baseline import BaselinePolicyQuerySet
from releases.models.baseline_selector import EnvironmentSelector
from releases.policy.document import is_baseline_name


def get_applicable_baselines(environment: Environment) -> list[BaselinePolicy]:
    """Return the active baselines that apply, reading tier and risk tier from the instance."""
    return [row for row in BaselinePolicy.objects.active() if row.applies_to(environment)]


def build_baselines_annotation() -> ArraySubquery:
    """Return an annotation with the active baselines, so that a page needs no separate query for them."""
    summary = JSONObject(
        name="policy_version__policy__name",
        title="policy_version__policy__title",
        version="policy_version__number",
        document="policy_version__document",
        tiers="tiers",
        risk_tiers="risk_tiers",
        project_ids="project_ids",
        only_matching_rules="only_matching_rules",
    )
    return ArraySubquery(BaselinePolicy.objects.active().values(summary=summary))


def filter_applicable_summaries(
    environment: Environment, summaries: Iterable[Mapping[str, Any]]
) -> list[Mapping[str, Any]]:
    """Return the entries of `build_baselines_annotation` that apply to the environment."""
    values = (environment.tier, environment.project.risk_tier, environment.project_id)
    return [
        row
        for row in summaries
        if EnvironmentSelector.of(row["tiers"], row["risk_tiers"], row["project_ids"]).matches(
            *values
        )
    ]


def require_baseline_gate_permission(gate: str, user: User) -> None:
    """Keep project roles alone from waiving a baseline's gate.

    Raises:
        NotPermitted: the gate belongs to a baseline and the user may not edit policies.
    """
    if is_baseline_name(gate) and not has_global_permission(user, GlobalPermission.EDIT_POLICIES):
        raise NotPermitted(
            f"The gate {gate} belongs to a baseline policy. Waiving it requires the global "
            "permission edit_policies in addition to waive_gate. Fix the cause, or ask a user "
            "who has both.",
            extra={"permission": "edit_policies"},
        )


class ProjectScope(NamedTuple):
    """The projects that a baseline names, as one user may see them."""

    slugs: list[str]
    hidden: int


class BaselineVisibility:
    """Hides the projects that a user has no access to."""

    def __init__(self, user: User) -> None:
        self.user = user
        self.slugs: dict[int, str] = dict(
            Project.objects.visible_to(user).values_list("pk", "slug")
        )

    def baselines(self) -> BaselinePolicyQuerySet:
        """Return the active baselines. Only policy editors see those limited to hidden projects."""
        rows = BaselinePolicy.objects.active().select_related("activated_by")
        if has_global_permission(self.user, GlobalPermission.EDIT_POLICIES):
            return rows
        return rows.filter(Q(project_ids=[]) | Q(project_ids__overlap=list(self.slugs)))

    def annotate(self, baseline: BaselinePolicy) -> BaselinePolicy:
        """Return the baseline with the attribute `visible_projects`, for serializers and templates."""
        baseline.visible_projects = self.projects(baseline)  # type: ignore[attr-defined]  # annotation
        return baseline

    def projects(self, baseline: BaselinePolicy) -> ProjectScope:
        """Return the visible projects of the baseline and the number of hidden ones."""
        slugs = sorted(self.slugs[pk] for pk in baseline.project_ids if pk in self.slugs)
        return ProjectScope(slugs, len(baseline.project_ids) - len(slugs))

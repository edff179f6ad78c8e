"""Which baselines apply to an environment, and which of them a user may see."""

from typing import NamedTuple

from django.db.models import Q

from catalog.models import Environment, Project, User
from catalog.permissions import PortalPermission, allowed_portal
from releases.models import BaselinePolicy
from releases.models.baseline import BaselinePolicyQuerySet


def baselines_for(environment: Environment) -> list[BaselinePolicy]:
    """Return the active baselines that apply, reading tier and risk tier from the instance."""
    return [row for row in BaselinePolicy.objects.active() if row.applies_to(environment)]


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
        if allowed_portal(self.user, PortalPermission.EDIT_POLICIES):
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

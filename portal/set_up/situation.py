"""What a project has already. Nothing about the set-up itself is kept: it goes on wherever it is left."""

from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property

from catalog.models import ArtifactKind, Environment, Membership, Project, User, UserKind
from catalog.project_permissions import ProjectPermissions
from deployments.models import Target
from releases.models import PolicyActivation
from releases.policy_document import ApprovalRule, Policy
from releases.policy_document.in_words import reports_asked


@dataclass
class Situation:
    """A project, and who sets it up."""

    project: Project
    caller: User
    permissions: ProjectPermissions

    @cached_property
    def environments(self) -> list[Environment]:
        """Those in use, in the order of promotion, with how they are reached."""
        places = self.project.environments.in_use().order_by("position")
        return list(places.select_related("target__cluster", "target__last_test"))

    @cached_property
    def targets(self) -> list[Target]:
        """How they are reached, as far as anybody has said so."""
        found = (getattr(each, "target", None) for each in self.environments)
        return [each for each in found if each is not None]

    @cached_property
    def policies(self) -> dict[int, PolicyActivation]:
        """What is in force, by environment."""
        found = PolicyActivation.objects.filter(ended_at=None, environment__in=self.environments)
        return {
            each.environment_id: each for each in found.select_related("policy_version__policy")
        }

    @cached_property
    def rules(self) -> list[tuple[ApprovalRule, ...]]:
        """The approval rules of each of them."""
        versions = {each.policy_version for each in self.policies.values()}
        return [Policy.from_document(each.document).approvals for each in versions]

    @property
    def first_reports(self) -> list[str]:
        """What people call the reports that the first environment wants of an image."""
        first = self.policies.get(self.environments[0].pk) if self.environments else None
        if first is None:
            return []
        return reports_asked(
            Policy.from_document(first.policy_version.document), ArtifactKind.IMAGE
        )

    @cached_property
    def people(self) -> dict[str, set[int]]:
        """Who holds which role here, themselves or by a team."""
        found: dict[str, set[int]] = defaultdict(set)
        rows = Membership.objects.live().filter(project=self.project).select_related("role", "user")
        for each in rows.prefetch_related("team__members"):
            members = each.team.members.all() if each.team else [each.user]
            found[each.role.slug] |= {
                person.pk for person in members if person and person.kind == UserKind.PERSON
            }
        return found

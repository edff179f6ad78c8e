"""What a project has already. Nothing about the set-up itself is kept: it goes on wherever it is left."""

from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property

from catalog.models import (
    Artifact,
    ArtifactKind,
    ArtifactVersion,
    Environment,
    Membership,
    Project,
    User,
    UserKind,
)
from catalog.project_permissions import ProjectPermissions
from deployments.models import Target
from releases.baselines.effective import effective_policies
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
    def effective(self) -> dict[int, Policy]:
        """Each environment's policy combined with the baselines, by environment id."""
        combined = effective_policies(self.environments)
        return {pk: effective.policy for pk, effective in combined.items() if effective.policy}

    @cached_property
    def rules(self) -> list[tuple[ApprovalRule, ...]]:
        """The approval rules of each environment."""
        return [policy.approvals for policy in self.effective.values()]

    @property
    def first_reports(self) -> list[str]:
        """What people call the reports that the first environment wants of an image."""
        first = self.effective.get(self.environments[0].pk) if self.environments else None
        return reports_asked(first, ArtifactKind.IMAGE) if first else []

    @property
    def needs_reports(self) -> bool:
        """Whether any environment requires a report about an image."""
        return any(reports_asked(policy, ArtifactKind.IMAGE) for policy in self.effective.values())

    @cached_property
    def has_builds(self) -> bool:
        """Whether a pipeline has registered anything."""
        return ArtifactVersion.objects.filter(artifact__project=self.project).exists()

    @cached_property
    def first_image(self) -> Artifact | None:
        """The project's oldest image."""
        return self.project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("pk").first()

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

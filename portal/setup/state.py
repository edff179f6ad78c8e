"""A project's current configuration. The wizard stores no progress; it derives it from this."""

from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property

from catalog.access.project_permissions import ProjectPermissions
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
from deployments.models import Target
from releases.models import PolicyActivation
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.descriptions import get_required_reports


@dataclass
class SetupState:
    """The project's configuration and the user who is setting it up."""

    project: Project
    caller: User
    permissions: ProjectPermissions

    @cached_property
    def environments(self) -> list[Environment]:
        """The active environments in promotion order, with their deployment targets."""
        environments = self.project.environments.in_use().order_by("position")
        return list(environments.select_related("target__cluster", "target__last_test"))

    @cached_property
    def targets(self) -> list[Target]:
        """The deployment targets of the environments that have one."""
        targets = (getattr(environment, "target", None) for environment in self.environments)
        return [target for target in targets if target is not None]

    @cached_property
    def policies(self) -> dict[int, PolicyActivation]:
        """The active policies by environment ID."""
        activations = PolicyActivation.objects.filter(
            ended_at=None, environment__in=self.environments
        )
        return {
            activation.environment_id: activation
            for activation in activations.select_related("policy_version__policy")
        }

    @cached_property
    def combined_policies(self) -> dict[int, Policy]:
        """Each environment's policy combined with the baselines, by environment id."""
        combined = get_effective_policies(self.environments)
        return {pk: effective.policy for pk, effective in combined.items() if effective.policy}

    @cached_property
    def rules(self) -> list[tuple[ApprovalRule, ...]]:
        return [policy.approvals for policy in self.combined_policies.values()]

    @property
    def first_reports(self) -> list[str]:
        """The titles of the reports that the first environment requires for an image."""
        first = self.combined_policies.get(self.environments[0].pk) if self.environments else None
        return get_required_reports(first, ArtifactKind.IMAGE) if first else []

    @property
    def needs_reports(self) -> bool:
        """Whether any environment requires a report about an image."""
        return any(
            get_required_reports(policy, ArtifactKind.IMAGE)
            for policy in self.combined_policies.values()
        )

    @cached_property
    def has_builds(self) -> bool:
        """Whether any artifact version is registered."""
        return ArtifactVersion.objects.filter(artifact__project=self.project).exists()

    @cached_property
    def first_image(self) -> Artifact | None:
        """The project's oldest image."""
        return self.project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("pk").first()

    @cached_property
    def users_by_role(self) -> dict[str, set[int]]:
        """The IDs of the users who have each role, directly or through a team."""
        users_by_role: dict[str, set[int]] = defaultdict(set)
        rows = (
            Membership.objects.active().filter(project=self.project).select_related("role", "user")
        )
        for membership in rows.prefetch_related("team__members"):
            members = membership.team.members.all() if membership.team else [membership.user]
            users_by_role[membership.role.slug] |= {
                user.pk for user in members if user and user.kind == UserKind.PERSON
            }
        return users_by_role

"""Separation of duties for accepting a vulnerability. It follows the rules for waivers."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.models import (
    ArtifactVersion,
    Environment,
    EnvironmentUserObjectPermission,
    Tier,
    User,
    UserKind,
)
from catalog.permissions import Permission
from common.text_lists import join_first
from deployments.inventory.acceptances import get_same_risks
from models_registry.models import Finding
from releases.approvals.duties.involvement import ChangeInvolvement, get_recorded_involvement
from releases.models import ChangeRequest
from releases.policy.baselines.effective import get_effective_policies

ACCEPT_ACTION: Final = "accept_finding"
"""The action's name in a configuration change."""


@dataclass(frozen=True)
class AcceptanceDuties:
    """Who may accept a vulnerability, alone or with a second person.

    Attributes:
        protected: the protected environments that the acceptance would cover.
        permitted: the people with the permission wherever the vulnerability runs.
        involvements: one for each change that deployed the affected content.
    """

    protected: Sequence[Environment]
    permitted: Sequence[User]
    involvements: Sequence[ChangeInvolvement]
    has_cross_review: bool

    def get_involvement(self, user: User) -> str:
        """Return the phrase that completes "you …", or an empty string for an independent user."""
        return _find_reason(self.involvements, user)

    def get_denial(self, user: User) -> str:
        """Return why the user may not accept even with a second person, or an empty string."""
        if not user.is_person:
            return "Only a person can accept a vulnerability for a protected environment."
        reason = self.get_involvement(user)
        if not reason or self._may_propose(user):
            return ""
        return f"You cannot accept a vulnerability that your own change deployed: you {reason}."

    def describe_who_can_accept(self) -> str:
        if independent := [user for user in self.permitted if not self.get_involvement(user)]:
            return f"{_join_names(independent)} can accept the risk."
        if proposers := list(filter(self._may_propose, self.permitted)):
            return f"{_join_names(proposers)} can accept the risk with a second person's approval."
        return (
            "Ask a project administrator to give permission to waive gates to someone who was not "
            "involved."
        )

    def _may_propose(self, user: User) -> bool:
        """Commit authors may. So may the others, if that is the team's only way."""
        if not self.has_cross_review:
            return False
        return not self._is_excluded(user) or all(map(self._is_excluded, self.permitted))

    def _is_excluded(self, user: User) -> bool:
        return bool(
            _find_reason([row.without_cross_reviewers() for row in self.involvements], user)
        )


def get_protected_production() -> QuerySet[Environment]:
    return Environment.objects.in_use().protected().filter(tier=Tier.PRODUCTION)


def load_acceptance_duties(finding: Finding) -> AcceptanceDuties | None:
    """Return None without protection. An acceptance covers the project, wherever it is given."""
    environments = get_protected_production().filter(project=finding.project_id)
    protected = list(environments.select_related("project"))
    if not protected:
        return None
    findings = [finding, *get_same_risks(finding).unsettled()]
    policies = [row.policy for row in get_effective_policies(protected).values()]
    requests = {request for row in findings for request in _find_deploying_requests(row)}
    return AcceptanceDuties(
        protected,
        list(_find_permitted(findings)),
        [get_recorded_involvement(request) for request in requests],
        has_cross_review=all(policy.cross_review for policy in policies if policy),
    )


def _find_deploying_requests(finding: Finding) -> QuerySet[ChangeRequest]:
    """Include the first deployment of each digest, because a rollback or redeployment has no authors."""
    artifacts, digest = finding.facts["artifacts"], "release__artifact_versions__digest"
    versions = ArtifactVersion.objects.filter(pk__in=[row["version_id"] for row in artifacts])
    deployed = ChangeRequest.objects.filter(
        environment=finding.environment_id,
        deployed_at__isnull=False,
        release__artifact_versions__digest__in=versions.values("digest"),
    )
    first = deployed.order_by(digest, "deployed_at").distinct(digest)
    return ChangeRequest.objects.filter(
        Q(pk__in=[row["change_request"] for row in artifacts]) | Q(pk__in=first.values("pk"))
    ).select_related("release", "requested_by")


def _find_permitted(findings: Sequence[Finding]) -> QuerySet[User]:
    with_permission = EnvironmentUserObjectPermission.objects.with_permission
    grants = with_permission(Permission.WAIVE_GATE.codename) | with_permission(
        Permission.DEPLOY.codename
    )
    users = User.objects.filter(kind=UserKind.PERSON, is_active=True)
    for row in findings:
        users = users.filter(pk__in=grants.filter(content_object=row.environment_id).values("user"))
    return users.order_by("username")


def _find_reason(involvements: Sequence[ChangeInvolvement], user: User) -> str:
    now = timezone.now()
    return next(filter(None, (row.reason(user.pk, now) for row in involvements)), "")


def _join_names(users: Sequence[User]) -> str:
    return join_first([user.display_name for user in users], conjunction="or")

"""Demo access reviews: one completed several weeks ago and one that is due soon."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final

from django.utils import timezone

from assurance.access.actions.decide import AccessDecisionInput, record_access_decisions
from assurance.access.actions.open_review import open_access_review
from assurance.access.actions.sign import sign_access_review
from assurance.access.models import AccessReview
from assurance.access.project_access import get_review_progress
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.models import Project, Role, User

REVOCATION_REASON: Final = "Left the project in the spring."


def grant_temporary_access(project: Project, users: Mapping[str, User]) -> None:
    """Grant the access that the first review covers: an obsolete role and an on-call team."""
    admin = users["admin"]
    viewer = Role.objects.get(slug="product-owner")
    grant_membership(project, role=viewer, user=users["mei"], by=admin)
    on_call = create_team(slug="on-call", name="On-call", by=admin)
    for name in ("dana", "oskar"):
        add_team_member(on_call, users[name], by=admin)
    operator = Role.objects.get(slug="operator")
    grant_membership(project, role=operator, team=on_call, by=admin)


def complete_first_review(project: Project, users: Mapping[str, User]) -> AccessReview:
    """Complete a review that revokes the obsolete role and keeps all other access."""
    owner, admin = users["oskar"], users["admin"]
    review = open_access_review(project, owner=owner, by=admin)
    grants = get_review_progress(review).access.rights
    other_decisions = {
        grant.key: AccessDecisionInput("revoke", REVOCATION_REASON)
        if grant.account == users["mei"]
        else AccessDecisionInput("keep")
        for grant in grants
        if grant.account != owner
    }
    record_access_decisions(review, other_decisions, by=owner)
    owner_decisions = {
        grant.key: AccessDecisionInput(
            "keep", "Operates the platform. Approves only operational changes."
        )
        for grant in grants
        if grant.account == owner
    }
    record_access_decisions(review, owner_decisions, by=admin)
    comment = "Reviewed with the team leads. Next time, check users who can both approve and assign roles."
    return sign_access_review(
        review, digest=get_review_progress(review).digest, comment=comment, by=owner
    )


def open_next_review(project: Project, users: Mapping[str, User]) -> AccessReview:
    """Open a review that is due in five days and record its first decisions."""
    validator = Role.objects.get(slug="validator")
    until = timezone.now() + timedelta(days=30)
    grant_membership(
        project, role=validator, user=users["viktor"], expires_at=until, by=users["admin"]
    )
    owner = users["oskar"]
    due_at = timezone.now() + timedelta(days=5)
    review = open_access_review(project, owner=owner, due_at=due_at, by=users["admin"])
    grants = get_review_progress(review).access.rights
    decisions = {
        grant.key: AccessDecisionInput("keep")
        for grant in grants
        if grant.account.username in {"audrey", "sofia", "ines"}
    }
    record_access_decisions(review, decisions, by=owner)
    return review

"""Start and end delegates' memberships to match the absence and the delegated role.

Actions call these functions inside their own transaction, with the projects locked.
"""

from django.db.models import Exists, OuterRef, Q, QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.access.membership_events import build_membership_facts, build_private_member_fields
from catalog.audit_events import CatalogEvent
from catalog.grants import sync_grants
from catalog.models import Deputy, Membership, Project, Team, User, get_system_user
from common.db.raw_sql import fetch_rows

_RELATED_FIELDS = (
    "absence",
    "stands_for__role",
    "stands_for__project",
    "person",
    "membership__role",
)

# Policies belong to a higher layer, so this uses their table name instead of the model
# (docs/adr/0001).
_NAMED_IN_POLICY_SQL = """
SELECT FROM releases_policyversion
WHERE published_at IS NOT NULL AND (
    jsonb_path_query_array(document, '$.**.users[*]') ? %(username)s
    OR jsonb_path_query_array(document, '$.**.teams[*]') ?| %(teams)s::text[]
) LIMIT 1
"""


def is_named_in_policy(person: User) -> bool:
    """Return whether an approval rule names the person or their team, so that a role cannot replace them."""
    teams = list(person.teams.values_list("slug", flat=True)) if person.pk else []
    return bool(fetch_rows(_NAMED_IN_POLICY_SQL, {"username": person.username, "teams": teams}))


def _has_left_team() -> Q:
    """Match the delegations of a team's role whose absent user is no longer in that team."""
    as_member = Team.members.through.objects.filter(
        team=OuterRef("stands_for__team"), user=OuterRef("absence__person")
    )
    return Q(~Exists(as_member), stands_for__team__isnull=False)


def find_delegations_to_start() -> QuerySet[Deputy]:
    """Return the delegations whose absence has started but that have no membership yet."""
    now = timezone.now()
    return (
        Deputy.objects.filter(
            membership=None,
            absence__ended_at=None,
            absence__person__is_active=True,
            absence__starts_at__lte=now,
            absence__ends_at__gt=now,
            stands_for__ended_at=None,
            person__is_active=True,
        )
        .filter(Q(stands_for__expires_at=None) | Q(stands_for__expires_at__gt=now))
        .exclude(_has_left_team())
        .select_related(*_RELATED_FIELDS)
        .order_by("pk")
    )


def find_delegations_to_end() -> QuerySet[Deputy]:
    """Return the delegations that are still active although the absence or the delegated role has ended."""
    has_ended = (
        Q(absence__ended_at__isnull=False)
        | Q(absence__person__is_active=False)
        | Q(stands_for__ended_at__isnull=False)
        | _has_left_team()
    )
    active = Deputy.objects.filter(has_ended, membership__isnull=False, membership__ended_at=None)
    return active.select_related(*_RELATED_FIELDS).order_by("pk")


def sync_delegations(project: Project) -> int:
    """Start and end the due delegations in a locked project, and return their number."""
    due = [*_start_delegations(project), *_end_delegations(project)]
    if due:
        sync_grants(project)
    return len(due)


def end_orphaned_delegations(*projects: Project) -> None:
    """End the delegations of roles that were just removed, including those of their delegates."""
    for project in projects:
        while _end_delegations(project):
            sync_grants(project)


def _start_delegations(project: Project) -> list[Membership]:
    started = []
    for delegation in find_delegations_to_start().filter(stands_for__project=project):
        original = delegation.stands_for
        existing = Membership.objects.filter(
            project=project, user=delegation.person, role=original.role
        )
        if existing.filter(ended_at=None).exists():
            continue  # the delegate already has this role; retry after that membership ends
        ends = [delegation.absence.ends_at, original.expires_at]
        delegation.membership = Membership.objects.create(
            project=project,
            user=delegation.person,
            role=original.role,
            expires_at=min(end for end in ends if end is not None),
            created_by=delegation.named_by,
        )
        delegation.membership.environments.set(original.environments.all())
        delegation.save(update_fields=["membership"])
        record(
            CatalogEvent.MEMBERSHIP_GRANTED,
            subject=project,
            by=get_system_user(),
            private=build_private_member_fields(delegation.membership),
            limits=f" as a delegate, until {delegation.membership.expires_at:%Y-%m-%d %H:%M} UTC",
            **build_membership_facts(delegation.membership),
        )
        started.append(delegation.membership)
    return started


def _end_delegations(project: Project) -> list[Membership]:
    ended = []
    for delegation in find_delegations_to_end().filter(stands_for__project=project):
        membership = delegation.membership
        if membership is None:
            continue
        membership.ended_at = timezone.now()
        membership.save(update_fields=["ended_at"])
        record(
            CatalogEvent.MEMBERSHIP_ENDED,
            subject=project,
            by=get_system_user(),
            private=build_private_member_fields(membership),
            **build_membership_facts(membership),
        )
        ended.append(membership)
    return ended

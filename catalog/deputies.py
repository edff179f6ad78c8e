"""A deputy's membership begins and ends with the absence, and with the role that it stands for.

These are no actions: an action calls them inside its own transaction, with the projects locked.
"""

from django.db.models import Q, QuerySet
from django.utils import timezone

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.grants import sync_grants
from catalog.members import describe, private_name
from catalog.models import Deputy, Membership, Project, User, the_portal
from catalog.statement import rows_of

SHOWN_WITH = ("absence", "stands_for__role", "stands_for__project", "person", "membership__role")

# Policies belong to the app above, so their table is named here (docs/adr/0001).
_NAMED_IN_A_POLICY = """
SELECT FROM releases_policyversion
WHERE published_at IS NOT NULL AND (
    jsonb_path_query_array(document, '$.**.users[*]') ? %(username)s
    OR jsonb_path_query_array(document, '$.**.teams[*]') ?| %(teams)s::text[]
) LIMIT 1
"""


def is_named_in_a_policy(person: User) -> bool:
    """Return whether an approval rule names the person or their team, so that a role cannot replace them."""
    teams = list(person.teams.values_list("slug", flat=True))
    return bool(rows_of(_NAMED_IN_A_POLICY, {"username": person.username, "teams": teams}))


def to_begin() -> "QuerySet[Deputy]":
    """Return the deputies whose time has come and who do not have the role by themselves."""
    now = timezone.now()
    return (
        Deputy.objects.filter(
            membership=None,
            absence__ended_at=None,
            absence__starts_at__lte=now,
            absence__ends_at__gt=now,
            stands_for__ended_at=None,
            person__is_active=True,
        )
        .filter(Q(stands_for__expires_at=None) | Q(stands_for__expires_at__gt=now))
        .select_related(*SHOWN_WITH)
        .order_by("pk")
    )


def to_end() -> "QuerySet[Deputy]":
    """Return the deputies whose role goes on although the absence, or the role they stand for, has ended."""
    over = Q(absence__ended_at__isnull=False) | Q(stands_for__ended_at__isnull=False)
    going_on = Deputy.objects.filter(over, membership__isnull=False, membership__ended_at=None)
    return going_on.select_related(*SHOWN_WITH).order_by("pk")


def settle(project: Project) -> int:
    """Begin and end what is due in a locked project; return how many."""
    due = [*_begin_in(project), *_end_in(project)]
    if due:
        sync_grants(project)
    return len(due)


def _begin_in(project: Project) -> list[Membership]:
    begun = []
    for deputy in to_begin().filter(stands_for__project=project):
        original = deputy.stands_for
        same = Membership.objects.filter(project=project, user=deputy.person, role=original.role)
        if same.filter(ended_at=None).exists():
            continue  # theirs lasts, or runs out first and is written down before
        ends = [deputy.absence.ends_at, original.expires_at]
        deputy.membership = Membership.objects.create(
            project=project,
            user=deputy.person,
            role=original.role,
            expires_at=min(end for end in ends if end is not None),
            created_by=deputy.named_by,
        )
        deputy.membership.environments.set(original.environments.all())
        deputy.save(update_fields=["membership"])
        record(
            CatalogEvent.MEMBERSHIP_GIVEN,
            subject=project,
            by=the_portal(),
            private=private_name(deputy.membership),
            limits=f" as a deputy, until {deputy.membership.expires_at:%Y-%m-%d %H:%M} UTC",
            **describe(deputy.membership),
        )
        begun.append(deputy.membership)
    return begun


def _end_in(project: Project) -> list[Membership]:
    ended = []
    for deputy in to_end().filter(stands_for__project=project):
        membership = deputy.membership
        if membership is None:
            continue
        membership.ended_at = timezone.now()
        membership.save(update_fields=["ended_at"])
        record(
            CatalogEvent.MEMBERSHIP_ENDED,
            subject=project,
            by=the_portal(),
            private=private_name(membership),
            **describe(membership),
        )
        ended.append(membership)
    return ended

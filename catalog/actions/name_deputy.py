"""Somebody gets a role of an absent person, for as long as they are away."""

from django.utils import timezone

from audit.personal import Personal
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.deputies import is_named_in_a_policy, settle
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted, WrongMoment
from catalog.locking import locked
from catalog.models import Absence, Deputy, Membership, User
from catalog.nudges import REEVALUATE_PROJECT, nudge
from catalog.permissions import Permission, administers, require
from catalog.protection.access import review_delegate
from catalog.protection.review import reviewed_action


@reviewed_action("name_deputy")
def name_deputy(absence: Absence, membership: Membership, *, person: User, by: User) -> Deputy:
    """Name who has the role meanwhile. It begins and ends by itself.

    Args:
        membership: of the absent person; the deputy's reaches exactly as far.

    Raises:
        NotPermitted: without ``manage_members`` in its project, or for oneself.
        InvalidInput: not a role of the absent person, or nobody who can have it.
        AlreadyExists: the role has a deputy, or the person has it already and no policy names the absent
            person or their team.
        WrongMoment: the absence is over.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    project = locked(membership.project)
    absence = locked(absence)
    require(Permission.MANAGE_MEMBERS, by, project)
    if person.pk == by.pk and not administers(by):
        raise NotPermitted("You may not name yourself; somebody else who may give roles may.")
    if absence.ended_at is not None or absence.ends_at <= timezone.now():
        raise WrongMoment("This absence is over.")
    if membership.user_id != absence.person_id or membership.ended_at is not None:
        raise InvalidInput.of("membership", "This is no role of the absent person.")
    if not person.is_active or not person.is_person or person.pk == absence.person_id:
        raise InvalidInput.of("person", "Name another person, with an account that is active.")
    mine = Membership.objects.filter(project=project, role=membership.role, user=person)
    if mine.live().exists() and not is_named_in_a_policy(absence.person):
        raise AlreadyExists(f"{person.username} has this role already, and can sign without more.")
    if Deputy.objects.filter(absence=absence, stands_for=membership).exists():
        raise AlreadyExists("This role has a deputy for this absence already.")
    made = Deputy.objects.create(
        absence=absence, stands_for=membership, person=person, named_by=by, named_at=timezone.now()
    )
    absent = absence.person
    review_delegate(made)
    who = f"{person.display_name} for {absent.display_name}"
    record(
        CatalogEvent.DEPUTY_NAMED,
        subject=project,
        by=by,
        private={"member": Personal(who, person.pseudonym, absent.pseudonym)},
        deputy=made.pk,
        account=person.pseudonym,
        role=membership.role.slug,
    )
    if not settle(project):
        # A delegate who already has the role gets no new grant, which would trigger this.
        nudge(REEVALUATE_PROJECT, project.pk)
    return made

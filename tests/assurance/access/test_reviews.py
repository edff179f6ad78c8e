"""Access reviews: who opens, decides and signs them; what revoking does; what is refused."""

import json
from datetime import timedelta

import pytest
from django.db import IntegrityError, transaction
from django.utils import timezone

from assurance.access.actions.decide import DecisionInput, decide_access
from assurance.access.actions.open_review import open_access_review
from assurance.access.actions.sign import sign_access_review
from assurance.access.changes import get_access_changes
from assurance.access.models import AccessReview
from assurance.access.project_access import get_review_notes, get_review_progress
from assurance.access.review_due import ReviewStatus, get_review_statuses
from assurance.erasure import erase
from audit.models import Event
from audit.recording.record import compute_commitment
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_role import update_role
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import Membership, Role
from catalog.permissions import Permission, has_permission
from common.canonical import canonical_digest
from releases.errors import AccessChanged
from tests import factories


@pytest.fixture
def project(transactional_db, kept_payments):
    return kept_payments


@pytest.fixture
def oskar(project):
    return factories.person("oskar")


@pytest.fixture
def admin(project):
    return factories.admin()


@pytest.fixture
def review(project, oskar, admin):
    return open_access_review(project, owner=oskar, by=admin)


def key_of(review, username):
    rights = get_review_progress(review).access.rights
    return next(right.key for right in rights if right.account.username == username)


def keep_all(review, by, *, but=()):
    rights = get_review_progress(review).access.rights
    wishes = {
        right.key: DecisionInput("keep")
        for right in rights
        if right.account != by and right.account.username not in but
    }
    return decide_access(review, wishes, by=by)


def completed(review, oskar, admin):
    keep_all(review, oskar, but=("tom",))
    decide_access(review, {key_of(review, "tom"): DecisionInput("keep")}, by=oskar)
    decide_access(review, {key_of(review, "oskar"): DecisionInput("keep")}, by=admin)
    return get_review_progress(review)


# ── opening ──────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize("username", ["tom", "audrey", "priya", "olga"])
def test_only_who_gives_roles_opens_a_review(project, oskar, username):
    with pytest.raises(NotPermitted):
        open_access_review(project, owner=oskar, by=factories.person(username))


def test_its_owner_must_be_able_to_carry_it_out(project, admin):
    with pytest.raises(InvalidInput, match="may not give or take roles"):
        open_access_review(project, owner=factories.person("audrey"), by=admin)


def test_it_is_due_in_the_future(project, oskar, admin):
    with pytest.raises(InvalidInput, match="future"):
        open_access_review(project, owner=oskar, due_at=timezone.now(), by=admin)


def test_one_is_open_at_a_time(review, project, oskar, admin):
    with pytest.raises(AlreadyExists, match="sign it first"):
        open_access_review(project, owner=oskar, by=admin)


def test_opening_is_an_event(review):
    event = Event.objects.get(stream=review.audit_stream)
    assert event.type == "releases.access_review_opened"
    assert event.project == "payments"


# ── deciding ─────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize("username", ["tom", "audrey", "priya"])
def test_only_who_gives_roles_decides(review, username):
    with pytest.raises(NotPermitted):
        decide_access(
            review, {key_of(review, "ines"): DecisionInput("keep")}, by=factories.person(username)
        )


@pytest.mark.parametrize("username", ["oskar", "admin"])
def test_nobody_reviews_their_own_access(review, username):
    by = factories.admin() if username == "admin" else factories.person(username)
    with pytest.raises(NotPermitted, match="Nobody reviews their own access"):
        decide_access(review, {key_of(review, username): DecisionInput("keep")}, by=by)


def test_a_revoked_role_ends_at_once(review, project, oskar):
    tom = factories.person("tom")
    assert (
        decide_access(review, {key_of(review, "tom"): DecisionInput("revoke", "left")}, by=oskar)
        == []
    )
    membership = Membership.objects.get(project=project, user=tom)
    assert membership.ended_at is not None
    assert not has_permission(tom, Permission.VIEW_PROJECT, project)
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types[-2:] == ["releases.access_decided", "catalog.membership_ended"]
    assert [each.account for each in get_review_progress(review).revoked] == [tom]


def test_a_revoked_team_right_takes_the_person_out_of_the_team(review, project, oskar, admin):
    team = create_team(slug="night", name="Night", by=admin)
    nils = factories.person("nils")
    add_team_member(team, nils, by=admin)
    grant_membership(project, role=Role.objects.get(slug="operator"), team=team, by=admin)
    key = key_of(review, "nils")
    [refused] = decide_access(review, {key: DecisionInput("revoke")}, by=oskar)
    assert "still holds" in refused
    assert "create people" in refused
    assert team.members.filter(pk=nils.pk).exists()
    assert decide_access(review, {key: DecisionInput("revoke")}, by=admin) == []
    assert not team.members.filter(pk=nils.pk).exists()


def test_a_portal_permission_is_revoked_by_a_superuser_only(review, oskar, admin):
    rashid = factories.person("rashid")
    set_global_permissions(rashid, permissions=["edit_policies", "view_whole_audit"], by=admin)
    key = f"portal-edit_policies.{rashid.pseudonym}"
    [refused] = decide_access(review, {key: DecisionInput("revoke")}, by=oskar)
    assert "Only a superuser" in refused
    assert decide_access(review, {key: DecisionInput("revoke")}, by=admin) == []
    held = set(rashid.user_permissions.values_list("codename", flat=True))
    assert held == {"view_whole_audit"}


def test_a_superusers_standing_is_not_revoked_here(review, oskar):
    key = f"superuser-superuser.{factories.admin().pseudonym}"
    with pytest.raises(InvalidInput, match="superuser of the whole portal"):
        decide_access(review, {key: DecisionInput("revoke")}, by=oskar)


@pytest.mark.parametrize(
    ("key", "wish"),
    [
        ("membership-999999.usr_x", DecisionInput("keep")),
        (None, DecisionInput("perhaps")),
        (None, DecisionInput("keep", "x" * 501)),
        (None, DecisionInput("keep", "a\x00b")),
    ],
    ids=["unknown", "verdict", "long", "nul"],
)
def test_a_decision_without_sense_is_refused(review, oskar, key, wish):
    with pytest.raises(InvalidInput):
        decide_access(review, {key or key_of(review, "tom"): wish}, by=oskar)
    assert not review.decisions.exists()


def test_a_right_that_became_another_one_is_decided_anew(review, project, oskar, admin):
    role = create_role(slug="helper", title="Helper", permissions=["view_project"], by=admin)
    grant_membership(project, role=role, user=factories.person("nils"), by=admin)
    key = key_of(review, "nils")
    decide_access(review, {key: DecisionInput("keep")}, by=oskar)
    update_role(role, permissions=[*role.permissions, "manage_project"], by=admin)
    found = get_review_progress(review)
    assert key in {right.key for right in found.undecided}


# ── signing ──────────────────────────────────────────────────────────────────────────────────────


def test_the_owner_signs_what_was_seen(review, oskar, admin):
    found = completed(review, oskar, admin)
    signed = sign_access_review(
        review, digest=found.digest, comment="All as it should be.", by=oskar
    )
    assert signed.state == "signed"
    assert signed.digest == canonical_digest(signed.document)
    event = Event.objects.filter(stream=review.audit_stream).latest("pk")
    assert event.type == "releases.access_review_signed"
    assert event.facts["data"]["digest"] == signed.digest
    assert event.facts["data"]["revoked"] == 0
    # People stand in the signed document by their pseudonyms only.
    assert "Tom" not in str(signed.document)


def test_nobody_but_the_owner_signs(review, oskar, admin):
    found = completed(review, oskar, admin)
    with pytest.raises(NotPermitted, match="its owner"):
        sign_access_review(review, digest=found.digest, by=admin)


def test_an_owner_who_no_longer_gives_roles_does_not_sign(review, project, oskar, admin):
    found = completed(review, oskar, admin)
    end_membership(Membership.objects.get(project=project, user=oskar), by=admin)
    with pytest.raises(NotPermitted):
        sign_access_review(review, digest=found.digest, by=oskar)


def test_what_is_not_decided_is_not_signed(review, oskar):
    keep_all(review, oskar)
    found = get_review_progress(review)
    with pytest.raises(
        InvalidState, match=r"1 of \d+ rights are not decided, such as Project admin"
    ):
        sign_access_review(review, digest=found.digest, by=oskar)


def test_a_revocation_that_was_refused_keeps_it_from_being_signed(review, oskar, admin):
    rashid = factories.person("rashid")
    set_global_permissions(rashid, permissions=["edit_policies"], by=admin)
    completed(review, oskar, admin)
    decide_access(
        review, {f"portal-edit_policies.{rashid.pseudonym}": DecisionInput("revoke")}, by=oskar
    )
    with pytest.raises(InvalidState, match="still holds"):
        sign_access_review(review, digest=get_review_progress(review).digest, by=oskar)


def test_access_that_changed_after_one_looked_is_not_signed(review, project, oskar, admin):
    found = completed(review, oskar, admin)
    end_membership(Membership.objects.get(project=project, user__username="vera"), by=admin)
    with pytest.raises(AccessChanged, match="Look again"):
        sign_access_review(review, digest=found.digest, by=oskar)


def test_what_is_signed_stays(review, oskar, admin):
    found = completed(review, oskar, admin)
    sign_access_review(review, digest=found.digest, by=oskar)
    with pytest.raises(InvalidState, match="signed already"):
        sign_access_review(review, digest=found.digest, by=oskar)
    with pytest.raises(InvalidState, match="is signed"):
        decide_access(review, {key_of(review, "tom"): DecisionInput("revoke")}, by=oskar)


def test_the_database_refuses_a_signature_without_its_event(review):
    with pytest.raises(IntegrityError, match="left no audit event"), transaction.atomic():
        AccessReview.objects.filter(pk=review.pk).update(
            state="signed", signed_at=timezone.now(), document={}, digest=f"sha256:{'0' * 64}"
        )


# ── due and overdue ──────────────────────────────────────────────────────────────────────────────


def standing(project):
    [found] = get_review_statuses([project])
    return found.standing


def test_a_project_stands_as_its_reviews_do(project, oskar, admin):
    assert standing(project) == ReviewStatus.FIRST
    project.created_at -= timedelta(days=80)
    assert standing(project) == ReviewStatus.DUE
    project.created_at -= timedelta(days=20)
    assert standing(project) == ReviewStatus.OVERDUE
    review = open_access_review(project, owner=oskar, by=admin)
    assert standing(project) == ReviewStatus.OPEN
    AccessReview.objects.update(due_at=timezone.now() - timedelta(days=1))
    assert standing(project) == ReviewStatus.OVERDUE
    review.refresh_from_db()
    found = completed(review, oskar, admin)
    sign_access_review(review, digest=found.digest, by=oskar)
    assert standing(project) == ReviewStatus.CURRENT


def test_what_changed_since_the_last_review_is_told(review, project, oskar, admin):
    found = completed(review, oskar, admin)
    signed = sign_access_review(review, digest=found.digest, by=oskar)
    assert get_access_changes(project, signed) == []
    factories.member("nils", project, "developer")
    [event] = get_access_changes(project, signed)
    assert "gave Nils the role developer" in event.sentence
    assert len(get_access_changes(project, None)) > 5


def test_an_erasure_takes_what_was_typed_by_or_about_a_person(review, oskar, admin):
    decide_access(
        review, {key_of(review, "tom"): DecisionInput("keep", "Tom stands in for Dana.")}, by=oskar
    )
    decide_access(review, {key_of(review, "ines"): DecisionInput("keep", "as always")}, by=admin)
    assert erase(factories.person("tom")).counts["texts in access reviews"] == 1
    notes = dict(review.decisions.values_list("account__username", "note"))
    assert (notes["tom"], notes["ines"]) == ("(erased)", "as always")


def test_an_erasure_takes_the_words_of_a_signed_review_and_the_signature_holds(
    review, oskar, admin
):
    found = completed(review, oskar, admin)
    decide_access(
        review, {key_of(review, "tom"): DecisionInput("keep", "Tom stands in for Dana.")}, by=oskar
    )
    found = get_review_progress(review)
    signed = sign_access_review(review, digest=found.digest, by=oskar)
    assert "Dana" not in json.dumps(signed.document)
    [told] = [
        each for each in get_review_notes(signed) if each["note"] == "Tom stands in for Dana."
    ]
    rights = {each["key"]: each for each in signed.document["rights"]}
    held = compute_commitment("note", told["note"], bytes.fromhex(told["salt"]))
    assert rights[told["right"]]["note"] == held
    assert (
        compute_commitment("note", "Tom stands in for Ines.", bytes.fromhex(told["salt"])) != held
    )
    erase(factories.person("tom"))
    signed = AccessReview.objects.get(pk=review.pk)
    assert canonical_digest(signed.document) == signed.digest == found.digest
    assert told not in get_review_notes(signed)
    [decision] = signed.decisions.filter(key=told["right"])
    assert (decision.note, bytes(decision.note_salt)) == ("(erased)", b"")

"""Starting, deciding and signing access reviews, and revoking access."""

import json
from datetime import timedelta

import pytest
from django.db import IntegrityError, transaction
from django.utils import timezone

from assurance.access.actions.decide import AccessDecisionInput, record_access_decisions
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
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def project(transactional_db, cached_payments):
    return cached_payments


@cached_fixture
def oskar(project):
    return factories.person("oskar")


@cached_fixture
def admin(project):
    return factories.admin()


@cached_fixture
def review(project, oskar, admin):
    return open_access_review(project, owner=oskar, by=admin)


def grant_key(review, username):
    grants = get_review_progress(review).access.rights
    return next(grant.key for grant in grants if grant.account.username == username)


def keep_all(review, by, *, exclude=()):
    grants = get_review_progress(review).access.rights
    decisions = {
        grant.key: AccessDecisionInput("keep")
        for grant in grants
        if grant.account != by and grant.account.username not in exclude
    }
    return record_access_decisions(review, decisions, by=by)


def decide_all(review, oskar, admin):
    keep_all(review, oskar, exclude=("tom",))
    record_access_decisions(
        review, {grant_key(review, "tom"): AccessDecisionInput("keep")}, by=oskar
    )
    record_access_decisions(
        review, {grant_key(review, "oskar"): AccessDecisionInput("keep")}, by=admin
    )
    return get_review_progress(review)


# Starting a review


@pytest.mark.parametrize("username", ["tom", "audrey", "priya", "olga"])
def test_starting_review_requires_manage_members(project, oskar, username):
    with pytest.raises(NotPermitted):
        open_access_review(project, owner=oskar, by=factories.person(username))


def test_owner_must_be_able_to_manage_members(project, admin):
    with pytest.raises(InvalidInput, match="audrey cannot manage members"):
        open_access_review(project, owner=factories.person("audrey"), by=admin)


def test_due_date_must_be_in_future(project, oskar, admin):
    with pytest.raises(InvalidInput, match="future"):
        open_access_review(project, owner=oskar, due_at=timezone.now(), by=admin)


def test_project_can_have_only_one_open_review(review, project, oskar, admin):
    with pytest.raises(AlreadyExists, match="already has an open review"):
        open_access_review(project, owner=oskar, by=admin)


def test_starting_review_records_audit_event(review):
    event = Event.objects.get(stream=review.audit_stream)
    assert event.type == "releases.access_review_opened"
    assert event.project == "payments"


# Decisions


@pytest.mark.parametrize("username", ["tom", "audrey", "priya"])
def test_deciding_requires_manage_members(review, username):
    with pytest.raises(NotPermitted):
        record_access_decisions(
            review,
            {grant_key(review, "ines"): AccessDecisionInput("keep")},
            by=factories.person(username),
        )


@pytest.mark.parametrize("username", ["oskar", "admin"])
def test_user_cannot_review_own_access(review, username):
    by = factories.admin() if username == "admin" else factories.person(username)
    with pytest.raises(NotPermitted, match="cannot review your own access"):
        record_access_decisions(
            review, {grant_key(review, username): AccessDecisionInput("keep")}, by=by
        )


def test_revoking_role_ends_membership_immediately(review, project, oskar):
    tom = factories.person("tom")
    assert (
        record_access_decisions(
            review, {grant_key(review, "tom"): AccessDecisionInput("revoke", "left")}, by=oskar
        )
        == []
    )
    membership = Membership.objects.get(project=project, user=tom)
    assert membership.ended_at is not None
    assert not has_permission(tom, Permission.VIEW_PROJECT, project)
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types[-2:] == ["releases.access_decided", "catalog.membership_ended"]
    assert [item.account for item in get_review_progress(review).revoked] == [tom]


def test_revoking_team_grant_removes_user_from_team(review, project, oskar, admin):
    team = create_team(slug="night", name="Night", by=admin)
    nils = factories.person("nils")
    add_team_member(team, nils, by=admin)
    grant_membership(project, role=Role.objects.get(slug="operator"), team=team, by=admin)
    key = grant_key(review, "nils")
    [error] = record_access_decisions(review, {key: AccessDecisionInput("revoke")}, by=oskar)
    assert "Could not revoke" in error
    assert "manage users" in error
    assert team.members.filter(pk=nils.pk).exists()
    assert record_access_decisions(review, {key: AccessDecisionInput("revoke")}, by=admin) == []
    assert not team.members.filter(pk=nils.pk).exists()


def test_only_superuser_can_revoke_global_permission(review, oskar, admin):
    rashid = factories.person("rashid")
    set_global_permissions(rashid, permissions=["edit_policies", "view_whole_audit"], by=admin)
    key = f"portal-edit_policies.{rashid.pseudonym}"
    [error] = record_access_decisions(review, {key: AccessDecisionInput("revoke")}, by=oskar)
    assert "Only a superuser" in error
    assert record_access_decisions(review, {key: AccessDecisionInput("revoke")}, by=admin) == []
    stored = set(rashid.user_permissions.values_list("codename", flat=True))
    assert stored == {"view_whole_audit"}


def test_superuser_status_cannot_be_revoked_in_review(review, oskar):
    key = f"superuser-superuser.{factories.admin().pseudonym}"
    with pytest.raises(InvalidInput, match="a project review cannot revoke that"):
        record_access_decisions(review, {key: AccessDecisionInput("revoke")}, by=oskar)


@pytest.mark.parametrize(
    ("key", "decision"),
    [
        ("membership-999999.usr_x", AccessDecisionInput("keep")),
        (None, AccessDecisionInput("perhaps")),
        (None, AccessDecisionInput("keep", "x" * 501)),
        (None, AccessDecisionInput("keep", "a\x00b")),
    ],
    ids=["unknown", "verdict", "long", "nul"],
)
def test_invalid_decision_is_rejected(review, oskar, key, decision):
    with pytest.raises(InvalidInput):
        record_access_decisions(review, {key or grant_key(review, "tom"): decision}, by=oskar)
    assert not review.decisions.exists()


def test_changed_grant_needs_new_decision(review, project, oskar, admin):
    role = create_role(slug="helper", title="Helper", permissions=["view_project"], by=admin)
    grant_membership(project, role=role, user=factories.person("nils"), by=admin)
    key = grant_key(review, "nils")
    record_access_decisions(review, {key: AccessDecisionInput("keep")}, by=oskar)
    update_role(role, permissions=[*role.permissions, "manage_project"], by=admin)
    progress = get_review_progress(review)
    assert key in {grant.key for grant in progress.undecided}


# Signing


def test_owner_signs_reviewed_digest(review, oskar, admin):
    progress = decide_all(review, oskar, admin)
    signed = sign_access_review(
        review, digest=progress.digest, comment="All as it should be.", by=oskar
    )
    assert signed.state == "signed"
    assert signed.digest == canonical_digest(signed.document)
    event = Event.objects.filter(stream=review.audit_stream).latest("pk")
    assert event.type == "releases.access_review_signed"
    assert event.facts["data"]["digest"] == signed.digest
    assert event.facts["data"]["revoked"] == 0
    # The signed document identifies users only by pseudonym.
    assert "Tom" not in str(signed.document)


def test_only_owner_can_sign(review, oskar, admin):
    progress = decide_all(review, oskar, admin)
    with pytest.raises(NotPermitted, match="Only the owner"):
        sign_access_review(review, digest=progress.digest, by=admin)


def test_owner_who_lost_permission_cannot_sign(review, project, oskar, admin):
    progress = decide_all(review, oskar, admin)
    end_membership(Membership.objects.get(project=project, user=oskar), by=admin)
    with pytest.raises(NotPermitted):
        sign_access_review(review, digest=progress.digest, by=oskar)


def test_review_with_undecided_grants_cannot_be_signed(review, oskar):
    keep_all(review, oskar)
    progress = get_review_progress(review)
    with pytest.raises(
        InvalidState, match=r"1 of \d+ access grants have no decision, including Project admin"
    ):
        sign_access_review(review, digest=progress.digest, by=oskar)


def test_failed_revocation_blocks_signing(review, oskar, admin):
    rashid = factories.person("rashid")
    set_global_permissions(rashid, permissions=["edit_policies"], by=admin)
    decide_all(review, oskar, admin)
    record_access_decisions(
        review,
        {f"portal-edit_policies.{rashid.pseudonym}": AccessDecisionInput("revoke")},
        by=oskar,
    )
    with pytest.raises(InvalidState, match="marked for revocation but is still active"):
        sign_access_review(review, digest=get_review_progress(review).digest, by=oskar)


def test_signing_fails_when_access_changed_after_loading(review, project, oskar, admin):
    progress = decide_all(review, oskar, admin)
    end_membership(Membership.objects.get(project=project, user__username="vera"), by=admin)
    with pytest.raises(AccessChanged, match="Access has changed"):
        sign_access_review(review, digest=progress.digest, by=oskar)


def test_signed_review_is_immutable(review, oskar, admin):
    progress = decide_all(review, oskar, admin)
    sign_access_review(review, digest=progress.digest, by=oskar)
    with pytest.raises(InvalidState, match="already signed"):
        sign_access_review(review, digest=progress.digest, by=oskar)
    with pytest.raises(InvalidState, match="already signed"):
        record_access_decisions(
            review, {grant_key(review, "tom"): AccessDecisionInput("revoke")}, by=oskar
        )


def test_database_rejects_signed_state_without_audit_event(review):
    with pytest.raises(IntegrityError, match="left no audit event"), transaction.atomic():
        AccessReview.objects.filter(pk=review.pk).update(
            state="signed", signed_at=timezone.now(), document={}, digest=f"sha256:{'0' * 64}"
        )


# Due dates


def review_status(project):
    [status] = get_review_statuses([project])
    return status.standing


def test_project_review_status_follows_due_dates(project, oskar, admin):
    assert review_status(project) == ReviewStatus.FIRST
    project.created_at -= timedelta(days=80)
    assert review_status(project) == ReviewStatus.DUE
    project.created_at -= timedelta(days=20)
    assert review_status(project) == ReviewStatus.OVERDUE
    review = open_access_review(project, owner=oskar, by=admin)
    assert review_status(project) == ReviewStatus.OPEN
    AccessReview.objects.update(due_at=timezone.now() - timedelta(days=1))
    assert review_status(project) == ReviewStatus.OVERDUE
    review.refresh_from_db()
    progress = decide_all(review, oskar, admin)
    sign_access_review(review, digest=progress.digest, by=oskar)
    assert review_status(project) == ReviewStatus.CURRENT


def test_access_changes_since_last_review_are_listed(review, project, oskar, admin):
    progress = decide_all(review, oskar, admin)
    signed = sign_access_review(review, digest=progress.digest, by=oskar)
    assert get_access_changes(project, signed) == []
    factories.member("nils", project, "developer")
    [event] = get_access_changes(project, signed)
    assert "assigned Nils the role developer" in event.sentence
    assert len(get_access_changes(project, None)) > 5


def test_erasure_removes_notes_by_or_about_user(review, oskar, admin):
    record_access_decisions(
        review,
        {grant_key(review, "tom"): AccessDecisionInput("keep", "Tom stands in for Dana.")},
        by=oskar,
    )
    record_access_decisions(
        review, {grant_key(review, "ines"): AccessDecisionInput("keep", "as always")}, by=admin
    )
    assert erase(factories.person("tom")).counts["texts in access reviews"] == 1
    notes = dict(review.decisions.values_list("account__username", "note"))
    assert (notes["tom"], notes["ines"]) == ("(erased)", "as always")


def test_erasure_removes_notes_and_keeps_signed_digest_valid(review, oskar, admin):
    progress = decide_all(review, oskar, admin)
    record_access_decisions(
        review,
        {grant_key(review, "tom"): AccessDecisionInput("keep", "Tom stands in for Dana.")},
        by=oskar,
    )
    progress = get_review_progress(review)
    signed = sign_access_review(review, digest=progress.digest, by=oskar)
    assert "Dana" not in json.dumps(signed.document)
    [note_record] = [
        item for item in get_review_notes(signed) if item["note"] == "Tom stands in for Dana."
    ]
    grants = {item["key"]: item for item in signed.document["rights"]}
    stored = compute_commitment("note", note_record["note"], bytes.fromhex(note_record["salt"]))
    assert grants[note_record["right"]]["note"] == stored
    assert (
        compute_commitment("note", "Tom stands in for Ines.", bytes.fromhex(note_record["salt"]))
        != stored
    )
    erase(factories.person("tom"))
    signed = AccessReview.objects.get(pk=review.pk)
    assert canonical_digest(signed.document) == signed.digest == progress.digest
    assert note_record not in get_review_notes(signed)
    [decision] = signed.decisions.filter(key=note_record["right"])
    assert (decision.note, bytes(decision.note_salt)) == ("(erased)", b"")

"""Service accounts and API tokens: issuing, hashed storage, scopes and revocation."""

import hashlib
from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.privacy.disclosures import get_disclosed_values
from catalog.actions.create_service_account import create_service_account
from catalog.actions.deactivate_service_account import deactivate_service_account
from catalog.actions.issue_token import issue_token
from catalog.actions.revoke_token import revoke_token
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.models import ApiToken, get_system_user
from catalog.permissions import Permission, has_permission


@pytest.fixture
def ci_account(make, project):
    return make.service_account(project)


@pytest.fixture
def tom(make):
    return make.person("tom")


def issue(account, *, by, days=30.0, scopes=("read",), name="pipeline", **options):
    ends = timezone.now() + timedelta(days=days)
    return issue_token(account, name=name, scopes=scopes, expires_at=ends, by=by, **options)


def test_new_service_account_has_no_password_or_permissions(project, oskar, events):
    account = create_service_account(
        project, username="ledger-bot", description="Nightly", by=oskar
    )
    assert (account.user.kind, account.project, account.user.is_person) == (
        "service",
        project,
        False,
    )
    assert not account.user.has_usable_password()
    assert not has_permission(account.user, Permission.VIEW_PROJECT, project)
    assert events() == ["Oskar Lind created the service account ledger-bot in payments."]


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("username", ""),
        ("username", "Ledger Bot"),
        ("username", "b" * 64),
        ("username", 3),
        ("username", "a\x00b"),
        ("description", "d" * 301),
        ("description", 3),
    ],
    ids=lambda value: repr(value)[:20],
)
def test_invalid_service_account_field_is_reported(project, oskar, field, value):
    with pytest.raises(InvalidInput) as error:
        create_service_account(project, **{"username": "bot", field: value}, by=oskar)
    assert list(error.value.fields) == [field]


def test_service_account_username_is_unique(project, oskar, tom):
    for taken in ("tom", "gatehouse"):
        with pytest.raises(AlreadyExists):
            create_service_account(project, username=taken, by=oskar)


def test_managing_service_accounts_requires_permission(make, project, ci_account):
    priya = make.member("priya", project)
    for action in (
        lambda: create_service_account(project, username="bot", by=priya),
        lambda: deactivate_service_account(ci_account, by=priya),
        lambda: issue(ci_account.user, by=priya),
    ):
        with pytest.raises(NotPermitted, match="manage service accounts"):
            action()


def test_admin_of_another_project_cannot_issue_token(make, ci_account):
    ledger = make.project("ledger")
    oskar = make.member("oskar", ledger)
    with pytest.raises(NotPermitted):
        issue(ci_account.user, by=oskar)


def test_token_is_returned_once_and_stored_as_digest(ci_account, oskar, events):
    token, plain = issue(ci_account.user, by=oskar, scopes=["releases", "read", "read"])
    assert plain.startswith("gh_")
    assert len(plain) == 46
    assert token.digest == hashlib.sha256(plain.encode()).hexdigest()
    assert plain.startswith(token.prefix)
    assert len(token.prefix) < 16
    assert token.scopes == ["read", "releases"]
    assert list(ApiToken.objects.usable()) == [token]
    ends = f"{token.expires_at:%Y-%m-%d}"
    assert events() == [
        f"Oskar Lind issued the token {token.prefix}… for payments-ci, valid until {ends}."
    ]


def test_token_is_not_in_audit_log(ci_account, oskar):
    token, plain = issue(ci_account.user, by=oskar)
    event = Event.objects.latest("pk")
    written = bytes(event.entry).decode() + str(get_disclosed_values([event.pk])[event.pk])
    assert plain not in written
    assert token.digest not in written
    assert event.stream == ci_account.user.audit_stream
    assert event.project == "payments"


def test_only_superuser_can_issue_token_for_another_user(make, admin, tom):
    issue(tom, by=tom, scopes=["read", "approve"])
    with pytest.raises(NotPermitted, match="superuser"):
        issue(make.person("sofia"), by=tom)
    issue(tom, by=admin)


def test_superuser_cannot_issue_approve_token_for_another_user(admin, tom):
    with pytest.raises(NotPermitted, match="issued only by its owner"):
        issue(tom, by=admin, scopes=["approve"])
    issue(tom, by=get_system_user(), scopes=["approve"])  # as the management command does


def test_service_account_token_cannot_have_approve_scope(ci_account, oskar):
    with pytest.raises(InvalidInput, match="Service accounts cannot have the 'approve' scope"):
        issue(ci_account.user, by=oskar, scopes=["read", "approve"])


def test_token_cannot_issue_token_with_more_scopes(tom):
    with pytest.raises(NotPermitted, match="current token lacks: changes, approve"):
        issue(tom, by=tom, scopes=["read", "changes", "approve"], within=["read", "admin"])
    issue(tom, by=tom, scopes=["read"], within=["read", "admin"])


def test_system_account_cannot_have_tokens(admin):
    with pytest.raises(NotPermitted, match="cannot have tokens"):
        issue(get_system_user(), by=admin)


@pytest.mark.parametrize(
    "scopes", [[], ["everything"], ["read", "root"], "read,write", [7]], ids=str
)
def test_unknown_scope_is_rejected(tom, scopes):
    with pytest.raises(InvalidInput) as error:
        issue(tom, by=tom, scopes=scopes)
    assert list(error.value.fields) == ["scopes"]


@pytest.mark.parametrize("days", [-1, 0, 366.1, 10_000])
def test_token_must_expire_within_366_days(tom, days):
    with pytest.raises(InvalidInput) as error:
        issue(tom, by=tom, days=days)
    assert list(error.value.fields) == ["expires_at"]


@pytest.mark.parametrize("name", ["", "n" * 101, "a\x00", 5])
def test_invalid_token_name_is_rejected(tom, name):
    with pytest.raises(InvalidInput) as error:
        issue(tom, by=tom, name=name)
    assert list(error.value.fields) == ["name"]


def test_deactivated_account_cannot_get_token(ci_account, oskar):
    deactivate_service_account(ci_account, by=oskar)
    with pytest.raises(InvalidInput, match="deactivated"):
        issue(ci_account.user, by=oskar)


def test_deactivating_service_account_revokes_tokens_and_grants(ci_account, project, oskar, events):
    issue(ci_account.user, by=oskar)
    deactivated = deactivate_service_account(ci_account, by=oskar)
    assert not deactivated.user.is_active
    assert not ApiToken.objects.usable().exists()
    assert not has_permission(deactivated.user, Permission.VIEW_PROJECT, project)
    deactivate_service_account(ci_account, by=oskar)
    assert events()[1:] == ["Oskar Lind deactivated the service account payments-ci."]


def test_revoked_token_is_unusable(ci_account, oskar, events):
    token, _ = issue(ci_account.user, by=oskar)
    assert revoke_token(token, by=oskar).revoked_at is not None
    assert not ApiToken.objects.usable().exists()
    revoke_token(token, by=oskar)
    assert events()[1:] == [f"Oskar Lind revoked the token {token.prefix}… of payments-ci."]


def test_only_owner_or_admin_can_revoke_token(make, project, ci_account, oskar, admin, tom):
    sofia = make.member("sofia", project)
    user_token, _ = issue(tom, by=tom)
    ci_token, _ = issue(ci_account.user, by=oskar)
    with pytest.raises(NotPermitted):
        revoke_token(user_token, by=sofia)
    with pytest.raises(NotPermitted):
        revoke_token(ci_token, by=sofia)
    revoke_token(user_token, by=tom)
    revoke_token(ci_token, by=ci_account.user)  # a leaked token can be used to revoke itself
    revoke_token(issue(tom, by=tom)[0], by=admin)
    assert not ApiToken.objects.usable().exists()

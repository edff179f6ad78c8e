"""`manage.py issue_token` and `create_admin`."""

import io
from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.utils import timezone

from audit.models import Event
from catalog.accounts.tokens import TOKEN_PATTERN, hash_token
from catalog.models import ApiToken, TokenScope, User

pytestmark = pytest.mark.core


def issue_token(*arguments):
    stdout, stderr = StringIO(), StringIO()
    call_command("issue_token", *arguments, stdout=stdout, stderr=stderr)
    assert stderr.getvalue() == ""
    return stdout.getvalue()


def test_issue_token_prints_only_the_token(make, events):
    tom = make.person("tom")
    output = issue_token("tom")
    assert output.endswith("\n")
    assert TOKEN_PATTERN.fullmatch(output.strip())
    token = ApiToken.objects.get()
    assert (token.user, token.digest) == (tom, hash_token(output.strip()))
    assert token.scopes == TokenScope.values
    assert abs(token.expires_at - timezone.now() - timedelta(days=90)) < timedelta(minutes=1)
    assert events()[-1].startswith("Gatehouse issued the token")
    assert Event.objects.latest("pk").facts["source"]["channel"] == "command"


def test_service_account_token_omits_approve_and_admin_scopes(make, project):
    make.service_account(project)
    issue_token("payments-ci")
    assert ApiToken.objects.get().scopes == ["read", "artifacts", "releases", "changes"]


def test_issue_token_accepts_scopes_days_and_name(make, admin):
    issue_token("admin", "--scope", "read", "--scope", "admin", "--days", "1", "--name", "a try")
    token = ApiToken.objects.get()
    assert (token.scopes, token.name) == (["read", "admin"], "a try")
    assert token.expires_at < timezone.now() + timedelta(days=1, minutes=1)


@pytest.mark.parametrize("days", ["0", "-3", "367", "nan", "inf", "1e300"])
def test_issue_token_rejects_days_out_of_range(make, admin, days):
    with pytest.raises(CommandError):
        issue_token("admin", f"--days={days}")
    assert not ApiToken.objects.exists()


def test_issue_token_rejects_unknown_account(db):
    with pytest.raises(CommandError, match="Account 'nobody' does not exist"):
        issue_token("nobody")


def test_issue_token_rejects_system_account(db):
    with pytest.raises(CommandError, match="cannot have tokens"):
        issue_token("gatehouse")


def test_create_admin_creates_superuser_and_records_event(db, monkeypatch, events):
    monkeypatch.setattr("sys.stdin", io.StringIO("three-quiet-harbours\n"))
    output = StringIO()
    call_command("create_admin", "root", "--email", "root@example.com", stdout=output)
    assert output.getvalue() == "Created the superuser root.\n"
    user = User.objects.get(username="root")
    assert user.is_superuser
    assert user.check_password("three-quiet-harbours")
    assert events() == ["Gatehouse created the account of root."]


def test_create_admin_rejects_weak_password(db, monkeypatch):
    monkeypatch.setattr("sys.stdin", io.StringIO("root\n"))
    with pytest.raises(CommandError, match="too short"):
        call_command("create_admin", "root")
    assert not User.objects.filter(username="root").exists()

"""Recovery after the database is restored from a backup that lacks later changes."""

from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.db import connection
from django.utils import timezone
from psycopg import sql

from audit.models import Event
from audit.status.restore_detection import RestoredFromBackup, check_not_restored
from catalog.errors import InvalidState, NotPermitted
from deployments.actions.claim import claim_deployment
from deployments.actions.confirm_live_state import confirm_live_state
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import DeploymentScenario, expire_lease, run
from tests.support.audit_log import SignerFixture, sequence
from tests.support.database import name, server

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]
BACKUP = "test_backup"


def copy_database(source, to):
    """Replace one database with a copy of another, terminating connections to both."""
    connection.close()
    terminate = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ANY(%s)"
    with server().superuser() as superuser:
        superuser.execute(terminate, [[source, to]])
        for statement in (
            "DROP DATABASE IF EXISTS {to} WITH (FORCE)",
            "CREATE DATABASE {to} TEMPLATE {source} OWNER gatehouse_owner",
        ):
            names = {"source": sql.Identifier(source), "to": sql.Identifier(to)}
            superuser.execute(sql.SQL(statement).format(**names))


@pytest.fixture
def installation(transactional_db, tmp_path, settings, monkeypatch):
    """An installation with a signed audit log and two manual environments."""
    signing = SignerFixture(tmp_path)
    settings.LOG_ROOT = signing.root
    for variable, value in signing.environment.items():
        monkeypatch.setenv(variable, value)
    return Installation(signing)


class Installation:
    def __init__(self, signing):
        self.signing, self.scenario = signing, DeploymentScenario.make()
        for environment in (self.scenario.staging, self.scenario.production):
            self.scenario.set_executor("manual", environment)

    def deployed(self, **options):
        """Deploy a change request and return it."""
        change_request = self.scenario.request(**options)
        deployment = run(change_request)
        submit_manual_result(deployment.pk, result="succeeded", by=factories.admin())
        change_request.refresh_from_db()
        return change_request

    def schedule(self, **options):
        """Schedule a change request to start in an hour."""
        soon = timezone.now() + timedelta(hours=1)
        change_request = self.scenario.submit(not_before=soon, **options)
        assert change_request.state == "scheduled"
        return change_request

    def backup(self):
        self.seal()
        copy_database(name(), BACKUP)

    def seal(self):
        sequence()
        self.signing.sign()

    def restore(self):
        """Sign the log, then restore the backup so that the database lags behind the log."""
        self.seal()
        copy_database(BACKUP, name())
        with server().superuser() as superuser:
            superuser.execute(f"DROP DATABASE {BACKUP}")
        check_not_restored.cached_until = float("-inf")

    def recover(self, way="--reimport"):
        out, original_user = StringIO(), connection.settings_dict["USER"]
        connection.close()
        connection.settings_dict["USER"] = "gatehouse_owner"
        try:
            call_command("recover_log", way, stdout=out)
        finally:
            connection.close()
            connection.settings_dict["USER"] = original_user
        return out.getvalue()


def reevaluated(change_request):
    """Reevaluate the request as the next sweep would, and return it."""
    check_not_restored.cached_until = float("-inf")
    return reevaluate(change_request.number, by=factories.admin())


def test_writes_are_blocked_until_log_is_recovered(installation):
    installation.backup()
    installation.deployed()
    installation.restore()
    events = Event.objects.count()
    with pytest.raises(
        RestoredFromBackup, match=r"lacks the latest \d+ audit log entries\. .* recover_log"
    ):
        installation.scenario.submit()
    assert Event.objects.count() == events


@pytest.mark.parametrize("way", ["--reimport", "--open-new"])
def test_recovery_advances_ids_past_those_in_log(installation, way):
    installation.backup()
    lost = [installation.deployed() for _ in range(3)][-1]
    lost_deployment = Deployment.objects.latest("pk")
    installation.restore()
    installation.recover(way)
    new = installation.scenario.submit()
    assert (new.number, new.release_id) == (lost.number + 1, lost.release_id + 1)
    assert Event.objects.filter(stream=new.audit_stream).earliest("pk").type == "releases.submitted"
    confirm_live_state(by=factories.admin())
    assert run(installation.scenario.request()).pk > lost_deployment.pk


def test_scheduled_request_does_not_replace_newer_lost_deployment(installation, monkeypatch):
    older, elsewhere = (
        installation.schedule(),
        installation.schedule(environment=installation.scenario.production),
    )
    installation.backup()
    installation.deployed()
    installation.restore()
    installation.recover()
    start_time = older.not_before + timedelta(minutes=1)
    monkeypatch.setattr(timezone, "now", lambda: start_time)
    assert [reevaluated(request).state for request in (older, elsewhere)] == ["scheduled"] * 2
    assert "until an administrator resumes" in reevaluated(older).held_by[0]
    confirm_live_state(by=factories.admin())
    assert [reevaluated(request).state for request in (older, elsewhere)] == ["withdrawn", "queued"]


def test_deployment_in_progress_at_backup_is_not_resumed(installation):
    started = installation.scenario.request()
    work = claim_deployment(started.number, worker="celery@one")
    installation.backup()
    installation.deployed(environment=installation.scenario.production)
    installation.restore()
    installation.recover()
    expire_lease(work.deployment)
    assert run(started).lease_holder == work.deployment.lease_holder
    confirm_live_state(by=factories.admin())
    started.refresh_from_db()
    assert (started.state, run(started).state) == ("errored", "errored")


def test_only_administrators_can_confirm_live_state_once(installation):
    with pytest.raises(InvalidState, match="Deployments are not paused for a restore"):
        confirm_live_state(by=factories.admin())
    installation.backup()
    installation.deployed()
    installation.restore()
    installation.recover()
    with pytest.raises(NotPermitted, match="Only administrators can resume"):
        confirm_live_state(by=factories.person("oskar"))
    out = StringIO()
    call_command("confirm_what_runs", stdout=out)
    assert "payments/staging runs 2026." in out.getvalue()
    call_command("confirm_what_runs", "--yes", "--by", "admin", stdout=out)
    assert "Deployments have resumed" in out.getvalue()
    assert Event.objects.filter(type="deployments.what_runs_confirmed").count() == 1
    with pytest.raises(CommandError, match="Deployments are not paused for a restore"):
        call_command("confirm_what_runs", "--yes")
    assert ChangeRequest.objects.count() == 0

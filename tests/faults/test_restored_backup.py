"""A database that came back from a backup: the rest of the world has gone on."""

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
from tests.deployments.scenario import Ground, abandon, run
from tests.support.audit_log import Signing, sequence
from tests.support.database import name, server

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]
BACKUP = "test_backup"


def copied(source, to):
    """Make one database a copy of another, whoever is connected."""
    connection.close()
    ends = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ANY(%s)"
    with server().superuser() as superuser:
        superuser.execute(ends, [[source, to]])
        for statement in (
            "DROP DATABASE IF EXISTS {to} WITH (FORCE)",
            "CREATE DATABASE {to} TEMPLATE {source} OWNER gatehouse_owner",
        ):
            names = {"source": sql.Identifier(source), "to": sql.Identifier(to)}
            superuser.execute(sql.SQL(statement).format(**names))


@pytest.fixture
def portal(transactional_db, tmp_path, settings, monkeypatch):
    """A portal whose log is signed, with staging and production by hand."""
    signing = Signing(tmp_path)
    settings.LOG_ROOT = signing.root
    for variable, value in signing.environment.items():
        monkeypatch.setenv(variable, value)
    return Portal(signing)


class Portal:
    def __init__(self, signing):
        self.signing, self.ground = signing, Ground.make()
        for environment in (self.ground.staging, self.ground.production):
            self.ground.reached_by("manual", environment)

    def deployed(self, **more):
        """A change that was carried out."""
        change_request = self.ground.request(**more)
        deployment = run(change_request)
        submit_manual_result(deployment.pk, result="succeeded", by=factories.admin())
        change_request.refresh_from_db()
        return change_request

    def for_later(self, **more):
        """A change that may begin in an hour."""
        soon = timezone.now() + timedelta(hours=1)
        change_request = self.ground.asked(not_before=soon, **more)
        assert change_request.state == "scheduled"
        return change_request

    def backup(self):
        self.seal()
        copied(name(), BACKUP)

    def seal(self):
        sequence()
        self.signing.sign()

    def restore(self):
        """Put the backup in the place of what was signed since."""
        self.seal()
        copied(BACKUP, name())
        with server().superuser() as superuser:
            superuser.execute(f"DROP DATABASE {BACKUP}")
        check_not_restored.cached_until = float("-inf")

    def recover(self, way="--reimport"):
        out, usual = StringIO(), connection.settings_dict["USER"]
        connection.close()
        connection.settings_dict["USER"] = "gatehouse_owner"
        try:
            call_command("recover_log", way, stdout=out)
        finally:
            connection.close()
            connection.settings_dict["USER"] = usual
        return out.getvalue()


def looked_again(change_request):
    """As the next sweep does; returns how it stands then."""
    check_not_restored.cached_until = float("-inf")
    return reevaluate(change_request.number, by=factories.admin())


def test_nothing_is_recorded_before_the_log_is_recovered(portal):
    portal.backup()
    portal.deployed()
    portal.restore()
    events = Event.objects.count()
    with pytest.raises(RestoredFromBackup, match=r"lacks the newest \d+ entries .* recover_log"):
        portal.ground.asked()
    assert Event.objects.count() == events


@pytest.mark.parametrize("way", ["--reimport", "--open-new"])
def test_every_number_moves_past_those_that_the_log_tells_of(portal, way):
    portal.backup()
    lost = [portal.deployed() for _ in range(3)][-1]
    lost_deployment = Deployment.objects.latest("pk")
    portal.restore()
    portal.recover(way)
    new = portal.ground.asked()
    assert (new.number, new.release_id) == (lost.number + 1, lost.release_id + 1)
    assert Event.objects.filter(stream=new.audit_stream).earliest("pk").type == "releases.submitted"
    confirm_live_state(by=factories.admin())
    assert run(portal.ground.request()).pk > lost_deployment.pk


def test_what_was_scheduled_never_replaces_newer_work(portal, monkeypatch):
    older, elsewhere = portal.for_later(), portal.for_later(environment=portal.ground.production)
    portal.backup()
    portal.deployed()
    portal.restore()
    portal.recover()
    its_hour = older.not_before + timedelta(minutes=1)
    monkeypatch.setattr(timezone, "now", lambda: its_hour)
    assert [looked_again(each).state for each in (older, elsewhere)] == ["scheduled"] * 2
    assert "until somebody has confirmed" in looked_again(older).held_by[0]
    confirm_live_state(by=factories.admin())
    assert [looked_again(each).state for each in (older, elsewhere)] == ["withdrawn", "queued"]


def test_what_a_backup_was_in_the_middle_of_is_not_taken_up(portal):
    begun = portal.ground.request()
    work = claim_deployment(begun.number, worker="celery@one")
    portal.backup()
    portal.deployed(environment=portal.ground.production)
    portal.restore()
    portal.recover()
    abandon(work.deployment)
    assert run(begun).lease_holder == work.deployment.lease_holder
    confirm_live_state(by=factories.admin())
    begun.refresh_from_db()
    assert (begun.state, run(begun).state) == ("errored", "errored")


def test_only_administrators_confirm_what_runs_and_once(portal):
    with pytest.raises(InvalidState, match="No restore waits"):
        confirm_live_state(by=factories.admin())
    portal.backup()
    portal.deployed()
    portal.restore()
    portal.recover()
    with pytest.raises(NotPermitted, match="administrators of the portal"):
        confirm_live_state(by=factories.person("oskar"))
    out = StringIO()
    call_command("confirm_what_runs", stdout=out)
    assert "payments/staging runs 2026." in out.getvalue()
    call_command("confirm_what_runs", "--yes", "--by", "admin", stdout=out)
    assert "Changes are carried out again" in out.getvalue()
    assert Event.objects.filter(type="deployments.what_runs_confirmed").count() == 1
    with pytest.raises(CommandError, match="No restore waits"):
        call_command("confirm_what_runs", "--yes")
    assert ChangeRequest.objects.count() == 0

"""A write to any input marks the stored rows, also if it is plain SQL from the previous release."""

# ruff: noqa: S608 -- the statements interpolate only constants

import pytest
from django.db import connection, transaction

from assurance.controls.scope import ControlScope
from assurance.controls.stored_outcomes import DERIVATION_SQL
from assurance.derived_tables import CHANGE_FACTS
from assurance.dora_metrics.facts import DERIVATIONS
from audit.recording.record import record
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from tests import factories
from tests.assurance.change_facts.comparison import store
from tests.assurance.controls.test_checks import execute_sql
from tests.portal.pages.sample_project import World
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db

TOM = "(SELECT id FROM catalog_user WHERE username = 'tom')"
STAGING = "(SELECT id FROM catalog_environment WHERE name = 'staging')"
NO_EVIDENCE = "UPDATE releases_evidence SET added_at = now() + interval '1 day'"
UNKNOWN_AUTHOR = """UPDATE releases_changerequest SET unknown_authors = '[{"email": "t@example.org"}]';
    DELETE FROM releases_changerecord"""
LINK = (
    f"INSERT INTO catalog_identity (user_id, kind, value) VALUES ({TOM}, 'email', 'T@example.org')"
)
EMERGENCY = "UPDATE releases_changerequest SET kind = 'emergency'"
OPEN_REVIEW = f"""INSERT INTO releases_review (change_request_id, owner_id, opened_at, due_at, outcome, notes)
    SELECT number, {TOM}, now(), now(), '', '' FROM releases_changerequest"""
OTHER_LABEL = """INSERT INTO catalog_artifactversion
    SELECT label.* FROM catalog_artifactversion v,
        jsonb_populate_record(v, '{"id": 99, "version": "rc"}') label;
    UPDATE releases_evidence SET artifact_version_id = 99"""

WRITES = {
    "reason": ["UPDATE releases_changerequest SET reason = ''"],
    "rollback": ["UPDATE releases_changerequest SET state = 'rolled_back'"],
    "notice": [
        """UPDATE releases_changerequest SET notices = '["An artifact was rolled back."]'"""
    ],
    "approval": ["UPDATE releases_approval SET voided_at = now()"],
    "statement": ["UPDATE releases_statement SET digest = 'sha256:' || id"],
    "gate result": ["DELETE FROM releases_gateresult"],
    "review opened": [EMERGENCY, OPEN_REVIEW],
    "review completed": [
        EMERGENCY,
        OPEN_REVIEW,
        f"UPDATE releases_review SET reviewed_at = now(), reviewed_by_id = {TOM}, outcome = 'accepted'",
    ],
    "override": [
        f"""INSERT INTO releases_override (change_request_id, reason, given_by_id, given_at, holds)
        SELECT number, 'Urgent.', {TOM}, now(), '{{}}' FROM releases_changerequest"""
    ],
    "verification step": [
        "UPDATE deployments_deploymentstep SET verb = 'verify', state = 'failed' WHERE position = 1"
    ],
    "earlier deployment": [
        f"UPDATE deployments_deployment SET state = 'failed' WHERE environment_id = {STAGING}"
    ],
    "release item": ["DELETE FROM releases_releaseitem"],
    "evidence": [NO_EVIDENCE],
    "evidence of another label": [OTHER_LABEL, NO_EVIDENCE],
    "evidence of the release": [
        """UPDATE releases_evidence
        SET artifact_version_id = NULL, release_id = (SELECT id FROM releases_release)""",
        NO_EVIDENCE,
    ],
    "digest of another label": [
        OTHER_LABEL,
        "UPDATE catalog_artifactversion SET digest = 'sha256:' || repeat('0', 64) WHERE id = 99",
    ],
    "build time": ["UPDATE catalog_artifactversion SET registered_at = now() - interval '1 day'"],
    "earlier import": [
        NO_EVIDENCE,
        f"""UPDATE releases_changerequest SET environment_id = {STAGING} + 1,
            deployed_at = now() - interval '1 day'
        WHERE environment_id = {STAGING}""",
        """UPDATE releases_changerequest SET imported = (
            SELECT jsonb_build_object('exempt', jsonb_agg(digest)) FROM catalog_artifactversion)
        WHERE number = (SELECT min(number) FROM releases_changerequest)""",
    ],
    "artifact kind": ["UPDATE catalog_artifact SET kind = 'model'"],
    "linked address": [UNKNOWN_AUTHOR, LINK],
    "linked login on a request of 0.4.0": [
        "UPDATE releases_changerequest SET summary = NULL; DELETE FROM releases_changerecord",
        """UPDATE catalog_artifactversion SET authors = '[{"login": "TomB"}]'""",
        f"INSERT INTO catalog_identity (user_id, kind, value) VALUES ({TOM}, 'scm_login', 'tomb')",
    ],
    "added author": [
        f"""UPDATE catalog_artifactversion SET authors = authors || (
            SELECT jsonb_build_array(jsonb_build_object('email', email))
            FROM catalog_user WHERE id = {TOM})""",
    ],
    "account's address": [
        UNKNOWN_AUTHOR,
        "UPDATE catalog_user SET email = 't@example.org' WHERE username = 'tom'",
    ],
    "account's kind": ["UPDATE catalog_user SET kind = 'service' WHERE username = 'tom'"],
}
"""The last statement of each case is the write under test."""


@cached_fixture
def promoted():
    """One release, deployed to staging and then to production."""
    world = World.make()
    world.deployed(world.request(world.deployed().release, world.production))


def assert_write_is_noticed(write):
    store()
    keys = list(CHANGE_FACTS.get_keys())
    before = CHANGE_FACTS.load(keys)
    write()
    assert CHANGE_FACTS.find_differences() == []
    CHANGE_FACTS.spread_marks()
    assert CHANGE_FACTS.find_differences() == []
    store()
    assert CHANGE_FACTS.load(keys) == CHANGE_FACTS.derive(keys) != before


@pytest.mark.parametrize("name", WRITES)
def test_write_marks_every_change_that_it_affects(promoted, name):
    *setup, write = WRITES[name]
    with transaction.atomic():
        for sql in setup:
            execute_sql(sql, None)
        assert_write_is_noticed(lambda: execute_sql(write, None))
        transaction.set_rollback(True)  # The writes have no audit events.


def test_audit_event_marks_its_change(promoted):
    change = ChangeRequest.objects.earliest("number")
    execute_sql("UPDATE releases_approval SET given_at = now() + interval '1 hour'")
    assert_write_is_noticed(
        lambda: record(
            ReleaseEvent.AWAITING_APPROVAL, subject=change, by=factories.admin(), rules=[]
        )
    )


def test_new_build_user_and_sign_in_mark_no_finished_change(promoted, client):
    execute_sql(UNKNOWN_AUTHOR)
    store()
    world = World.load()
    world.count = 10
    request = world.request()
    factories.person("newcomer")
    client.force_login(world.tom)
    assert CHANGE_FACTS.get_stale_keys() == {request.number}


ONLY_IN_FILTERS = {
    "catalog_project",
    "catalog_environment.name",
    "catalog_environment.former_names",
}
ONLY_IN_TEXT = {
    "catalog_artifact.registry_name", "releases_gateresult.position", "releases_gateresult.waiver_id",
    "releases_override.given_by_id", "releases_override.reason", "releases_review.notes",
    "releases_review.outcome", "releases_review.reviewed_by_id", "releases_waiver",
}  # fmt: skip
ONLY_FOR_MODELS = {
    "catalog_artifact.name", "catalog_artifactversion.uri",
    "models_registry_earliermetrics", "models_registry_modelversion",
}  # fmt: skip
ONLY_FOR_ROLLBACKS = {
    f"releases_changerequest.{column}" for column in ("is_immediate", "restores_id", "undoes_id")
}
ONLY_FOR_ENVIRONMENTS = {
    f"releases_period.{column}" for column in ("environment_names", "project_ids", "tiers")
}
UNWATCHED = {
    "audit_event",
    "releases_changerecord",
    *ONLY_IN_FILTERS,
    *ONLY_IN_TEXT,
    *ONLY_FOR_MODELS,
    *ONLY_FOR_ROLLBACKS,
    *ONLY_FOR_ENVIRONMENTS,
}
"""Events and records do not change. Neither text nor the outcomes of those subjects are stored."""


def test_every_column_that_is_read_has_a_trigger():
    parameters = {**ControlScope(projects=None).parameters, "changes": [1]}
    with connection.cursor() as cursor:
        for index, sql in enumerate([DERIVATION_SQL, *DERIVATIONS.values()]):
            cursor.execute(
                f"CREATE TEMP VIEW derivation_{index} AS SELECT FROM ({sql}) d", parameters
            )
        cursor.execute("""
            WITH used AS (
                SELECT classid, objid, attrelid::regclass::text AS source, attname::text
                FROM pg_depend JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
                WHERE refclassid = 'pg_class'::regclass AND attname <> 'id'
            )
            SELECT source, attname FROM used JOIN pg_rewrite r ON r.oid = objid
            WHERE classid = r.tableoid AND ev_class::regclass::text ~ 'derivation_'
            EXCEPT SELECT source, attname FROM used JOIN pg_trigger t ON t.oid = objid
            WHERE classid = t.tableoid AND tgname ~ '_marks_change'
        """)
        columns = cursor.fetchall()
    names = {table if table in UNWATCHED else f"{table}.{column}" for table, column in columns}
    assert names == UNWATCHED

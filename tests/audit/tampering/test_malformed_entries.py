"""Malformed entries inserted with the application role do not break anything that reads the log."""

import json
import re

import pytest
from django.db import IntegrityError, connection, transaction
from django.utils import timezone

from assurance.controls.checks import SOURCES as CHECKS
from assurance.controls.checks import build_check_rows_sql, get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from assurance.packs.lists import SOURCES as LISTS
from assurance.packs.population import POPULATION_SQL_PARAMETERS
from assurance.point_in_time import event_schemas
from assurance.point_in_time.state import get_point_in_time_state
from assurance.reconciliation import ALL_RECONCILIATION_CHECKS, reconcile
from audit.models import Event
from audit.reading.descriptions import attach_descriptions, get_description_templates
from audit.recording.record import record
from catalog.access.audit_log_readers import AuditScope
from catalog.models import Environment, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.erasure import erase
from models_registry.audit_events import ModelEvent
from models_registry.models import Finding
from tests import factories
from tests.models_registry.scenario import create_model
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db

NAMES = (
    "account", "account_id", "after", "approval", "before", "changed", "content_digest", "counted", "days",
    "digest", "digests", "environment", "environments", "expires_at", "finding", "first_role", "images",
    "key_sha256", "membership", "name", "permissions", "policy", "role", "roles", "sha256",
    "statement_digest", "subject_id", "superuser", "team", "up_to", "why",
)  # fmt: skip
"""The fields of ``data`` that SQL queries or the point-in-time view read."""

DEEP = 5000
"""A nesting depth and digit count that PostgreSQL accepts but Python cannot parse."""

VALUES = {
    "text": "odd", "nothing": "", "none": None, "a number": -5, "a large one": 10**30, "yes": True,
    "a list": [[1], "odd", None], "an empty list": [], "an object": {"permissions": [{}], "a": [1]},
}  # fmt: skip
MALFORMED_PARTS = {
    **{
        name: {"data": dict.fromkeys(NAMES, value), "object": {"id": value, "label": value, "type": value}}
        for name, value in VALUES.items()
    },
    "lists for parts": {"data": [1], "object": ["id"], "private": [1], "source": "none"},
    "texts for parts": {"data": "odd", "object": "odd", "outcome": ["denied"], "private": "odd"},
    "numbers for parts": {"data": 5, "object": 5, "outcome": "denied", "private": 5},
    "nothing at all": {},
}  # fmt: skip


MALFORMED_BODIES = [
    '{"actor":{"id":"usr_1"},"type":{"of":"no event"},"data":{"why":"odd"}}',
    '{"actor":{"id":"usr_1"},"type":["releases.approved"],"data":{"why":"odd"}}',
    '{"actor":{"id":"no pseudonym / but this"},"type":"releases.approved"}',
    '{"actor":{"id":"usr_1","kind":{}},"type":"releases.approved"}',
    *(
        f'{{"actor":{{"id":"usr_1"}},"type":"releases.approved","data":{{"why":{"[" * depth}{"]" * depth}}}}}'
        for depth in (300, 700)
    ),
]
"""Bodies with a malformed type or actor, or that Python can parse but not serialize."""


def statements():
    """Yield every query that packs, controls and reconciliation run against the log."""
    for source in LISTS:
        yield source.streams
        yield from (population.sql for population in source.populations)
        yield from (
            sql
            for reconciliation in source.reconciliations
            for sql in (reconciliation.expected, reconciliation.actual)
        )
    for source in CHECKS:
        yield from source.shared.values()
        yield from (check.sql for check in source.checks)
    for comparison in ALL_RECONCILIATION_CHECKS:
        yield repr(comparison)
        yield " ".join(f"'{event}'" for event in getattr(comparison, "events", ()))


def kinds():
    """Return the event types that those queries or the point-in-time view read."""
    values = re.findall(r"'([a-z_]+\.[a-z_]+)'", " ".join(statements()))
    values += [str(kind) for kind in (*event_schemas._SCHEMAS, DeploymentEvent.ATTESTED)]
    return sorted({*values} & get_description_templates().keys())


@cached_fixture
def world(cached_world):
    """A project with data for every list in an evidence pack."""
    world = cached_world
    world.change = world.deployed()
    model = create_model(world.project)
    finding = Finding.objects.create(model=model, kind="alias_moved", sentence="It was moved.")
    record(
        ModelEvent.FOUND,
        subject=model,
        by=get_system_user(),
        finding=finding.pk,
        what="It was moved.",
    )
    item = world.change.release.items.get()
    world.streams = [
        model.audit_stream, world.change.audit_stream, world.change.release.audit_stream,
        item.artifact_version.audit_stream, world.staging.audit_stream, world.project.audit_stream,
    ]  # fmt: skip
    return world


def insert_malformed_entries(world):
    """Insert entries of every type and malformed shape into every stream."""
    actor = {"id": world.tom.pseudonym}
    bodies = [
        json.dumps({"actor": actor, "type": kind, "project": "payments", **parts})
        for kind in kinds()
        for parts in MALFORMED_PARTS.values()
    ]
    bodies += [
        f'{{"actor":{json.dumps(actor)},"data":{data},"type":"releases.approved"}}'
        for data in ("[" * DEEP + "]" * DEEP, f'{{"approval":{"9" * DEEP}}}')
    ] + MALFORMED_BODIES
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_event (stream, body)"
            " SELECT s, b FROM unnest(%s::text[]) s, unnest(%s::text[]) b",
            [world.streams, bodies],
        )


def test_pack_queries_tolerate_malformed_entries(world):
    insert_malformed_entries(world)
    values = dict.fromkeys(POPULATION_SQL_PARAMETERS) | {"size": 10**6}
    with connection.cursor() as cursor:
        for source in LISTS:
            for item in source.populations:
                cursor.execute(item.sql, values)
            for item in source.reconciliations:
                cursor.execute(f"SELECT ({item.expected}) - ({item.actual})", values)


def test_control_checks_tolerate_malformed_entries(world):
    insert_malformed_entries(world)
    scope = ControlScope(projects=None)
    counted = run_checks(list(get_all_checks().values()), scope, whole=True)
    with connection.cursor() as cursor:
        for name, check in get_all_checks().items():
            cursor.execute(build_check_rows_sql(check), scope.parameters)
            assert counted[name].cases >= 0


def test_reconciliation_tolerates_malformed_entries(world):
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_event (stream, body) VALUES ('team/1', %s)",
            ['{"actor":{"id":"usr_1"},"type":"catalog.team_member_added"}'],
        )
    assert "(unnamed): nothing in the tables" in " ".join(item.sentence for item in reconcile())
    insert_malformed_entries(world)
    assert all(item.sentence for item in reconcile())


def ran(state):
    return [(item.number, item.version.artifact.name) for item in state.running.runs]


def test_point_in_time_view_ignores_and_reports_malformed_entries(world):
    then = timezone.now()
    insert_malformed_entries(world)
    read_twice = {
        "actor": {"id": "usr_1"}, "data": {"environment": "staging"}, "object": {"id": "odd"},
        "project": "payments", "type": "releases.deployed",
    }  # fmt: skip
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_event (stream, body) VALUES (%s, %s)",
            [world.change.audit_stream, json.dumps(read_twice)],
        )
    environment = Environment.objects.select_related("project").get(pk=world.staging.pk)
    scope = AuditScope(is_global=True, projects=("payments",))
    before, now = (
        get_point_in_time_state(environment, then, scope),
        get_point_in_time_state(environment, timezone.now(), scope),
    )
    assert before.problems == []
    assert ran(now) == ran(before) == [(world.change.number, "payments-api")]
    assert now.running.newest == before.running.newest == world.change
    assert [permission.holders for permission in now.rights] == [
        permission.holders for permission in before.rights
    ]
    assert any("(catalog.membership_given) is malformed" in item for item in now.odd)
    assert now.problems[-1] == f"{len(now.odd) - 20} more malformed events were ignored."
    assert len(set(now.problems)) == len(now.problems)


@pytest.mark.slow
def test_pages_and_api_show_malformed_entries(world, client):
    insert_malformed_entries(world)
    client.force_login(factories.admin())
    newest = Event.objects.latest("pk").pk
    with connection.cursor() as cursor:
        cursor.execute("SELECT audit_words_of(stream, uid, leaf_hash, facts) FROM audit_event")
    for stream in world.streams:
        assert client.get(f"/audit/streams/{stream}/").status_code == 200
    for pk in range(newest - len(MALFORMED_PARTS) - 2 - len(MALFORMED_BODIES), newest + 1):
        assert client.get(f"/audit/events/{pk}/").status_code == 200
        assert client.get(f"/api/v1/audit/events/{pk}/").status_code == 200
    assert client.get("/audit/?actors=all").status_code == 200
    assert (
        client.get(f"/api/v1/audit/events/?stream={world.streams[-1]}&page_size=500").status_code
        == 200
    )


def test_erasure_tolerates_malformed_manual_verification_events(world):
    world.streams = [world.change.audit_stream]
    insert_malformed_entries(world)
    assert erase(world.tom).counts == {"attestations": 0, "reasons for stops": 0}


@pytest.mark.parametrize("sealed", ["[]", "5", '{"usr_1": []}', '{"usr_1": {"actor": 5}}'])
def test_database_rejects_malformed_disclosure(world, sealed):
    with (
        pytest.raises(IntegrityError, match="disclosure_is_by_owner_and_field"),
        transaction.atomic(),
        connection.cursor() as cursor,
    ):
        cursor.execute("INSERT INTO audit_disclosure VALUES (1000000, %s)", [sealed])


@pytest.mark.parametrize("text", ["odd", "", "A", "é", "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"])
def test_undecryptable_value_is_shown_as_erased(world, text):
    event = Event.objects.filter(actor=world.tom.pseudonym).latest("pk")
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_event (stream, body) SELECT 'team/1', %s RETURNING id",
            [json.dumps({"actor": {"id": world.tom.pseudonym}, "type": "a.b"})],
        )
        [pk] = cursor.fetchone()
        sealed = json.dumps({world.tom.pseudonym: {"actor": text}})
        cursor.execute("INSERT INTO audit_disclosure VALUES (%s, %s)", [pk, sealed])
    events = attach_descriptions(Event.objects.filter(pk__in=[event.pk, pk]).order_by("pk"))
    assert [item.actor_name for item in events] == [world.tom.display_name, "(erased)"]

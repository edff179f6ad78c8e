"""API query counts are constant, and low for the calls that pipelines make most."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

_IGNORED_QUERIES = ("SAVEPOINT", "BEGIN", "COMMIT", "UPDATE catalog_apitoken SET last_used_at")


def queries_of(send_request) -> list[str]:
    with CaptureQueriesContext(connection) as queries:
        response = send_request()
    assert response.status_code < 300, response.content
    return [
        query["sql"]
        for query in queries
        if not any(word in query["sql"] for word in _IGNORED_QUERIES)
    ]


@pytest.fixture
def grow(world):
    """Return a function that adds one object to every list."""
    world.policy()

    def grow():
        change_request = world.request()
        world.policy(name=f"policy-{change_request['number']}", environment="production")
        return change_request

    return grow


@pytest.mark.parametrize(
    ("path", "max_queries"),
    [
        ("/api/v1/projects/", 3),
        ("/api/v1/change-requests/", 2),
        ("/api/v1/change-requests/?state=awaiting_approval&environment=staging", 2),
        ("/api/v1/policies/", 4),
        ("/api/v1/projects/payments/releases/", 4),
        ("/api/v1/projects/payments/change-requests/", 3),
        ("/api/v1/projects/payments/artifact-versions/", 3),
        ("/api/v1/audit/events/?project=payments", 5),
    ],
)
def test_list_query_count_is_low_and_constant(world, grow, path, max_queries):
    grow()
    client = world.as_("admin")
    client.get(path)
    before = queries_of(lambda: client.get(path))
    grow()
    grow()
    after = queries_of(lambda: client.get(path))
    assert len(after) == len(before)
    assert len(before) <= max_queries, before


@pytest.mark.django_db(transaction=True)  # keys are cached only after commit
def test_registering_version_takes_eight_queries(world):
    world.version()
    body = world.version_body()
    queries = queries_of(lambda: world.ci.post(world.at("artifact-versions/"), body))
    assert len(queries) == 8, queries
    assert sum("audit_event" in query for query in queries) == 1

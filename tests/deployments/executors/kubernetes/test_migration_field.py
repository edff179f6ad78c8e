"""The migration Job's settings. tests/cluster/test_migration_job.py runs it."""

import pytest

from catalog.errors import InvalidInput
from deployments.targets.approval_statement import describe_signed_target, get_statement_target

MIGRATION = {"workload": "api", "container": "app", "command": ["./migrate", "up"]}


def test_migration_is_in_the_statement_only_when_set(payments, api):
    assert "migration" not in get_statement_target(payments.staging)
    payments.on_cluster(api.url, migration=MIGRATION)
    statement = get_statement_target(payments.staging)
    assert statement["migration"] == MIGRATION
    assert describe_signed_target(statement).endswith("a migration Job runs ./migrate up")


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"command": "./migrate up"}, "list of strings"),
        ({"command": ["\x00"]}, "null characters"),
        ({"workload": ""}, "bound workload"),
        ({"labels": {"a": 1}}, "string values"),
        ({"image": "other"}, "Unknown key"),
    ],
)
def test_invalid_migration(scenario, api, changes, message):
    with pytest.raises(InvalidInput, match=message):
        scenario.on_cluster(api.url, migration=MIGRATION | changes)


def test_migration_of_an_unbound_container_blocks_the_request(payments, api):
    payments.on_cluster(api.url, migration=MIGRATION | {"container": "typo"})
    request = payments.submit()
    assert request.state == "blocked"
    assert "api/typo, which has no binding" in request.dry_run["sentence"]

"""Call operations with generated values, and check that responses match the OpenAPI schema.

CI calls a sample of the operations, and `make drills` calls all of them.
"""

import pytest
import schemathesis
from django.core.signals import request_finished, request_started
from django.db import close_old_connections
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from schemathesis import checks as builtin
from schemathesis.specs.openapi import checks

from portal.wsgi import application
from tests import factories
from tests.support.api_clients import create_api_token
from tests.support.suites import is_sampled

EXAMPLES = 3
CHECKS = [
    builtin.not_a_server_error,
    checks.status_code_conformance,
    checks.content_type_conformance,
    checks.response_schema_conformance,
]


@pytest.fixture
def existing_ids(world):
    """Identifiers of existing objects, by path parameter name."""
    world.policy()
    change_request = world.request()
    return {
        "slug": "payments",
        "name": "staging",
        "number": change_request["number"],
        "username": "tom",
        "id": 1,
    }


@pytest.fixture
def _one_connection(existing_ids):
    """Keep requests in the test's transaction, as Django's test client does."""
    signals = (request_started, request_finished)
    for signal in signals:
        signal.disconnect(close_old_connections)
    yield
    for signal in signals:
        signal.connect(close_old_connections)


@pytest.mark.slow
@pytest.mark.drill
@pytest.mark.filterwarnings(
    "ignore::pytest.PytestUnraisableExceptionWarning"
)  # the Schemathesis client does not close downloads
@pytest.mark.usefixtures("_one_connection")
def test_operations_conform_to_schema_without_server_errors(existing_ids):
    schema = schemathesis.openapi.from_wsgi("/api/v1/schema/", application)
    headers = {"Authorization": f"Bearer {create_api_token(factories.admin())}"}
    tried = []
    for result in schema.get_all_operations():
        operation = result.ok()
        if is_sampled(operation.label, one_in=4):
            tried.append(operation.label)
            _fuzz_operation(operation, headers, existing_ids)
    assert len(tried) > 60


def _fuzz_operation(operation, headers, existing_ids):
    @settings(
        max_examples=EXAMPLES,
        derandomize=True,
        database=None,
        deadline=None,
        phases=[Phase.explicit, Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    @given(case=operation.as_strategy(), is_real=st.booleans())
    def call(case, is_real):
        if is_real:
            parts = case.path_parameters or {}
            case.path_parameters = {
                name: existing_ids.get(name, value) for name, value in parts.items()
            }
        case.call_and_validate(headers=headers, checks=CHECKS)

    call()

"""Post-deploy checks authenticate with a secret that is bound to their project and host."""

import base64

import pytest

from catalog.secrets.actions import set_secret
from catalog.secrets.models import SecretBinding
from catalog.secrets.uses import find_secret_uses
from deployments.checks.registry import get_check_kinds, validate_checks
from tests import factories
from tests.deployments.checks.test_post_deploy_checks import SINCE, http_check, server  # noqa: F401 -- a fixture
from tests.deployments.scenario import run

TOKEN = "token-for-the-checks"
VECTOR = b'{"data": {"resultType": "vector", "result": [{"value": [1, "1"]}]}}'


@pytest.fixture
def receiver(server, settings, tmp_path):  # noqa: F811 -- a fixture
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    (tmp_path / "metrics").write_text(f"{TOKEN}\n")
    return server


def probe(scenario, api, receiver, **options):
    config = {
        "kind": "prometheus",
        "address": receiver.url,
        "query": "up",
        "at_least": "1",
        "secret": "metrics",
        **options,
    }
    target = scenario.on_cluster(api.url, checks=[config])
    return get_check_kinds()["prometheus"].probe(config, target.environment, SINCE)


def get_headers(receiver):
    return receiver.received[-1][0]


def test_deployment_sends_the_token_and_headers(payments, api, receiver):
    receiver.answers = [(200, {}, b"")]
    check = http_check(receiver, secret="metrics", headers={"X-Scope-OrgID": "payments"})
    payments.on_cluster(api.url, checks=[check])
    assert SecretBinding.objects.get(name="metrics").host == "127.0.0.1"
    deployment = run(payments.request())
    assert deployment.state == "succeeded", deployment.reason
    assert get_headers(receiver)["authorization"] == f"Bearer {TOKEN}"
    assert get_headers(receiver)["x-scope-orgid"] == "payments"
    assert TOKEN not in str(list(deployment.steps.values()))


def test_username_selects_basic_authentication(scenario, api, receiver):
    receiver.answers = [(200, {}, VECTOR)]
    assert probe(scenario, api, receiver, username="42").outcome == "holds"
    expected = base64.b64encode(f"42:{TOKEN}".encode()).decode()
    assert get_headers(receiver)["authorization"] == f"Basic {expected}"


def test_project_secret_is_sent_and_counts_as_used_by_the_environment(scenario, api, receiver):
    receiver.answers = [(200, {}, VECTOR)]
    set_secret(
        scenario.project,
        name="stored",
        value="stored-token",
        hosts=["127.0.0.1"],
        by=factories.admin(),
    )
    assert probe(scenario, api, receiver, secret="stored").outcome == "holds"
    assert get_headers(receiver)["authorization"] == "Bearer stored-token"
    (use,) = find_secret_uses(scenario.project)["stored"]
    assert [environment.name for environment in use.environments] == ["staging"]


def test_quoted_secret_is_not_displayed(scenario, api, receiver):
    receiver.answers = [(401, {}, f"Unknown token {TOKEN}".encode())]
    assert (
        probe(scenario, api, receiver).message == "Prometheus returned HTTP 401: Unknown token ***"
    )


def test_secret_that_occurs_in_the_result_does_not_change_it(scenario, api, receiver, tmp_path):
    (tmp_path / "metrics").write_text("1")
    receiver.answers = [(200, {}, VECTOR)]
    assert probe(scenario, api, receiver).message == "The value is 1."


def test_missing_secret_is_inconclusive(scenario, api, receiver):
    result = probe(scenario, api, receiver, secret="absent")
    assert (result.outcome, receiver.received) == ("inconclusive", [])
    assert "absent" in result.message


def test_secret_is_not_sent_to_another_host(scenario, api, receiver, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
    target = scenario.on_cluster(api.url, checks=[http_check(receiver, secret="metrics")])
    moved = http_check(
        receiver, secret="metrics", address=receiver.url.replace("127.0.0.1", "localhost")
    )
    result = get_check_kinds()["http"].probe(moved, target.environment, SINCE)
    assert (result.outcome, receiver.received) == ("inconclusive", [])
    assert "is not bound to localhost" in result.message


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"secret": "../key"}, "secret must be the name of a secret"),
        ({"secret": "key", "address": "metrics.test"}, "address is invalid"),
        ({"username": "42"}, "username requires secret"),
        ({"headers": "X-Tenant: a"}, "headers must be a JSON object"),
        ({"headers": {"X Tenant": "a"}}, "not a valid header name"),
        ({"headers": {"Authorization": "Bearer a"}}, "Use secret instead of Authorization"),
        ({"headers": {"host": "other.test"}}, "cannot be changed"),
        ({"headers": {"X-Tenant": "a\r\nb"}}, "must be one line"),
        ({"headers": {"X-Tenant": 1.5}}, "must be one line"),
    ],
)
def test_invalid_fields_are_rejected(fields, message):
    [error] = validate_checks([{"kind": "http", "address": "https://metrics.test", **fields}])
    assert message in error

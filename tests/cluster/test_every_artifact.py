"""Every executor with every kind of artifact: the status agrees with what the destination has."""

import json
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import ArtifactKind
from deployments.actions.report import report_result
from deployments.actions.report_job_status import report_job_status
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.executors.registry import get_executors
from integrations.ci_gates.actions.check_gate import check_gate
from tests import factories
from tests.cluster.helm.conftest import shop
from tests.cluster.helm.scenario import FILES
from tests.deployments.delivery.conftest import fake_mlflow, forge, saved_service, service
from tests.deployments.delivery.outcomes import (
    APPLIED,
    KINDS,
    OUTCOMES,
    REFUSED,
    SKIPPED,
    UNVERIFIED,
)
from tests.deployments.delivery.scenario import get_risks
from tests.deployments.executors.gitops.scenario import use_repository
from tests.deployments.executors.platforms.scenario import PlatformScenario, start_platform
from tests.deployments.executors.test_webhook import receiver
from tests.deployments.scenario import run
from tests.guarantees.one_person.destinations import Webhook
from tests.support.api_clients import create_api_client
from tests.support.aws import aws
from tests.support.oci_registry import package_chart

__all__ = ["aws", "fake_mlflow", "forge", "receiver", "saved_service", "service", "shop"]

REFERENCES = {"churn": "models:/churn/2", "greeting": "prompts:/greeting/1"}


@dataclass
class Destination:
    """``read`` returns its content as text. Every release has the ``required`` versions."""

    required: list
    read: Callable[[], str]
    deploy: Callable = run


def bind_variables(service):
    service.bind()
    service.bind(service.model(1, "greeting").artifact, env_var="PROMPT_URI")


def read_pods(fixture):
    return fixture("kubectl")(
        "get", "pods", "-n", fixture("namespace"), "-ojsonpath={..spec}"
    ).stdout


def set_up_kubernetes(service, fixture):
    scenario = service.scenario
    scenario.set_executor(
        "kubernetes", cluster=fixture("real_cluster"), namespace=fixture("namespace")
    )
    scenario.bind()
    bind_variables(service)
    return Destination([scenario.version()], lambda: read_pods(fixture))


def set_up_helm(service, fixture):
    helm = fixture("shop")
    helm.scenario = service.scenario
    variable = 'env: [{name: PROMPT_URI, value: "{{ .Values.prompt }}"}, '
    template = FILES["templates/app.yaml"].replace("env: [", variable)
    helm.archive.write_bytes(package_chart("shop", FILES | {"templates/app.yaml": template}))
    helm.set_target(
        fixture("real_cluster"), model_values={"churn": "greeting", "greeting": "prompt"}
    )

    def read():
        is_installed = json.loads(helm.helm("get", "metadata", "shop", "-ojson"))["chart"] == "shop"
        return read_pods(fixture) + (helm.pushed.digest if is_installed else "")

    return Destination(list(helm.release.artifact_versions.all()), read)


def set_up_gitops(service, fixture):
    use_repository(service.scenario, fixture("forge").url)
    bind_variables(service)
    repository = fixture("forge").repository
    return Destination([service.scenario.version()], lambda: repository.git("grep", "", "main"))


def set_up_alias(service, fixture):
    service.scenario.set_executor("alias")
    return Destination(
        [service.model(2)],
        lambda: (
            f"models:/churn/{service.read_alias()} prompts:/greeting/{service.read_alias('greeting')}"
        ),
    )


def set_up_webhook(service, fixture):
    webhook = Webhook(fixture("receiver"))
    webhook.configure(service.scenario.staging, by=factories.admin())

    def deploy(change):
        report_result(run(change).pk, webhook.last_order["callback"]["token"], result="succeeded")

    return Destination([], lambda: json.dumps(webhook.last_order), deploy)


def set_up_pipeline(service, fixture):
    service.scenario.set_executor("pipeline")
    account, token, claim = factories.service_account(service.scenario.project).user, "a" * 32, {}

    def deploy(change):
        assert run(change) is None  # a worker checks the models, and starts nothing
        check_gate(change.environment, run="1", change_request=change.label, by=account)
        path = "/api/v1/projects/payments/environments/staging/gate/claim/"
        body = {"run": "1", "change_request": change.pk, "token": token}
        claim.update(create_api_client(account).post(path, body).json())
        report_job_status(claim["deployment"], token=token, status="succeeded")

    return Destination([], lambda: json.dumps(claim), deploy)


def set_up_manual(service, fixture):
    service.scenario.set_executor("manual")
    by = factories.admin()
    return Destination(
        [], str, lambda change: submit_manual_result(run(change).pk, result="succeeded", by=by)
    )


@pytest.fixture
def destination(request, service, executor):
    if set_up := globals().get(f"set_up_{executor}"):
        return set_up(service, request.getfixturevalue)
    team = PlatformScenario(service.scenario, start_platform(executor, request))
    team.set_target()
    version = team.version("2")
    return Destination(
        [version],
        lambda: version.digest if team.platform.serving == version.uri else "",
        team.finish,
    )


def build_version(service, kind):
    if kind in {"model", "prompt"}:
        return service.model(2) if kind == "model" else service.model(1, "greeting")
    if kind != "hosted_model":
        return service.scenario.version(f"extra-{kind}", kind=kind)
    fields = {
        "kind": kind,
        "version": "1",
        "definition": {"provider": "Example", "model_id": "chat-2"},
    }
    return register_artifact_version(
        service.scenario.project, artifact="chat", **fields, by=factories.admin()
    )[0]


@pytest.mark.parametrize("kind", ArtifactKind.values)
@pytest.mark.parametrize("executor", get_executors())
def test_status_agrees_with_the_destination(service, destination, executor, kind):
    expected = OUTCOMES[executor][KINDS.index(kind)]
    versions = {version.artifact.kind: version for version in destination.required}
    version = versions[kind] = versions.get(kind) or build_version(service, kind)
    name = version.artifact.name

    change = service.scenario.submit(*versions.values())

    if expected == REFUSED:
        assert name in change.blocking[0]
        assert run(change) is None
    else:
        assert bool(get_risks(change)) == (expected == SKIPPED), change.risks
        destination.deploy(change)
        change.refresh_from_db()
        assert change.state == "deployed", change.blocking or change.deployments.get().reason
        assert change.not_applied == ([version.artifact_id] if expected == SKIPPED else [])
        status = service.get_statuses(name)[version.version]
        assert status != SKIPPED if expected == APPLIED else status == expected
    was_handed_over = expected == UNVERIFIED and executor in {"pipeline", "webhook"}
    has_arrived = REFERENCES.get(name, version.digest) in destination.read()
    assert has_arrived == (expected == APPLIED or was_handed_over)

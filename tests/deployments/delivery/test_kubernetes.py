"""Models and prompts in the variables of a Deployment."""

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.actions.remove_binding import remove_binding
from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.findings.remediation import revert_drift
from deployments.live_state.rollback import roll_back
from integrations.alerts.models import Signal
from integrations.alerts.reactions.subject import find_alert_subject
from integrations.cli.src.change_requests import find_deploying_request
from integrations.notifications.channels.github import build_commit_status
from integrations.notifications.kinds import deployed
from models_registry.models import ModelVersion
from releases.changes.list_rows import get_change_request_url
from releases.contents.deployed_versions import present_in
from releases.context.change import ChangeContext
from releases.history import DeploymentHistory
from tests import factories
from tests.deployments.delivery.scenario import get_risks, get_variables, observe, set_variables
from tests.deployments.executors.gitops.scenario import pass_deadline, turn
from tests.deployments.rendering.shop import ONE_APPROVAL
from tests.deployments.scenario import NAMESPACE, call, run
from tests.deployments.targets.watched import read, start, submit_import, watch
from tests.support.api_clients import create_api_client

ENVIRONMENT = "/projects/payments/environments/staging/"


@pytest.fixture
def scenario(service, api):
    """Staging has deployed an image, and no model."""
    service.scenario.on_cluster(api.url)
    service.scenario.bind()
    service.deploy(service.scenario.version())
    return service.scenario


@pytest.fixture
def get_page(client, service):
    client.force_login(factories.admin())
    return lambda path: client.get(path, follow=True).text


def test_model_and_image_are_written_in_one_apply(service, scenario, api):
    set_variables(api, MODEL_URI="models:/churn/1", WORKERS="2")
    service.bind(alias="staging")
    generation, image = api.workload().generation, scenario.version()

    service.deploy(image, service.model(2))

    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/2", "WORKERS": "2"}
    assert (api.digests(), api.workload().generation) == ({image.digest}, generation + 1)
    assert (service.get_statuses(), service.read_alias()) == ({"2": "compared"}, "2")


def test_model_and_image_change_independently(service, scenario, api):
    service.bind()
    digests = api.digests()
    service.deploy(service.model(2))
    assert api.digests() == digests
    service.deploy(scenario.version())
    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/2"}

    call("DELETE", f"{api.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/api")
    service.deploy(scenario.version())
    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/2"}


def test_each_form_of_reference_is_written_and_watched(service, scenario, api):
    model, prompt, own = service.model(2), service.model(1, "greeting"), scenario.model()
    service.bind(env_var="MODEL_PATH", reference="storage")
    service.bind(env_var="MODEL_VERSION", reference="version")
    service.bind(prompt.artifact, env_var="PROMPT_URI")
    service.bind(own.artifact, env_var="TOKENIZER_URI")

    service.deploy(model, prompt, own)

    assert get_variables(api.spec()) == {
        "MODEL_PATH": model.uri,
        "MODEL_VERSION": "2",
        "PROMPT_URI": "prompts:/greeting/1",
        "TOKENIZER_URI": own.uri,
    }
    assert observe() == []
    set_variables(api, MODEL_VERSION="1", TOKENIZER_URI="s3://other")
    assert {row.place for row in observe()} == {"api/app/MODEL_VERSION", "api/app/TOKENIZER_URI"}


@pytest.mark.parametrize("before", [{}, {"MODEL_URI": "models:/churn/1"}])
@pytest.mark.usefixtures("short_grace_period")
def test_failed_rollout_restores_the_variable(service, scenario, api, before):
    set_variables(api, WORKERS="2", **before)
    service.bind()
    image = scenario.version()
    api.fault("crash_loop", digest=image.digest)

    assert run(scenario.request(image, service.model(2))).state == "failed"

    assert get_variables(api.spec()) == {"WORKERS": "2", **before}
    assert (service.get_statuses(), service.read_alias()) == ({}, None)


def test_variable_from_a_config_map_blocks_before_approval(service, scenario, api):
    set_variables(api, MODEL_URI={"configMapKeyRef": {"name": "a", "key": "b", "optional": True}})
    service.bind()
    assert "uses valueFrom" in scenario.submit(service.model(2)).blocking[0]


def test_binding_does_not_take_the_image_from_another_manager(service, scenario, api):
    api.kubectl_apply("api", "registry.example.com/api:1.0")
    set_variables(api, MODEL_URI="models:/churn/1")
    service.bind()
    assert (
        "is owned by 'kubectl'" in scenario.submit(scenario.version(), service.model(2)).blocking[0]
    )


def test_other_version_is_drift_until_it_is_restored(service, scenario, api, get_page):
    service.bind()
    service.deploy(scenario.version(), service.model(2))
    service.deploy(scenario.version())
    assert observe() == []

    set_variables(api, MODEL_URI="models:/churn/1")

    (finding,) = observe()
    assert finding.sentence.startswith(
        "api/app/MODEL_URI names models:/churn/1, as set by kubectl-set."
    )
    assert "Not as approved" in get_page(f"/models/{service.registry.model('churn').pk}/")
    assert "Not as approved" in get_page("/models/")
    assert "Not running as approved" in get_page(
        f"/model-versions/{service.model(2).model_version.pk}/"
    )
    assert finding.sentence in get_page(f"/model-versions/{service.model(1).model_version.pk}/")
    reader = create_api_client(factories.admin())
    assert finding.sentence in reader.get("/api/v1/audit/change-report/?tier=staging").text
    assert finding.sentence in reader.get("/api/v1/inventory/?package=numpy").text
    request = revert_drift(finding, reason="Restore", by=factories.person("priya"))
    service.finish(scenario.complete_dry_run(request.number))
    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/2"}
    assert observe() == []


def test_retired_model_is_drift_while_workload_names_it(service, scenario, api):
    service.bind()
    service.deploy(scenario.version(), service.model(2))
    assert observe() == []

    retire_artifact(scenario.staging, artifact="churn", reason="Unused.", by=factories.admin())

    (finding,) = observe()
    assert "churn was retired" in finding.sentence
    set_variables(api, MODEL_URI="none")
    assert "churn" not in {finding.facts.get("artifact") for finding in observe()}


def test_unknown_value_is_drift_and_is_not_repeated(service, scenario, api, get_page):
    service.bind()
    service.deploy(service.model(2))
    set_variables(api, MODEL_URI="https://files.example.com/model?signature=hunter2")

    (finding,) = observe()

    assert "no longer names churn" in finding.sentence
    assert (
        "hunter2" not in f"{finding.facts}{[*Event.objects.values('facts')]}{get_page(ENVIRONMENT)}"
    )


def test_unbound_model_is_no_standard_change(service, scenario):
    binding = service.bind()
    service.deploy(image := scenario.version(), service.model(1))
    remove_binding(scenario.staging, binding.pk, by=scenario.oskar)
    scenario.policy("standard", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    request = scenario.submit(image, service.model(3))
    assert request.state == "awaiting_approval"
    assert "not_applied" in [row["code"] for row in request.reasons if row.get("findings")]


@pytest.mark.reasons("not_applied")
def test_unbound_model_is_not_applied_anywhere(service, scenario, api, get_page):
    binding = service.bind(alias="staging")
    service.deploy(service.model(1))
    remove_binding(scenario.staging, binding.pk, by=scenario.oskar)
    model = service.model(3)
    request = scenario.request(scenario.version(), model)
    assert "api/app/MODEL_URI names models:/churn/1" in get_risks(request)[0]

    service.finish(request)

    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/1"}
    assert service.get_statuses() == {"1": "compared", "3": "not_applied"}
    assert service.read_alias() == "1"
    assert (service.read_tag(1), service.read_tag(3)) == (
        "deployed (staging)",
        "not applied (staging)",
    )
    (champion,) = present_in([scenario.staging.pk], [model.artifact_id])
    assert champion.version.version == "1"
    for path in (
        ENVIRONMENT,
        get_change_request_url(request.number),
        f"/model-versions/{model.model_version.pk}/",
        f"/artifact-versions/{model.pk}/",
        f"/models/{model.model_version.model_id}/",
    ):
        assert "Not applied" in get_page(path), path
    reader = create_api_client(factories.admin())
    for path in ("audit/change-report/?tier=staging", f"change-requests/{request.number}/verdict/"):
        assert "Not applied: churn 3." in reader.get(f"/api/v1/{path}").text
    assert reader.get(f"/api/v1/change-requests/{request.number}/").json()["not_applied"] == [
        "churn"
    ]
    assert "approved release:" in get_page(ENVIRONMENT)
    for path in ("/dashboard/", "/projects/", f"/search/?q={request.number}"):
        assert "items not applied" in get_page(path).lower(), path
    assert "items not applied" in build_commit_status(request, "staging")["description"]
    assert "items not applied" in deployed.KIND.get_headline(request)
    assert deployed.KIND.build_payload(request)["content"]["notApplied"] == ["churn"]


@pytest.mark.parametrize(
    ("variable", "option", "status", "alias"),
    [
        ("models:/churn@staging", "", "not_compared", "2"),
        ("unrelated", "loaded_by_alias", "not_compared", "2"),
        ("unrelated", "built_into_image", "not_compared", "2"),
        ("unrelated", "", "not_applied", "2"),
        ("models:/churn@champion", "loaded_by_alias", "not_applied", "2"),
        ("models:/churn/1", "loaded_by_alias", "not_applied", None),
    ],
)
def test_model_that_arrives_another_way(service, scenario, api, variable, option, status, alias):
    scenario.on_cluster(api.url, **({option: "other, churn"} if option else {}))
    set_variables(api, MODEL_URI=variable)
    request = scenario.request(scenario.version(), service.model(2))
    assert bool(get_risks(request)) == (status == "not_applied")

    service.finish(request)

    assert (service.get_statuses(), service.read_alias()) == ({"2": status}, alias)


@pytest.mark.parametrize("listed", ["churn", ""])
def test_rollback_moves_the_alias_back(service, scenario, api, listed):
    scenario.on_cluster(api.url, loaded_by_alias=listed)
    image = scenario.version()
    service.deploy(scenario.version(version="0.5"), service.model(1))
    service.deploy(image)
    service.deploy(scenario.version(), service.model(2))

    request = roll_back(scenario.staging, reason="Errors", by=factories.person("priya"))
    service.finish(scenario.complete_dry_run(request.number))

    assert (api.digests(), service.read_alias()) == ({image.digest}, "1")


def test_model_that_never_ran_gets_no_rollback_exemptions_once_bound(service, scenario):
    service.deploy(scenario.version(), service.model(1))
    service.deploy(scenario.version())
    service.deploy(scenario.version(), service.model(2))
    request = roll_back(scenario.staging, reason="Errors", by=factories.person("priya"))
    request = scenario.complete_dry_run(request.number)
    assert ChangeContext(request).restored is not None

    service.bind()

    assert ChangeContext(request).restored is None


def test_alert_about_a_workload_is_about_its_last_change(service, scenario):
    service.bind()
    for version in (service.model(2), scenario.version()):
        environment = service.deploy(version).environment
        alert, history = (
            Signal(labels={"deployment": "api"}),
            DeploymentHistory.load(environment.pk),
        )
        assert find_alert_subject(alert, environment, history) == version.artifact


def test_rerun_requests_an_unapplied_model_again_once_it_is_bound(service, scenario, get_page):
    request = service.deploy(scenario.version(), service.model(2))
    for path in ("/projects/payments/", "/projects/payments/change-requests/", ENVIRONMENT):
        assert "Items not applied" in get_page(path), path

    def find_earlier_run():
        environment = create_api_client(factories.admin()).get(f"/api/v1{ENVIRONMENT}").json()
        return find_deploying_request(
            None, environment, request.release_id, request.release.version
        )

    assert find_earlier_run() == request.number
    service.bind()
    assert find_earlier_run() == 0


def test_rollback_skips_a_version_that_was_deleted(service, scenario, api):
    service.bind()
    for number in (1, 2, 3):
        service.deploy(service.model(number))
    ModelVersion.objects.filter(number=2).update(gone_at=timezone.now())

    request = roll_back(scenario.staging, reason="Errors", by=factories.person("priya"))
    service.finish(scenario.complete_dry_run(request.number))

    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/1"}


def test_rollback_to_a_deleted_version_advises_another_rollback(service, scenario):
    service.bind()
    for number in (1, 2):
        service.deploy(service.model(number))
    request = roll_back(scenario.staging, reason="Errors", by=factories.person("priya"))
    ModelVersion.objects.filter(number=1).update(gone_at=timezone.now())

    request = scenario.complete_dry_run(request.number)

    assert request.blocking[0].endswith("Roll back to a version that exists in the registry.")


def test_built_in_model_needs_a_new_image(service, scenario, api):
    scenario.on_cluster(api.url, built_into_image="churn")
    image = scenario.version()
    service.deploy(image, service.model(1))
    assert "no image changes" in get_risks(scenario.request(image, service.model(2)))[0]


def test_workload_that_names_another_version_is_drift_without_a_binding(service, scenario, api):
    scenario.on_cluster(api.url, loaded_by_alias="churn")
    service.deploy(service.model(3))
    set_variables(api, MODEL_URI="models:/churn/1")

    (finding,) = observe()

    assert (finding.kind, finding.facts["version"]) == ("changed_by_hand", "1")
    for not_applied in ([service.model(3).artifact_id], []):
        request = revert_drift(finding, reason="Restore", by=factories.person("priya"))
        assert service.finish(scenario.complete_dry_run(request.number)).not_applied == not_applied
        if not_applied:
            service.bind()
    assert get_variables(api.spec()) == {"MODEL_URI": "models:/churn/3"}


def test_import_offers_a_model_and_includes_it_once_bound(service, api, get_page):
    start(api, "api")
    set_variables(api, MODEL_URI="models:/churn/1", OTHER="models:/unknown/4")
    target = service.scenario.on_cluster(api.url)
    read(target)
    for page in map(get_page, (f"{ENVIRONMENT}settings/target/", f"{ENVIRONMENT}import/")):
        assert "container=app&amp;env_var=MODEL_URI" in page
        assert "Connect its model registry" in page

    service.bind()
    service.finish(submit_import(service.scenario, target))

    assert service.get_statuses() == {"1": "compared"}
    assert "env_var=MODEL_URI" not in get_page(f"{ENVIRONMENT}settings/target/")


@pytest.mark.parametrize(
    ("value", "state", "statuses"),
    [
        ("models:/churn/2", "succeeded", {"2": "compared"}),
        ("models:/churn@staging", "succeeded", {"2": "not_compared"}),
        ("models:/churn/1", "failed", {}),
    ],
)
def test_reported_success_is_compared_with_the_workload(service, api, value, state, statuses):
    start(api, "api")
    set_variables(api, MODEL_URI=value)
    watch(service.scenario, api)
    request = service.scenario.request(service.model(2))
    submit_manual_result(run(request).pk, result="succeeded", by=factories.admin())
    pass_deadline(request)

    assert turn(request).state == state
    assert service.get_statuses() == statuses


@pytest.mark.parametrize("is_manual", [False, True])
def test_request_says_if_nothing_was_verified(service, scenario, get_page, is_manual):
    if is_manual:
        scenario.set_executor("manual")
    deployment = run(request := scenario.request(scenario.version()))
    if is_manual:
        submit_manual_result(deployment.pk, result="succeeded", comment="", by=factories.admin())
    assert ("has not verified" in get_page(get_change_request_url(request.number))) == is_manual

"""Deployment targets are configured by project administrators and covered by approvals."""

import pytest

from audit.models import Event
from catalog.errors import AlreadyExists, InvalidInput, NotFound, NotPermitted
from common.canonical import canonical_bytes
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.remove_binding import remove_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.errors import DeploymentInProgress, InvalidTarget
from deployments.models import Cluster, Target
from deployments.targets.approval_statement import get_statement_target
from releases.tasks import reevaluate_environment
from tests import factories
from tests.deployments.scenario import DeploymentScenario, run
from tests.support.broker import capture_tasks

ADDRESS = "http://127.0.0.1:1"


@pytest.fixture
def cluster(scenario):
    return scenario.cluster(ADDRESS)


def invalid_fields(caught) -> set[str]:
    return set(caught.value.fields)


# Clusters


def test_only_administrators_can_add_clusters(scenario):
    with pytest.raises(NotPermitted):
        create_cluster("mine", server=ADDRESS, by=scenario.oskar)
    assert create_cluster("mine", server=ADDRESS, by=factories.admin()).name == "mine"


def test_cluster_name_is_unique(cluster):
    with pytest.raises(AlreadyExists):
        create_cluster("sandbox", by=factories.admin())


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("name", "Not A Name"),
        ("name", ""),
        ("server", "no address"),
        ("credentials", "../../etc/passwd"),
        ("credentials", "/etc/passwd"),
        ("credentials", "a\x00b"),
    ],
)
def test_invalid_cluster_field_is_rejected(db, field, value):
    with pytest.raises(InvalidInput) as caught:
        create_cluster(**{"name": "mine", "by": factories.admin(), field: value})
    assert invalid_fields(caught) == {field}
    assert not Cluster.objects.exists()


# Targets


def test_setting_target_increments_revision_and_records_event(scenario, cluster):
    first = scenario.set_executor("manual")
    second = scenario.on_cluster(ADDRESS)
    assert (first.revision, second.revision) == (1, 2)
    assert Target.objects.count() == 1
    events = Event.objects.filter(
        type="deployments.target_set", stream=scenario.staging.audit_stream
    )
    assert [e.facts["data"]["what"] for e in events.order_by("stream_seq")] == [
        "manual deployment",
        "namespace payments in cluster sandbox",
    ]


@pytest.mark.parametrize("username", ["priya", "tom", "vera", "olga"])
def test_setting_target_requires_manage_permission(scenario, username):
    with pytest.raises(NotPermitted):
        set_target(scenario.staging, TargetSpec(executor="manual"), by=factories.person(username))


@pytest.mark.parametrize(
    ("field", "spec"),
    [
        ("executor", {"executor": "magic"}),
        ("executor", {"executor": ""}),
        ("cluster", {"executor": "kubernetes", "namespace": "payments"}),
        ("namespace", {"executor": "kubernetes", "namespace": "No Name"}),
        ("namespace", {"executor": "kubernetes", "namespace": ""}),
        ("namespace", {"executor": "kubernetes", "namespace": "kube-system"}),
        ("webhook_url", {"executor": "webhook", "webhook_secret": "payments"}),
        (
            "webhook_url",
            {
                "executor": "webhook",
                "webhook_secret": "payments",
                "webhook_url": "http://example.com/x",
            },
        ),
        (
            "webhook_secret",
            {"executor": "webhook", "webhook_url": "https://example.com/x", "webhook_secret": ""},
        ),
        (
            "webhook_secret",
            {
                "executor": "webhook",
                "webhook_url": "https://example.com/x",
                "webhook_secret": "credit-scoring",
            },
        ),
        ("timeout_seconds", {"executor": "manual", "timeout_seconds": 1}),
        ("timeout_seconds", {"executor": "manual", "timeout_seconds": -1}),
        ("timeout_seconds", {"executor": "manual", "timeout_seconds": "soon"}),
        ("timeout_seconds", {"executor": "manual", "timeout_seconds": 10**9}),
        ("timeout_seconds", {"executor": "kubernetes", "timeout_seconds": 86_400}),
    ],
)
def test_invalid_target_field_is_rejected(scenario, cluster, field, spec):
    if spec["executor"] == "kubernetes" and field != "cluster":
        spec = {"cluster": cluster, "namespace": "payments", **spec}
    with pytest.raises(InvalidInput) as caught:
        set_target(scenario.staging, TargetSpec(**spec), by=scenario.oskar)
    assert invalid_fields(caught) == {field}
    assert not Target.objects.exists()


def test_namespace_of_another_project_is_rejected(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    other = factories.project("credit-scoring")
    spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace="payments")
    with pytest.raises(InvalidTarget, match="used by another project"):
        set_target(other.environments.first(), spec, by=factories.admin())


def test_environments_of_one_project_can_share_namespace(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    assert scenario.on_cluster(ADDRESS, scenario.production)


def test_target_drops_fields_of_other_executors(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    target = scenario.set_executor("manual", cluster=cluster, namespace="payments", webhook_url="x")
    assert (target.cluster, target.namespace, target.webhook_url) == (cluster, "payments", "")
    target = scenario.set_executor("manual")
    assert (target.cluster, target.namespace) == (None, "")


def test_target_cannot_change_during_deployment(scenario):
    scenario.set_executor("manual")
    change_request = scenario.request()
    run(change_request)
    with pytest.raises(DeploymentInProgress, match=change_request.label):
        scenario.set_executor("manual", timeout_seconds=900)
    with pytest.raises(DeploymentInProgress):
        scenario.bind()


# Bindings


def test_binding_changes_increment_revision_and_record_events(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    binding = scenario.bind()
    assert Target.objects.get().revision == 2
    remove_binding(scenario.staging, binding.pk, by=scenario.oskar)
    assert Target.objects.get().revision == 3
    stream = Event.objects.filter(stream=scenario.staging.audit_stream).order_by("stream_seq")
    types = [event.type for event in stream]
    assert types[-2:] == ["deployments.binding_added", "deployments.binding_removed"]


def test_container_can_have_only_one_binding(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    scenario.bind()
    with pytest.raises(AlreadyExists):
        scenario.bind("payments-web")


def test_artifact_can_be_bound_to_several_containers(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    scenario.bind(workload="api")
    scenario.bind(workload="worker")
    assert Target.objects.get().bindings.count() == 2


def test_container_accepts_only_images(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    model = scenario.version("fraud-model", kind="model").artifact
    with pytest.raises(InvalidTarget, match=r"Cannot bind fraud-model .* runs an image"):
        add_binding(
            scenario.staging, model, BindingSpec(workload="api", container="app"), by=scenario.oskar
        )


def test_inference_service_accepts_only_one_model(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    image = scenario.version().artifact
    spec = BindingSpec(workload="fraud", workload_kind="InferenceService")
    with pytest.raises(InvalidTarget, match="an InferenceService serves a model"):
        add_binding(scenario.staging, image, spec, by=scenario.oskar)
    scenario.bind_model()
    with pytest.raises(AlreadyExists):
        scenario.bind_model("other-model")


def test_workloads_of_different_kinds_cannot_share_name(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    scenario.bind(workload="fraud")
    with pytest.raises(InvalidTarget, match="another kind named fraud"):
        scenario.bind_model(workload="fraud")


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("workload", "x" * 41),
        ("workload", "1-fraud"),
        ("workload", "fraud.model"),
        ("serving_mode", "ModelMesh"),
        ("serving_mode", ["Standard"]),
        ("model_format", "Not A Format"),
        ("runtime", "under_score"),
        ("replicas", -1),
        ("canary_percents", [0]),
        ("canary_percents", [100]),
        ("canary_percents", [50, 10]),
        ("canary_percents", [10, 10]),
        ("canary_percents", ["10"]),
        ("canary_percents", [True]),
        ("canary_percents", list(range(1, 12))),
        ("canary_hold_seconds", -1),
        ("canary_hold_seconds", "long"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_invalid_model_binding_field_is_rejected(scenario, cluster, field, value):
    scenario.on_cluster(ADDRESS)
    with pytest.raises(InvalidInput) as caught:
        scenario.bind_model(**{field: value})
    assert invalid_fields(caught) == {field}


def test_canary_longer_than_timeout_is_rejected(scenario, cluster):
    scenario.on_cluster(ADDRESS, timeout_seconds=100)
    with pytest.raises(InvalidTarget, match="canary steps take 120 seconds") as caught:
        scenario.bind_model(canary_percents=[10, 50], canary_hold_seconds=60)
    assert invalid_fields(caught) == {"canary_hold_seconds"}


def test_approval_statement_includes_canary_settings(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    scenario.bind_model(canary_percents=[10, 50], canary_hold_seconds=30, runtime="kserve-mlserver")
    (binding,) = get_statement_target(scenario.staging)["bindings"]
    assert binding == {
        "artifact": "fraud-model",
        "kind": "InferenceService",
        "workload": "fraud",
        "replicas": None,
        "adopt": False,
        "model_format": "sklearn",
        "runtime": "kserve-mlserver",
        "serving_mode": "Standard",
        "canary_percents": [10, 50],
        "canary_hold_seconds": 30,
    }
    assert canonical_bytes(binding)


def test_artifact_of_another_project_is_rejected(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    foreign = factories.version(factories.project("credit-scoring"), "api").artifact
    with pytest.raises(InvalidTarget, match="does not belong to this project"):
        add_binding(
            scenario.staging,
            foreign,
            BindingSpec(workload="api", container="app"),
            by=scenario.oskar,
        )


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("workload", "Not A Name"),
        ("workload", ""),
        ("workload", "x" * 64),
        ("container", "under_score"),
        ("container", ""),
        ("workload_kind", "Pod"),
        ("workload_kind", ["Deployment"]),
        ("replicas", -1),
        ("replicas", 10_000),
        ("replicas", "three"),
        ("replicas", True),
    ],
)
def test_invalid_binding_field_is_rejected(scenario, cluster, field, value):
    scenario.on_cluster(ADDRESS)
    with pytest.raises(InvalidInput) as caught:
        scenario.bind(**{field: value})
    assert invalid_fields(caught) == {field}


def test_binding_requires_target(scenario):
    with pytest.raises(InvalidTarget, match="no deployment target"):
        scenario.bind()


def test_changing_bindings_requires_manage_permission(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    binding = scenario.bind()
    tom = factories.person("tom")
    with pytest.raises(NotPermitted):
        remove_binding(scenario.staging, binding.pk, by=tom)
    spec = BindingSpec(workload="web", container="app")
    with pytest.raises(NotPermitted):
        add_binding(scenario.staging, binding.artifact, spec, by=tom)


def test_binding_of_another_environment_is_not_found(scenario, cluster):
    scenario.on_cluster(ADDRESS)
    scenario.on_cluster(ADDRESS, scenario.production)
    binding = scenario.bind(environment=scenario.production)
    with pytest.raises(NotFound):
        remove_binding(scenario.staging, binding.pk, by=scenario.oskar)


# Approval statements


def test_each_target_configuration_has_distinct_canonical_document(scenario, cluster):
    documents = [get_statement_target(scenario.staging)]
    scenario.set_executor("manual")
    documents.append(get_statement_target(scenario.staging))
    scenario.set_executor(
        "webhook", webhook_url="https://example.com/x", webhook_secret="payments.deploy"
    )
    documents.append(get_statement_target(scenario.staging))
    scenario.on_cluster(ADDRESS)
    documents.append(get_statement_target(scenario.staging))
    scenario.bind(replicas=3)
    documents.append(get_statement_target(scenario.staging))
    assert [document["executor"] for document in documents] == [
        "none",
        "manual",
        "webhook",
        "kubernetes",
        "kubernetes",
    ]
    assert len({canonical_bytes(document) for document in documents}) == len(documents)
    assert documents[-1]["bindings"] == [
        {
            "artifact": "payments-api",
            "kind": "Deployment",
            "workload": "api",
            "container": "app",
            "replicas": 3,
            "adopt": False,
        }
    ]


def test_changing_target_enqueues_reevaluation(scenario):
    with capture_tasks() as tasks:
        scenario.set_executor("manual")
    assert tasks == [("releases.reevaluate_environment", scenario.staging.pk)]


def test_changing_target_changes_approval_statement(shared_scenario: DeploymentScenario):
    shared_scenario.set_executor("manual")
    change_request = shared_scenario.request()
    old_digest = change_request.statement.digest
    shared_scenario.set_executor("manual", timeout_seconds=900)
    reevaluate_environment(shared_scenario.staging.pk)
    change_request.refresh_from_db()
    assert change_request.statement.digest != old_digest

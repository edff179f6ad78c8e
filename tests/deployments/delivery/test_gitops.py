"""Models in a GitOps repository. The Helm executor shares the rules for values and manifests."""

import pytest
import yaml

from catalog.actions.add_identity import add_identity
from deployments.live_state.rollback import roll_back
from deployments.rendering import render_kustomization
from releases.actions.submit import submit
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.deployments.delivery.scenario import get_risks, get_variables
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, PLAIN, turn, use_repository
from tests.deployments.executors.gitops.test_side_effects import VALUES, needs_helm
from tests.deployments.rendering.shop import ONE_APPROVAL
from tests.deployments.targets.watched import read
from tests.support.git_repository import DEPLOYMENT, FILES, IMAGE, KUSTOMIZATION

pytestmark = needs_helm
ENV = "          env:\n          - {name: WORKERS, value: '2'}\n          - {name: MODEL_URI, value: %s}\n"
TEMPLATE = FILES["chart/templates/api.yaml"]
BOUND = {**HELM, "model_values": {"churn": "modelUri"}}


@pytest.fixture
def repository(forge):
    deployment = DEPLOYMENT + ENV % "'models:/churn/1'"
    forge.repository.commit(
        {
            "plain/api.yaml": deployment,
            "base/api.yaml": deployment,
            "chart/templates/api.yaml": TEMPLATE + ENV % "{{ .Values.modelUri | quote }} ",
            "chart/values.yaml": f"{FILES['chart/values.yaml']}modelUri: models:/churn/1\n",
        }
    )
    return forge.repository


def build_overlay(repository):
    names = ("base/api.yaml", "base/kustomization.yaml", "staging/kustomization.yaml")
    return render_kustomization(
        {name: repository.read(name).encode() for name in names}, "staging"
    )[0]


def read_reference(repository, fields):
    if fields["manifest_format"] == "helm":
        return yaml.safe_load(repository.read(VALUES))["modelUri"]
    plain = yaml.safe_load(repository.read("plain/api.yaml"))
    variables = get_variables((plain if fields is PLAIN else build_overlay(repository))["spec"])
    assert variables["WORKERS"] == "2"
    return variables["MODEL_URI"]


@pytest.mark.parametrize(
    "fields", [PLAIN, KUSTOMIZE, BOUND], ids=lambda row: row["manifest_format"]
)
def test_reference_is_committed_with_the_image(service, forge, repository, fields):
    scenario = service.scenario
    use_repository(scenario, forge.url, **fields)
    if fields is not BOUND:
        service.bind()
    service.deploy(scenario.version(), service.model(2))
    assert (read_reference(repository, fields), len(repository.subjects())) == (
        "models:/churn/2",
        1,
    )
    service.deploy(scenario.version())
    assert service.get_statuses() == {"2": "not_compared"}

    request = service.deploy(service.model(3))
    assert read_reference(repository, fields) == "models:/churn/3"
    assert request.dry_run["diff"]["side_effects"] == []

    request = roll_back(scenario.staging, reason="Errors", by=factories.person("priya"))
    request = service.finish(scenario.complete_dry_run(request.number))
    assert read_reference(repository, fields) == "models:/churn/2"
    assert request.dry_run["diff"]["side_effects"] == []


@pytest.mark.parametrize(
    ("api_version", "kind"), [("apps/v1", "Deployment"), ("argoproj.io/v1alpha1", "Rollout")]
)
def test_overlay_with_a_prefix_is_patched(service, forge, repository, api_version, kind):
    repository.replace("base/api.yaml", "apps/v1\nkind: Deployment", f"{api_version}\nkind: {kind}")
    repository.commit({"staging/kustomization.yaml": f"{KUSTOMIZATION}namePrefix: eu-\n"})
    use_repository(service.scenario, forge.url, **KUSTOMIZE)
    service.bind(workload="eu-api", workload_kind=kind, reference="version")
    service.deploy(service.scenario.version(), service.model(2))
    assert read_reference(repository, KUSTOMIZE) == "2"


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("fields", "message"),
    [
        (PLAIN, "in the manifests api/app/MODEL_URI names models:/churn/1"),
        (HELM, "in the manifests api/app/MODEL_URI names models:/churn/1"),
        ({**HELM, "loaded_by_alias": "churn"}, "names models:/churn/1"),
        ({**HELM, "model_values": {"churn": "modelURI"}}, "has no effect on the manifests"),
    ],
)
def test_manifests_with_another_version_block(service, forge, fields, message):
    use_repository(service.scenario, forge.url, **fields)
    assert (
        message in service.scenario.submit(service.scenario.version(), service.model(2)).blocking[0]
    )


@pytest.mark.parametrize("released", [[], [3]])
def test_bound_value_wins_over_the_values_file(service, forge, repository, released):
    use_repository(service.scenario, forge.url, **BOUND)
    service.deploy(service.scenario.version(), service.model(2))
    versions = [*map(service.model, released)] or [service.scenario.version()]
    request = service.scenario.request(
        *versions, values={"modelUri": "models:/churn/1", "replicas": 2}
    )
    expected = f"models:/churn/{3 if released else 2}"
    assert get_risks(request, "manifests") == [
        f"The target sets modelUri to {expected}, which overrides the values file."
    ]
    service.finish(request)
    assert read_reference(repository, BOUND) == expected


@pytest.mark.usefixtures("repository")
def test_change_of_only_the_values_is_not_titled_redeploy(service, forge):
    scenario = service.scenario
    use_repository(scenario, forge.url, **HELM)
    service.deploy(scenario.version(), values={"replicas": 1})
    release = scenario.project.releases.get()
    request = submit(release, scenario.staging, values={"replicas": 2}, by=factories.admin())
    assert request.reason == f"Change the Helm values of {release.version}"


@pytest.mark.usefixtures("repository")
def test_values_cannot_swap_a_deployed_model(service, forge):
    scenario = service.scenario
    use_repository(scenario, forge.url, **HELM)
    service.deploy(scenario.version(), service.model(2), values={"modelUri": "models:/churn/2"})
    others = [
        "models:/churn/21",
        "models:/churn/latest",
        "models:/other/2",
        service.model(1).uri,
        "s3://a",
    ]
    for values in ({}, *({"modelUri": text} for text in others)):
        assert "The manifests replace churn 2" in scenario.submit(values=values).blocking[0], values
    disguised = scenario.model("copy", uri="models:/churn/1")
    request = scenario.submit(scenario.version(), disguised, values={"modelUri": disguised.uri})
    assert "The manifests replace churn 2" in request.blocking[0]
    service.deploy(scenario.version(), values={"modelUri": service.model(2).uri})


@pytest.mark.parametrize("value", ['"{{ .Values.number }}"', '"/models/{{ .Values.number }}/data"'])
def test_version_number_reaches_the_chart(service, forge, repository, value):
    repository.commit({"chart/templates/api.yaml": TEMPLATE + ENV % value})
    binding = {"churn": {"key": "number", "reference": "version"}}
    use_repository(service.scenario, forge.url, **HELM, model_values=binding)
    service.deploy(service.scenario.version(), service.model(1))
    request = service.deploy(service.model(2))
    assert yaml.safe_load(repository.read(VALUES))["number"] == "2"
    assert (request.not_applied, request.dry_run["diff"]["side_effects"]) == ([], [])


@pytest.mark.reasons("model_reference")
def test_challenger_is_a_risk_and_does_not_block(service, forge, repository):
    repository.replace("plain/api.yaml", "WORKERS, value: '2'", "SHADOW, value: 'models:/churn/3'")
    use_repository(service.scenario, forge.url)
    service.bind()
    request = service.scenario.request(service.scenario.version(), service.model(2))
    assert get_risks(request, "model_reference") == [
        "Besides churn 2, api/app/SHADOW names models:/churn/3."
    ]


def test_challenger_ends_the_standard_change_of_a_model_but_not_of_an_image(
    service, forge, repository
):
    scenario = service.scenario
    factories.person("wanda")  # the author of every image
    add_identity(factories.person("anna"), kind="mlflow", value="anna", by=factories.admin())
    repository.replace("plain/api.yaml", "WORKERS, value: '2'", "SHADOW, value: 'models:/churn/3'")
    use_repository(scenario, forge.url)
    service.bind()
    service.deploy(scenario.version(), service.model(1))
    scenario.policy("standard", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    assert scenario.submit(scenario.version()).state == "queued"
    request = scenario.submit(service.model(2))
    assert request.state == "awaiting_approval"
    assert [row["code"] for row in request.reasons if row.get("findings")] == ["model_reference"]


def test_config_map_that_restarts_no_pod_is_a_risk(service, forge, repository):
    config_map = (
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: m}\ndata:\n uri: {{ .Values.modelUri }}"
    )
    repository.commit({"chart/templates/api.yaml": f"{TEMPLATE}---\n{config_map}"})
    use_repository(service.scenario, forge.url, **BOUND)
    service.deploy(service.scenario.version(), service.model(1))
    assert (
        "no pod restarts"
        in get_risks(service.scenario.request(service.model(2)), "model_reference")[0]
    )


@pytest.mark.usefixtures("repository")
def test_connection_test_offers_the_value(service, forge, client):
    read(use_repository(service.scenario, forge.url, **HELM))
    client.force_login(factories.admin())
    environment = "/projects/payments/environments/staging/"
    assert "target/?bind=modelUri" in client.get(f"{environment}settings/target/").text
    form = client.get(f"{environment}target/?bind=modelUri").context["form"]
    assert form.initial["model_values"] == BOUND["model_values"]


def test_values_that_load_another_model_ask_the_model_reviewer(service, forge, repository):
    scenario = service.scenario
    canary = "          - {name: CANARY_URI, value: {{ .Values.canary | default 0 | quote }} }\n"
    repository.commit(
        {"chart/templates/api.yaml": repository.read("chart/templates/api.yaml") + canary}
    )
    use_repository(scenario, forge.url, **BOUND)
    service.deploy(image := scenario.version(), service.model(1))
    scenario.policy(
        "models", approvals=get_policy_presets()["model-and-service"]["document"]["approvals"]
    )

    def get_rules(version, **fields):
        return [rule["name"] for rule in scenario.submit(version, **fields).rules]

    assert get_rules(service.model(2)) == ["model-review"]
    assert (
        get_rules(scenario.version())
        == get_rules(image, values={"canary": "off"})
        == ["engineering"]
    )
    assert get_rules(image, values={"canary": "models:/churn/2"}) == ["model-review", "engineering"]


PROXY_FIRST = DEPLOYMENT.replace(
    "        - name: app\n",
    f"        - {{name: proxy, image: '{IMAGE}:0.9'}}\n        - name: app\n",
)
PATCH_OF_0_6_0 = """\
patches:
  - target: {kind: Deployment, name: api}
    patch: |
      # Set by Gatehouse: api/app/MODEL_URI
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: api}
      spec:
        template:
          spec:
            containers:
              - name: app
                env: [{name: MODEL_URI, value: "models:/churn/1", valueFrom: null}]
"""


@pytest.mark.parametrize("patch", ["", PATCH_OF_0_6_0], ids=["new", "upgraded"])
@pytest.mark.parametrize(
    "env",
    ["", "          env: [{name: WORKERS, value: '2'}]\n", ENV % "'models:/churn/1'"],
    ids=["no variables", "other variables", "declared"],
)
def test_later_container_keeps_its_position(service, forge, env, patch):
    files = {
        "base/api.yaml": PROXY_FIRST + env,
        "staging/kustomization.yaml": KUSTOMIZATION + patch,
    }
    forge.repository.commit(files)
    use_repository(service.scenario, forge.url, **KUSTOMIZE)
    service.bind()
    for number in (2, 3):
        service.deploy(service.scenario.version(), service.model(number))
        proxy, app = build_overlay(forge.repository)["spec"]["template"]["spec"]["containers"]
        assert (proxy["name"], "env" in proxy) == ("proxy", False)
        assert {"name": "MODEL_URI", "value": f"models:/churn/{number}"} in app["env"]
        assert len(app["env"]) == (2 if env else 1)


@pytest.mark.parametrize(
    ("base", "names"),
    [
        (PROXY_FIRST + ENV % "unset", ["proxy", "app"]),
        (PROXY_FIRST, ["proxy", "app"]),
        (
            PROXY_FIRST.replace(
                "        - {name", "        - {name: log, image: x}\n        - {name"
            ),
            ["log", "proxy", "app"],
        ),
        (DEPLOYMENT, ["app"]),
    ],
    ids=["new variables", "no variables", "new sidecar", "no sidecar"],
)
def test_rollback_works_after_an_edit_of_the_base(service, forge, base, names):
    forge.repository.commit(
        {"base/api.yaml": PROXY_FIRST + "          env: [{name: A, value: b}]\n"}
    )
    use_repository(service.scenario, forge.url, **KUSTOMIZE)
    service.bind()
    for number in (2, 3):
        service.deploy(service.scenario.version(), service.model(number))
    forge.repository.commit({"base/api.yaml": base})

    rollback = roll_back(service.scenario.staging, reason="Errors.", by=factories.person("priya"))
    rollback = service.scenario.complete_dry_run(rollback.number)
    assert not get_risks(rollback, "side_effect")
    assert turn(rollback).state == "succeeded"
    containers = build_overlay(forge.repository)["spec"]["template"]["spec"]["containers"]
    assert [container["name"] for container in containers] == names
    assert {"name": "MODEL_URI", "value": "models:/churn/2"} in containers[-1]["env"]


def test_overridden_model_blocks(service, forge, repository):
    override = "helm: {parameters: [{name: modelUri, value: 'models:/churn/1'}]}\n"
    repository.commit({"chart/.argocd-source.yaml": override})
    use_repository(service.scenario, forge.url, **BOUND)
    request = service.scenario.submit(service.scenario.version(), service.model(2))
    assert "overrides spec.template.spec.containers.app.env.MODEL_URI" in request.blocking[0]

"""Champion and challenger comparisons in the REST API: content, permissions and query counts."""

import pytest
from django.utils import timezone

from catalog.models import Environment
from deployments.models import Deployment, DeploymentState
from releases.models import ChangeRequest
from tests.portal.api.test_query_counts import queries_of
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def models(world):
    """A staging policy with no gates and no approval rules."""
    world.policy(gates=[], approvals=[])
    return world


def create_model_version(world, auc=None, artifact="fraud"):
    version = world.version(artifact=artifact, kind="model")
    if auc is not None:
        body = {"kind": "metrics", "document": {"auc": auc}}
        response = world.ci.post(f"/api/v1/artifact-versions/{version['id']}/evidence/", body)
        assert response.status_code == 201, response.content
    return version


def submit_versions(world, *versions):
    return world.request(world.release(*versions, tested=False))


def serve(world, *versions):
    """Record a successful deployment of the versions to staging."""
    request = ChangeRequest.objects.get(pk=submit_versions(world, *versions)["number"])
    now = timezone.now()
    Deployment.objects.create(
        change_request=request,
        environment=request.environment,
        state=DeploymentState.SUCCEEDED,
        finished_at=now,
        give_up_at=now,
        lease_until=now,
    )
    request.state, request.deployed_at = "deployed", now
    request.save()
    return request


def version_url(version, environment=""):
    query = f"?environment={environment}" if environment else ""
    return f"/api/v1/artifact-versions/{version['id']}/comparison/{query}"


def request_url(number):
    return f"/api/v1/change-requests/{number}/comparisons/"


def test_version_is_compared_with_deployed_champion(models):
    old, new = create_model_version(models, 0.8), create_model_version(models, 0.82)
    request = serve(models, old)
    response = models.as_("vera").get(version_url(new))
    assert response.status_code == 200
    body = response.json()
    assert body["environment"] == "staging"
    assert body["challenger"] == {key: new[key] for key in ("id", "artifact", "version", "digest")}
    champion = body["champion"]
    assert champion.pop("since").endswith("Z")
    assert champion == {
        **{key: old[key] for key in ("id", "artifact", "version", "digest")},
        "release": request.release.version,
        "change_request": request.number,
    }
    assert body["is_same"] is False
    (line,) = body["metrics"]
    for side, value in (("challenger", 0.82), ("champion", 0.8)):
        measure = line.pop(side)
        assert (measure["value"], measure["said"]) == (value, "")
    assert line == {
        "metric": "auc",
        "slice": "",
        "greater_is_better": True,
        "difference": 0.02,
        "relative": 0.025,
        "change": "better",
        "on_other_data": False,
    }
    assert [body[name] for name in ("slices", "parameters", "datasets")] == [[], [], []]
    assert [(item["name"], item["change"]) for item in body["code"]] == [("Commit", "unchanged")]


def test_the_environment_may_be_named(models):
    old, new = create_model_version(models, 0.8), create_model_version(models, 0.82)
    serve(models, old)
    production = models.as_("vera").get(version_url(new, "production")).json()
    assert (production["environment"], production["champion"]) == ("production", None)
    assert production["metrics"][0]["champion"] is None
    staging = models.as_("vera").get(version_url(old, "staging")).json()
    assert staging["is_same"] is True


@pytest.mark.reasons("worse_model")
def test_change_request_has_one_comparison_per_model(models):
    serve(models, create_model_version(models, 0.8), create_model_version(models, 0.7, "churn"))
    image = models.version()
    number = submit_versions(
        models, image, create_model_version(models, 0.9), create_model_version(models, 0.6, "churn")
    )["number"]
    response = models.as_("vera").get(request_url(number))
    assert response.status_code == 200
    result = {
        item["challenger"]["artifact"]: (item["environment"], item["metrics"][0]["change"])
        for item in response.json()
    }
    assert result == {"fraud": ("staging", "better"), "churn": ("staging", "worse")}


@pytest.mark.reasons("status")
def test_deployed_request_is_compared_with_previous_champion(models):
    serve(models, old := create_model_version(models, 0.8))
    deployed = serve(models, create_model_version(models, 0.9))
    (result,) = models.as_("vera").get(request_url(deployed.number)).json()
    assert result["champion"]["id"] == old["id"]


def test_change_request_without_models_has_no_comparisons(models):
    number = submit_versions(models, models.version())["number"]
    assert models.as_("vera").get(request_url(number)).json() == []


def test_hidden_or_missing_comparison_returns_404(models, anonymous_client):
    version = create_model_version(models)
    number = submit_versions(models, version)["number"]
    for path in (version_url(version), request_url(number)):
        assert models.as_("olga").get(path).status_code == 404
        assert anonymous_client.get(path).status_code == 401
    assert models.as_("vera").get(version_url({"id": version["id"] + 999})).status_code == 404
    assert models.as_("vera").get(request_url(number + 999)).status_code == 404


def test_token_without_read_scope_is_denied(models):
    version = create_model_version(models)
    number = submit_versions(models, version)["number"]
    for path in (version_url(version), request_url(number)):
        assert models.as_("vera", "artifacts").get(path).status_code == 403


def test_invalid_comparison_is_rejected_with_reason(models):
    image, model = models.version(), create_model_version(models)
    vera = models.as_("vera")
    for path, expected in (
        (version_url(image), "Only model versions can be compared"),
        (version_url(model, "nowhere"), "The project has no environment 'nowhere'."),
    ):
        response = vera.get(path)
        assert response.status_code == 400
        (message,) = response.json()["errors"]["environment"]
        assert expected in message


def test_comparison_requires_an_environment(world):
    version = create_model_version(world)
    Environment.objects.filter(project=world.project).delete()
    response = world.as_("vera").get(version_url(version))
    assert response.status_code == 400
    assert "The project has no environments." in response.json()["errors"]["environment"]


def test_query_count_is_independent_of_models_and_environments(models):
    names = ("fraud", "churn", "limits", "prices")
    serve(models, *(create_model_version(models, 0.8, name) for name in names))
    single = submit_versions(models, create_model_version(models, 0.9))["number"]
    vera = models.as_("vera")
    vera.get(request_url(single))
    few = queries_of(lambda: vera.get(request_url(single)))
    ChangeRequest.objects.filter(pk=single).update(state="withdrawn")
    versions = [create_model_version(models, 0.9, name) for name in names]
    four = submit_versions(models, *versions)["number"]
    assert len(queries_of(lambda: vera.get(request_url(four)))) == len(few)

    before = queries_of(lambda: vera.get(version_url(versions[0])))
    for position in (3, 4):
        environment = {"name": f"more-{position}", "tier": "development", "position": position}
        assert models.as_("admin").post(models.at("environments/"), environment).status_code == 201
    assert len(queries_of(lambda: vera.get(version_url(versions[0])))) == len(before)

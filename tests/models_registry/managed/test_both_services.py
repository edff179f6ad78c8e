"""What works with open source MLflow works with Databricks and SageMaker."""

import pytest

from catalog.models import get_system_user
from deployments.actions.record_model_metrics import mark_metrics_due
from deployments.delivery.references import build_reference
from deployments.executors.alias.executor import EXECUTOR
from deployments.findings.remediation import revert_drift
from deployments.live_state.rollback import roll_back
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.actions.request_sync import request_sync
from models_registry.models import ModelVersion
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.models_registry.managed.scenario import MODEL, train
from tests.models_registry.metrics.scenario import comparison_gate
from tests.models_registry.registries.scenario import check
from tests.models_registry.scenario import RegistryScenario
from tests.support.mlflow_upstream import json_response


def test_import_equals_that_from_the_open_source_server(project, fake_mlflow):
    assert project.sync().sentence == "Sync complete: 3 new versions."
    pricing = factories.project("pricing")
    factories.member("oskar", pricing, "project-admin")
    plain = RegistryScenario.make(fake_mlflow.url, pricing)
    plain.sync()
    for number in (1, 2, 3):
        ours, theirs = project.version(MODEL, number), plain.version(MODEL, number)
        assert (ours.digest_basis, len(ours.files), len(ours.datasets)) == ("files", 4, 1)
        assert [(row["key"], row["value"]) for row in ours.metrics] == [("accuracy", 0.9)]
        for field in ("digest", "metrics", "parameters", "datasets", "trained_by", "flavours"):
            assert getattr(ours, field) == getattr(theirs, field)
    assert project.sync().sentence == "Sync complete: nothing new."


def test_later_evaluation_arrives(project, anna):
    project.sync()
    anna.measure(anna.run(), project.version(MODEL, 1).mlflow_model_id, ("accuracy", 0.5, 0))
    request_sync(project.registry, by=factories.person("oskar"))
    refresh_due_metrics(project.registry.pk)
    assert [row["value"] for row in project.version(MODEL, 1).metrics] == [0.5]


def test_deploy_restore_and_roll_back(team):
    by = {"reason": "Checked.", "by": factories.person("priya")}
    assert EXECUTOR.test(team.scenario.production.target).sentence.endswith("this alias: 0.")
    team.deploy(1)
    team.deploy(2)
    assert (team.champion, team.poll(), team.health) == (2, [], "in_sync")
    team.move(3)
    [finding] = team.poll()
    turn(revert_drift(finding, **by))
    assert (team.champion, team.poll()) == (2, [])
    turn(roll_back(team.scenario.production, **by))
    assert (team.champion, team.poll(), team.health) == (1, [], "in_sync")
    assert team.write_statuses() == ["deployed (production)", "rolled back (production)", None]
    assert build_reference(team.version(1)) == f"models:/{MODEL}/1"


def test_changed_file_is_detected_and_unchanged_files_are_read_once(project, anna):
    project.sync()
    version = project.version(MODEL, 1)
    check(version)
    assert check(version).check_summary.endswith("ETags, and read 0.")
    other = version.mlflow_model_id.upper().encode()
    anna.file(f"0/models/{version.mlflow_model_id}/artifacts/model.skops", other)
    assert "Changed: model.skops." in check(version).mismatch


def test_deletions_are_recorded(project, anna):
    project.sync()
    anna.delete_version(MODEL, 2)
    assert project.sync().sentence == "Sync complete: 1 deleted."
    anna.delete_model(MODEL)
    project.sync()
    assert project.names == []


def test_short_rate_limit_only_pauses_the_sync(project, server):
    answers = [json_response({"error_code": "REQUEST_LIMIT_EXCEEDED"}, 429) for _ in range(2)]
    server.rules.append(lambda request: answers.pop() if answers and request.args else None)
    assert (project.sync().result, answers) == ("succeeded", [])


def test_long_rate_limit_postpones_all_requests(project, server, anna):
    project.sync()
    server.rules.append(lambda _: json_response({}, 429, **{"Retry-After": "120"}))
    assert "HTTP 429" in project.sync().sentence
    server.seen.clear()
    assert (project.sync().result, server.seen, project.names) == ("errored", [], [MODEL])


@pytest.mark.parametrize("status", [401, 403, 500])
def test_refusal_is_no_deletion_and_no_metadata_digest(project, server, anna, status):
    project.sync()
    train(anna)

    def refuse_after_listing(request):
        if "/fs/" in request.path or "download-uri" in request.path:
            return json_response({"message": "Invalid access token."}, status)
        return None

    server.rules.append(refuse_after_listing)
    for _ in range(5):
        project.make_due()
        project.sync()
    assert project.version(MODEL, 4).artifact_version is None
    server.rules[:] = [lambda _: json_response({"message": "Invalid access token."}, status)]
    assert project.sync().result != "succeeded"
    assert check(project.version(MODEL, 1)).integrity == "unknown"
    server.rules.clear()
    project.make_due()
    project.sync()
    assert project.version(MODEL, 4).digest_basis == "files"
    assert not ModelVersion.objects.exclude(gone_at=None).exists()


def test_decisions_are_written_once_the_registry_accepts_tags(team, fake_mlflow):
    first = team.deploy(1).change_request
    team.write_statuses()
    denied = 403, b'{"error_code": "PERMISSION_DENIED", "message": "No tags."}'
    fake_mlflow.faults.append(lambda call, _: denied if "set-tag" in call else None)
    second, third = team.deploy(2).change_request, team.deploy(3).change_request
    team.write_statuses()
    team.model_project.sync()
    assert team.get_decisions() == ["approved", None, None]
    fake_mlflow.faults.clear()
    request_sync(team.model_project.registry, by=team.scenario.oskar)
    team.write_statuses()
    assert team.get_decisions() == [
        f"replaced by {second.label}",
        f"replaced by {third.label}",
        "approved",
    ]
    assert team.get_decisions("change_request") == [first.label, second.label, third.label]


def test_lost_privilege_blocks_an_approved_promotion(team, server):
    """Unity Catalog has no metrics of a version without a logged model."""
    team.scenario.policy("gated", team.scenario.production, gates=[comparison_gate()])
    version = team.model_project.version(MODEL, 1)
    release = team.scenario.create_release(version.artifact_version)
    request = submit(release, team.scenario.production, reason="New.", by=factories.person("priya"))
    request = read_metrics_again(team, request)
    ModelVersion.objects.update(mlflow_model_id="")
    server.revoked |= {("CAN READ", "experiments"), "sagemaker-mlflow:GetRun"}
    assert (request.state, turn(request), request.state) == ("queued", None, "blocked")
    assert "account may not read them" in request.blocking[0]

    server.rules.append(lambda _: json_response({}, 503))
    assert (read_metrics_again(team, request).state, team.champion) == ("blocked", None)

    server.rules.clear()
    server.revoked.clear()
    assert (turn(read_metrics_again(team, request)).state, team.champion) == ("succeeded", 1)


def read_metrics_again(team, request):
    mark_metrics_due(ModelVersion.objects.filter(number=1))
    refresh_due_metrics(team.model_project.registry.pk)
    return reevaluate(request.number, by=get_system_user())

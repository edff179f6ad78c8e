"""The ways in which Unity Catalog differs from open source MLflow."""

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.errors import InvalidInput
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.delivery.references import build_reference, resolve_alias
from deployments.errors import InvalidTarget
from deployments.executors.alias.executor import EXECUTOR
from deployments.executors.port import PermanentError
from deployments.runner.deploy import run_deployment
from deployments.runner.model_metrics import refresh_due_metrics
from deployments.runner.model_plots import import_due_plots
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.clients.base import RegistryRejected
from models_registry.clients.connection import connect
from models_registry.clients.registries.mlflow.databricks.tags import decode_tags, encode_key
from models_registry.models import Finding, ModelVersion
from models_registry.retraining.version_linking import get_retraining_tag
from tests import factories
from tests.models_registry.managed.scenario import MODEL, connect_project, train
from tests.models_registry.registries.scenario import check
from tests.support.fake_databricks import CLIENT_ID, OAUTH_SECRET, TOKEN, WORKSPACE
from tests.support.mlflow_upstream import json_response

READ_PRIVILEGES = [("USE CATALOG", "prod"), ("USE SCHEMA", "prod.risk"), ("EXECUTE", MODEL)]


@pytest.fixture
def service():
    return "databricks"


def count_calls(server, endpoint):
    return sum(request.path.endswith(endpoint) for request in server.seen)


def test_shuffled_and_empty_pages_lose_nothing(project, server, anna):
    server.page_size = 2
    for name in "abcde":
        anna.model(f"prod.risk.{name}")
        anna.version(f"prod.risk.{name}")
    assert (project.sync().versions_seen, len(project.names)) == (8, 6)
    assert project.sync().sentence == "Sync complete: nothing new."


def test_searches_do_not_remove_aliases_or_tags(project, anna):
    anna.tag(MODEL, 1, "owner", "risk")
    anna.alias(MODEL, "candidate", 2)
    for _ in range(2):
        project.sync()
        assert project.version(MODEL, 1).tags == {"owner": "risk"}
        assert project.model(MODEL).aliases == {"candidate": 2}


def test_tags_of_requested_and_deployed_versions_are_read_again(team, anna):
    team.request(2)
    for number in (1, 2):
        anna.tag(MODEL, number, "note", "edited")
    team.model_project.sync()
    tags = [team.model_project.version(MODEL, number).tags for number in (1, 2)]
    assert tags == [{}, {"note": "edited"}]


def test_status_tags_are_written_once_and_corrected(team, server, anna):
    team.deploy(1)
    team.write_statuses()
    assert set(team.tags(1)) == {"gatehouse", "gatehouse_url"} | {
        f"gatehouse_production_{fact}" for fact in ("change_request", "decision", "url")
    }
    team.deploy(2)
    assert team.write_statuses() == ["replaced (production)", "deployed (production)", None]
    team.model_project.sync()
    assert team.model_project.version(MODEL, 1).tags["gatehouse"] == "replaced (production)"
    anna.tag(MODEL, 2, "gatehouse", "forged")
    team.model_project.sync()
    server.seen.clear()
    assert team.write_statuses()[1] == "deployed (production)"
    assert count_calls(server, "set-tag") == 1


def test_tag_keys_are_distinct_and_read_back():
    keys = [f"gatehouse.{name}.url" for name in ("eu", "eu-1", "eu--1", "url", "eu-decision")]
    keys += ["gatehouse", "gatehouse.url", "gatehouse.eu.change_request"]
    assert list(decode_tags({encode_key(key): "" for key in keys})) == keys


def test_retraining_tag_is_spelled_with_an_underscore(project, anna):
    anna.tag(MODEL, 1, "gatehouse_retraining_request", "abc")
    project.sync()
    assert get_retraining_tag(project.version(MODEL, 1)) == "abc"


def test_unfinished_version_waits(project, server):
    server.statuses = {(MODEL, 2): "FAILED_REGISTRATION", (MODEL, 3): "PENDING_REGISTRATION"}
    assert project.sync().versions_seen == 1
    del server.statuses[MODEL, 3]
    project.sync()
    assert project.version(MODEL, 3).digest_basis == "files"


def test_foundation_models_are_imported_only_by_name(project, anna):
    anna.model("system.ai.llama")
    project.change(name_pattern="*")
    project.sync()
    assert project.names == [MODEL]
    project.change(name_pattern="prod.*, system.ai.llama")
    project.sync()
    assert project.names == [MODEL, "system.ai.llama"]


def test_name_without_a_catalog_does_not_fail_the_sync(project):
    project.change(name_pattern="*")
    project.sync()
    project.hint("churn")
    assert project.state.result == "succeeded"


def test_creator_is_an_author(project, server):
    server.creator = "dana@example.com"
    project.sync()
    assert {"email": "dana@example.com"} in project.version(MODEL, 1).artifact_version.authors


def test_links_lead_to_the_workspace(project):
    project.sync()
    version = project.version(MODEL, 2)
    assert version.registry_url == f"{WORKSPACE}/explore/data/models/prod/risk/churn/version/2"
    assert version.run_url == f"{WORKSPACE}/ml/experiments/0/runs/{version.run_id}"


# ── credentials ─────────────────────────────────────────────────────────────────────────────────


def test_oauth_token_is_reused_and_renewed_during_a_sync(project, server):
    def expire_once(request):
        if request.path.endswith("runs/get"):
            server.rules.clear()
            server.tokens.clear()

    server.rules.append(expire_once)
    assert project.sync().result == "succeeded"
    assert project.version(MODEL, 1).trained_by == "anna"
    assert count_calls(server, "/oidc/v1/token") == 2


@pytest.mark.parametrize(
    ("secret", "message"),
    [
        ("dapi-old", "has not expired"),
        ("dapi-€", "Copy the token again"),
        (f"{CLIENT_ID}:wrong", "HTTP 401 (invalid_client)"),
    ],
)
def test_wrong_secret_is_named_but_not_shown(cached_credit, connection, secret, message):
    state = connect_project(cached_credit, connection._replace(secret=secret)).sync()
    assert (state.result, message in state.sentence) == ("refused", True)
    assert secret.rpartition(":")[2] not in state.sentence


@pytest.mark.parametrize("secret", [TOKEN, OAUTH_SECRET])
def test_storage_host_gets_no_credentials(cached_credit, connection, server, secret):
    connect_project(cached_credit, connection._replace(secret=secret)).sync()
    assert len(server.storage.seen) == 12
    for request in server.storage.seen:
        sent = f"{request.url} {request.headers}"
        assert "Authorization" not in sent
        assert not [token for token in server.tokens if token in sent]


@pytest.mark.parametrize("cause", ["no download URLs", "blocked storage host"])
def test_files_are_read_through_the_workspace_otherwise(project, server, cause):
    if cause == "no download URLs":
        server.has_download_urls = False
    else:  # only 127.0.0.1 is allowed
        server.storage.url = server.storage.url.replace("127.0.0.1", "localhost")
    project.sync()
    assert (project.version(MODEL, 1).digest_basis, server.storage.seen) == ("files", [])


# ── what cannot be read ─────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize("is_browsable", [False, True])
@pytest.mark.parametrize("privilege", READ_PRIVILEGES)
def test_lost_privilege_is_stated_and_no_deletion(team, server, privilege, is_browsable):
    team.deploy(1)
    server.revoked.add(privilege)
    server.browsable = is_browsable
    state = team.model_project.sync()
    assert (state.result, privilege[0] in state.sentence) == ("refused", True)
    assert [row.kind for row in team.poll() if "delet" in row.kind] == []
    assert team.health == "unverified"
    assert check(team.model_project.version(MODEL, 1)).integrity == "unknown"
    server.revoked.clear()
    check(team.model_project.version(MODEL, 1))
    assert (team.poll(), team.health, team.model_project.names) == ([], "in_sync", [MODEL])


def test_catalog_that_is_unbound_from_the_workspace_is_no_deletion(project, server):
    project.sync()
    server.unbound.add("prod")
    assert f"can no longer see {MODEL}" in project.sync().sentence
    assert check(project.version(MODEL, 1)).integrity == "unknown"
    assert (project.names, Finding.objects.count()) == ([MODEL], 0)


def test_unreadable_model_does_not_stop_the_others(team, server, anna):
    anna.model("prod.risk.secret")
    team.model_project.sync()
    server.revoked.add(("EXECUTE", "prod.risk.secret"))
    server.browsable = True
    train(anna)
    assert "Cannot read prod.risk.secret." in team.model_project.sync().sentence
    team.deploy(4)
    assert (team.poll(), team.health) == ([], "in_sync")


def test_unreadable_run_leaves_the_metrics_of_unity_catalog(project, server):
    server.revoked.add(("CAN READ", "experiments"))
    project.sync()
    version = project.version(MODEL, 1)
    assert ([row["value"] for row in version.metrics], version.parameters) == (
        [0.9],
        {"depth": "3"},
    )
    assert "some may belong to another one" in version.metric_remarks[0]
    assert "cannot read its experiment" in version.remarks[0]


def evaluate_later(project, anna, accuracy):
    version = project.version(MODEL, 1)
    anna.measure(version.run_id, version.mlflow_model_id, ("accuracy", accuracy, 1))
    return refresh(project)


def refresh(project):
    ModelVersion.objects.filter(number=1).update(metrics_due_at=timezone.now())
    refresh_due_metrics(project.registry.pk)
    return project.version(MODEL, 1)


def test_lost_access_to_the_run_is_a_failed_read_and_no_deletion(project, server, anna):
    project.sync()
    read_at = project.version(MODEL, 1).metrics_read_at
    server.revoked.add(("CAN READ", "experiments"))
    version = refresh(project)
    assert (version.metrics_read_at, "needs CAN READ" in version.metrics_error) == (read_at, True)
    assert (check(version).run_deleted_at, Finding.objects.count()) == (None, 0)
    assert [row["value"] for row in evaluate_later(project, anna, 0.3).metrics] == [0.3]
    assert "needs CAN READ" in refresh(project).metrics_error
    server.revoked.clear()
    version = evaluate_later(project, anna, 0.2)
    assert ([row["value"] for row in version.metrics], version.metrics_error) == ([0.2], "")


def test_later_metrics_come_from_unity_catalog_once_the_run_is_elsewhere(project, server, anna):
    project.sync()
    missing = json_response({"error_code": "RESOURCE_DOES_NOT_EXIST", "message": "No."}, 404)
    server.rules.append(lambda request: None if "/unity-catalog/" in request.path else missing)
    version = evaluate_later(project, anna, 0.3)
    assert [row["value"] for row in version.metrics] == [0.3]
    assert "come from Unity Catalog" in version.metric_remarks[0]


def test_refused_files_give_a_metadata_digest_that_copies_share(project, server, anna):
    denial = {"error_code": "PERMISSION_DENIED", "message": "The Files API is disabled."}
    server.rules.append(
        lambda request: json_response(denial, 403) if "/fs/" in request.path else None
    )
    project.sync()
    original = project.version(MODEL, 1)
    assert original.digest_basis == "record"
    assert "The Files API is disabled." in original.digest_sentence
    anna.model("prod.risk.copy")
    anna.version("prod.risk.copy", source=f"models:/{MODEL}/1", run_id=original.run_id)
    project.sync()
    assert project.version("prod.risk.copy", 1).digest == original.digest


def test_other_metastore_is_no_deletion(project, server, anna):
    project.sync()
    server.metastore_id = "metastore-2"
    anna.delete_model(MODEL)
    assert "another Unity Catalog metastore" in project.sync().sentence
    assert project.names == [MODEL]


def test_other_metastore_stops_deployments(team, server):
    team.deploy(1)
    request = team.request(2)
    server.metastore_id = "metastore-2"
    run_deployment(request.number, worker="celery@one")
    team.poll()
    assert (team.champion, team.live_state.is_known) == (1, False)


def test_reviewers_learn_that_plots_are_not_imported(project, client):
    project.sync()
    import_due_plots(project.registry.pk)
    client.force_login(factories.person("oskar"))
    page = client.get(reverse("models_registry:version", args=[project.version(MODEL, 3).pk]))
    assert "does not import plots from Databricks" in page.text


# ── deployment ──────────────────────────────────────────────────────────────────────────────────


def test_alias_with_capitals_is_rejected_everywhere(team):
    scenario = team.scenario
    with pytest.raises(InvalidTarget, match="only lowercase"):
        scenario.set_executor("alias", scenario.staging, alias="Champion")
    with pytest.raises(InvalidInput, match="only lowercase"):
        set_environment_alias(scenario.staging, "Champion", by=scenario.oskar)
    with pytest.raises(RegistryRejected, match="only lowercase"):
        connect(team.model_project.registry).set_alias(MODEL, "Champion", 1)
    assert team.champion is None


def test_workload_may_name_an_alias_with_capitals(team):
    team.deploy(1)
    team.model_project.sync()
    assert resolve_alias(team.version(1).artifact, "Champion") == "1"


def test_storage_reference_is_rejected(team):
    with pytest.raises(PermanentError, match="Bind its registry URI"):
        build_reference(team.version(1), "storage")
    scenario = team.scenario
    scenario.set_executor("manual", scenario.staging)
    spec = BindingSpec(workload="api", container="api", env_var="MODEL_URI", reference="storage")
    with pytest.raises(InvalidTarget, match="Bind its registry URI"):
        add_binding(scenario.staging, team.version(1).artifact, spec, by=scenario.oskar)


def test_connection_test_downloads_a_file(team, server):
    server.has_download_urls = False
    denial = json_response({"error_code": "PERMISSION_DENIED", "message": "No."}, 403)
    server.rules.append(lambda request: denial if "/fs/files/" in request.path else None)
    assert "Cannot read the files" in EXECUTOR.test(team.scenario.production.target).sentence


@pytest.mark.parametrize("pattern", [MODEL, "prod.risk.*"])
@pytest.mark.parametrize(
    ("privilege", "message"),
    [
        (("USE CATALOG", "prod"), "USE CATALOG on the catalog prod is missing"),
        (("USE SCHEMA", "prod.risk"), "USE SCHEMA on the schema prod.risk is missing"),
        (("OWNER", MODEL), f"Ownership of the model {MODEL} is missing"),
    ],
)
def test_connection_test_fails_without_a_privilege(team, server, pattern, privilege, message):
    team.model_project.change(name_pattern=pattern)
    server.revoked.add(privilege)
    with pytest.raises(PermanentError, match=message):
        EXECUTOR.test(team.scenario.production.target)


def test_connection_test_names_each_privilege_and_changes_nothing(team, server, anna, fake_mlflow):
    anna.model("prod.risk.secret")
    team.deploy(3)
    team.model_project.change(name_pattern=f"{MODEL}, prod.risk.secret")
    server.revoked |= {("APPLY TAG", MODEL), ("CAN READ", "experiments")}
    before = repr(fake_mlflow.export())
    server.revoked.add(("EXECUTE", "prod.risk.secret"))
    with pytest.raises(PermanentError, match=r"EXECUTE on .*secret.*APPLY TAG on .*CAN READ on"):
        EXECUTOR.test(team.scenario.production.target)
    server.revoked.remove(("EXECUTE", "prod.risk.secret"))
    assert "APPLY TAG on" in EXECUTOR.test(team.scenario.production.target).sentence
    assert repr(fake_mlflow.export()) == before
    assert not ModelVersion.objects.exclude(gone_at=None).exists()

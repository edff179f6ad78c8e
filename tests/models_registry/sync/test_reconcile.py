"""The full sync detects changes and deletions in MLflow and keeps all imported data."""

import pytest
from django.db import connection

from models_registry.actions import lease
from models_registry.clients.base import RegistryUnavailable
from models_registry.models import Finding, Intake, ModelVersion, RegisteredModel, SyncPhase
from models_registry.workers import registry_sync
from tests.audit.conftest import connected_as
from tests.models_registry.scenario import RegistryScenario, register_trained_version


def test_repeated_sync_writes_nothing(imported_model, django_assert_num_queries):
    before = list(ModelVersion.objects.order_by("pk").values()), imported_model.events()
    assert imported_model.sync().sentence == "Sync complete: nothing new."
    assert (list(ModelVersion.objects.order_by("pk").values()), imported_model.events()) == before


def test_deleted_version_is_kept_and_creates_finding(imported_model, anna):
    before = imported_model.version("credit-risk", 2)
    anna.delete_version("credit-risk", 2)
    assert imported_model.sync().sentence == "Sync complete: 1 deleted."
    version = imported_model.version("credit-risk", 2)
    assert version.gone_at is not None
    assert (version.source, version.run_id, version.files) == (
        before.source,
        before.run_id,
        before.files,
    )
    assert version.artifact_version == before.artifact_version
    assert imported_model.findings == ["version_deleted"]
    assert imported_model.events("models_registry.found")
    imported_model.sync()
    assert imported_model.findings == ["version_deleted"]


def test_deleted_model_is_kept_and_creates_finding(imported_model, anna):
    anna.delete_model("credit-risk")
    imported_model.sync()
    model = RegisteredModel.objects.get()
    assert model.gone_at is not None
    assert not model.versions.filter(gone_at=None).exists()
    assert imported_model.findings == ["model_deleted"]


def test_reused_model_name_becomes_new_artifact(imported_model, anna):
    anna.delete_model("credit-risk")
    anna.model("credit-risk")
    register_trained_version(anna)
    imported_model.sync()
    old, new = RegisteredModel.objects.order_by("pk")
    assert (old.gone_at is None, new.gone_at is None) == (False, True)
    assert new.artifact != old.artifact
    assert imported_model.findings == ["number_reused"]
    assert new.versions.get().number == 1


def test_renamed_model_keeps_its_artifact(imported_model, anna):
    artifact = imported_model.model("credit-risk").artifact
    anna.rename("credit-risk", "credit-score")
    imported_model.sync()
    model = imported_model.model("credit-score")
    assert (model.artifact, model.former_names) == (artifact, ["credit-risk"])
    assert imported_model.findings == ["model_renamed"]
    assert ModelVersion.objects.count() == 2
    register_trained_version(anna, "credit-score")
    imported_model.sync()
    assert imported_model.version("credit-score", 3).artifact_version.artifact == artifact


def test_external_alias_change_creates_finding_for_environment(imported_model, anna):
    anna.alias("credit-risk", "champion", 1)
    imported_model.sync()
    anna.alias("credit-risk", "champion", 2)
    imported_model.sync()
    anna.remove_alias("credit-risk", "champion")
    imported_model.sync()
    assert imported_model.findings == ["alias_set", "alias_moved", "alias_removed"]
    assert {finding.environment.name for finding in Finding.objects.all()} == {"production"}
    moved = Finding.objects.get(kind="alias_moved")
    assert moved.facts == {"alias": "champion", "before": 1, "after": 2}
    assert moved.version.number == 2
    assert (
        imported_model.events("models_registry.model_changed", "models_registry.found")
        == [
            "models_registry.found",
            "models_registry.model_changed",
        ]
        * 3
    )


def test_alias_without_environment_creates_finding_for_model_only(imported_model, anna):
    anna.alias("credit-risk", "shadow", 1)
    imported_model.sync()
    assert Finding.objects.get().environment is None
    assert imported_model.version("credit-risk").aliases == ["shadow"]


def test_aliases_present_at_first_import_create_no_findings(model_project, anna):
    anna.model("credit-risk")
    register_trained_version(anna)
    anna.alias("credit-risk", "champion", 1)
    model_project.sync()
    assert model_project.findings == []
    assert model_project.model("credit-risk").aliases == {"champion": 1}


def test_stage_change_creates_finding(imported_model, anna):
    anna.stage("credit-risk", 1, "Production")
    imported_model.sync()
    assert imported_model.version("credit-risk").stage == "Production"
    assert imported_model.findings == ["stage_changed"]


def test_tag_and_description_changes_create_events_but_no_findings(imported_model, anna):
    anna.tag("credit-risk", 1, "reviewed", "yes")
    anna.call("PATCH", "model-versions/update", name="credit-risk", version="1", description="new")
    anna.call("POST", "registered-models/set-tag", name="credit-risk", key="owner", value="risk")
    imported_model.sync()
    version = imported_model.version("credit-risk")
    assert (version.tags, version.description) == ({"reviewed": "yes"}, "new")
    assert imported_model.model("credit-risk").tags == {"owner": "risk"}
    assert imported_model.findings == []
    assert imported_model.events()[-2:] == [
        "models_registry.model_changed",
        "models_registry.version_changed",
    ]


def test_snapshot_ignores_later_changes(imported_model, anna):
    before = imported_model.version("credit-risk").snapshot_digest
    run_id = imported_model.version("credit-risk").run_id
    anna.call("POST", "runs/log-batch", run_id=run_id, params=[{"key": "late", "value": "1"}])
    anna.tag("credit-risk", 1, "x", "y")
    imported_model.sync(every_answer=True)
    version = imported_model.version("credit-risk")
    assert "late" not in version.parameters
    assert version.snapshot_digest == before


def test_version_deleted_during_sync_is_imported_completely(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    for _ in range(3):
        register_trained_version(anna)

    def delete(call, params):
        if call == "runs/get":
            fake_mlflow.after.clear()
            anna.delete_version("credit-risk", 2)

    fake_mlflow.after.append(delete)
    model_project.sync()
    assert model_project.sync().sentence == "Sync complete: 1 deleted."
    gone = model_project.version("credit-risk", 2)
    assert gone.gone_at is not None
    assert gone.trained_by == "anna"


@pytest.mark.parametrize("deleted_from", ["alpha", "beta"])
def test_deletion_during_pagination_does_not_skip_versions(
    model_project, anna, fake_mlflow, monkeypatch, deleted_from
):
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.VERSIONS_PER_PAGE", 3)
    for name in ("alpha", "beta", "gamma"):
        anna.model(name)
        for _ in range(3):
            anna.version(name)

    def delete(call, params):
        if call == "model-versions/search" and "filter" not in params:
            fake_mlflow.after.clear()
            anna.delete_version(deleted_from, 1)

    fake_mlflow.after.append(delete)
    model_project.sync()
    assert ModelVersion.objects.count() == (9 if deleted_from == "alpha" else 8)
    model_project.sync()
    assert ModelVersion.objects.filter(gone_at=None).count() == 8
    assert model_project.findings == (["version_deleted"] if deleted_from == "alpha" else [])


@pytest.mark.slow
def test_versions_added_during_pagination_are_imported_once(
    model_project, anna, fake_mlflow, monkeypatch
):
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.VERSIONS_PER_PAGE", 2)
    for name in ("alpha", "beta"):
        anna.model(name)
        for _ in range(3):
            anna.version(name)

    def add(call, params):
        if call == "model-versions/search" and "filter" not in params:
            fake_mlflow.after.clear()
            anna.version("alpha")
            anna.model("aaa")
            anna.version("aaa")

    fake_mlflow.after.append(add)
    model_project.sync()
    model_project.sync()
    assert ModelVersion.objects.count() == 8


def test_full_sync_detects_revert_of_change_seen_by_webhook(imported_model, anna):
    anna.tag("credit-risk", 1, "x", "1")
    imported_model.sync()
    anna.tag("credit-risk", 1, "x", "2")
    imported_model.hint("credit-risk")
    assert imported_model.version("credit-risk").tags == {"x": "2"}
    anna.tag("credit-risk", 1, "x", "1")
    imported_model.sync()
    assert imported_model.version("credit-risk").tags == {"x": "1"}


def test_only_one_worker_syncs_a_registry(imported_model):
    registry = lease.claim_sync_lease(imported_model.registry.pk, holder="first")
    assert not registry_sync.sync(imported_model.registry.pk)
    lease.report_sync_progress(registry, SyncPhase.VERSIONS, done=1, total=2, holder="first")
    assert imported_model.state.is_running
    lease.release_sync_lease(registry, holder="first")
    assert registry_sync.sync(imported_model.registry.pk)


def test_sync_resumes_after_worker_crash(model_project, anna, monkeypatch, fake_mlflow):
    monkeypatch.setattr("models_registry.workers.reconcile.BATCH_SIZE", 2)
    anna.model("credit-risk")
    for _ in range(5):
        register_trained_version(anna, files=False)

    report_progress = registry_sync.RegistryReconciler._report_progress

    def die_after_two_batches(self, phase, done=0, total=0):
        if phase == SyncPhase.RUNS and done == 4:
            raise KeyboardInterrupt
        report_progress(self, phase, done, total)

    with monkeypatch.context() as patched:
        patched.setattr(registry_sync.RegistryReconciler, "_report_progress", die_after_two_batches)
        with pytest.raises(KeyboardInterrupt):
            registry_sync.sync(model_project.registry.pk)
    assert ModelVersion.objects.count() == 4
    assert not registry_sync.sync(
        model_project.registry.pk
    )  # The dead worker still holds the lease.
    model_project.end_lease()
    before = len([1 for call, _ in fake_mlflow.calls if call == "runs/get"])
    assert registry_sync.sync(model_project.registry.pk)
    assert ModelVersion.objects.count() == 5
    assert len([1 for call, _ in fake_mlflow.calls if call == "runs/get"]) == before + 1


def test_superseded_worker_writes_nothing(model_project, anna, monkeypatch):
    anna.model("credit-risk")
    register_trained_version(anna)

    run = registry_sync.RegistryReconciler.sync_all

    def everything(self, **options):
        model_project.change(name_pattern="other")
        run(self, **options)

    monkeypatch.setattr(registry_sync.RegistryReconciler, "sync_all", everything)
    assert not registry_sync.sync(model_project.registry.pk)
    assert not ModelVersion.objects.exists()


@pytest.mark.slow
def test_no_transaction_is_open_during_mlflow_requests(
    transactional_db, fake_mlflow, anna, settings
):
    model_project = RegistryScenario.make(fake_mlflow.url)
    anna.model("credit-risk")
    register_trained_version(anna)
    open_counts = []

    def count_transactions(call, params):
        with connected_as("postgres") as observer, observer.cursor() as cursor:
            cursor.execute(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = %s AND xact_start IS NOT NULL"
                " AND pid <> pg_backend_pid() AND usename = 'gatehouse_app'",
                [connection.settings_dict["NAME"]],
            )
            open_counts.append(cursor.fetchone()[0])

    fake_mlflow.after.append(count_transactions)
    model_project.sync()
    assert model_project.version("credit-risk").intake == Intake.COMPLETE
    assert open_counts
    assert set(open_counts) == {0}


@pytest.mark.parametrize("mode", ["whole", "one by one"])
def test_models_that_swap_names_keep_their_artifacts(imported_model, anna, mode):
    anna.model("credit-score")
    anna.version("credit-score")
    imported_model.sync()
    before = {
        name: imported_model.model(name).artifact_id for name in ("credit-risk", "credit-score")
    }
    for old, new in (("risk", "x"), ("score", "risk"), ("x", "score")):
        anna.rename(f"credit-{old}", f"credit-{new}")
    if mode == "whole":
        imported_model.sync()
    else:
        imported_model.hint("credit-score")
    after = {
        name: imported_model.model(name).artifact_id for name in ("credit-risk", "credit-score")
    }
    assert after == {
        "credit-risk": before["credit-score"],
        "credit-score": before["credit-risk"],
    }
    assert imported_model.findings == ["model_renamed", "model_renamed"]
    assert imported_model.model("credit-score").former_names == ["credit-risk"]
    assert RegisteredModel.objects.count() == 2
    assert imported_model.sync().sentence == "Sync complete: nothing new."


def test_model_renamed_to_freed_name_keeps_its_artifact(imported_model, anna):
    anna.model("credit-score")
    imported_model.sync()
    before = {
        name: imported_model.model(name).artifact_id for name in ("credit-risk", "credit-score")
    }
    anna.rename("credit-score", "credit-worth")
    anna.rename("credit-risk", "credit-score")
    imported_model.sync()
    assert imported_model.names == ["credit-score", "credit-worth"]
    assert imported_model.model("credit-score").artifact_id == before["credit-risk"]
    assert imported_model.model("credit-worth").artifact_id == before["credit-score"]
    assert imported_model.findings == ["model_renamed", "model_renamed"]


def test_renamed_model_keeps_artifact_when_old_name_is_reused(imported_model, anna):
    artifact = imported_model.model("credit-risk").artifact
    anna.rename("credit-risk", "credit-score")
    anna.model("credit-risk")
    register_trained_version(anna, "credit-risk")
    imported_model.sync()
    assert imported_model.model("credit-score").artifact == artifact
    assert imported_model.model("credit-risk").artifact != artifact
    assert imported_model.findings == ["model_renamed"]
    assert ModelVersion.objects.filter(gone_at=None).count() == 3


@pytest.mark.parametrize("end", ["fails", "dies", "fails at a hint"])
def test_full_sync_detects_revert_of_change_seen_by_aborted_sync(
    imported_model, anna, fake_mlflow, monkeypatch, end
):
    anna.tag("credit-risk", 1, "x", "1")
    imported_model.sync()
    anna.tag("credit-risk", 1, "x", "2")
    with monkeypatch.context() as patched:
        if end == "dies":
            patched.setattr(registry_sync.RegistryReconciler, "_detect_deleted_models", die)
            with pytest.raises(KeyboardInterrupt):
                registry_sync.sync(imported_model.registry.pk)
            imported_model.end_lease()
        elif end == "fails":
            patched.setattr(registry_sync.RegistryReconciler, "_detect_deleted_models", unavailable)
            assert imported_model.sync().result == "errored"
        else:
            patched.setattr(
                registry_sync.RegistryReconciler, "_detect_deleted_versions", unavailable
            )
            imported_model.hint("credit-risk")
    assert imported_model.version("credit-risk").tags == {"x": "2"}
    anna.tag("credit-risk", 1, "x", "1")
    imported_model.sync()
    assert imported_model.version("credit-risk").tags == {"x": "1"}


def die(*_args, **_options):
    raise KeyboardInterrupt


def unavailable(*_args, **_options):
    raise RegistryUnavailable("MLflow went away.")


def test_lease_is_renewed_while_checking_many_deletions(imported_model, anna, monkeypatch):
    monkeypatch.setattr("models_registry.workers.reconcile.PROGRESS_INTERVAL", 2)
    for _ in range(3):
        register_trained_version(anna, files=False)
    imported_model.sync()
    for number in range(1, 6):
        anna.delete_version("credit-risk", number)
    updates = []
    registry_sync.sync(imported_model.registry.pk, tell=lambda *progress: updates.append(progress))
    assert [progress for progress in updates if progress[0] == SyncPhase.ABSENCES] == [
        (SyncPhase.ABSENCES, 0, 0),
        (SyncPhase.ABSENCES, 2, 5),
        (SyncPhase.ABSENCES, 4, 5),
    ]
    assert imported_model.state.sentence == "Sync complete: 5 deleted."

"""The plots of a model's evaluations."""

import pytest
from django.core.files.storage import storages
from django.utils import timezone

from models_registry.actions.request_metric_refresh import request_metric_refresh
from models_registry.models import ModelPlot, ModelVersion
from models_registry.sync.plots import MAX_BYTES, MAX_PLOTS
from releases.evidence.retention import prune_evidence, remove_pruned_files
from releases.evidence.storage import get_storage_path
from tests import factories
from tests.models_registry.metrics.scenario import comparison_gate
from tests.support.plots import build_png

pytestmark = pytest.mark.integration


@pytest.fixture
def team(make_team):
    return make_team(comparison_gate())


def log_plot(team, run_id, content=None, path="confusion_matrix.png"):
    team.writer.file(f"0/{run_id}/artifacts/{path}", content or build_png())


def read_version(team, version):
    return team.browser(team.ben).get(f"/model-versions/{version.pk}/").text


def is_shown(plot, page):
    return f'<img src="{plot.get_absolute_url()}"' in page


def test_later_evaluation_is_shown_beside_the_champion(team):
    champion, version = team.train(0.9), team.train(0.91)
    log_plot(team, champion.run_id)
    team.ship(team.submit(champion))
    request, run_id = team.submit(version), team.writer.run()
    team.writer.measure(run_id, version.mlflow_model_id, ("f1", 0.9, 0))
    log_plot(team, run_id, build_png(1))
    team.poll()
    for page in (team.read(request, team.ben), read_version(team, version)):
        assert is_shown(champion.plots.get(), page)
        assert is_shown(version.plots.get(), page)
        assert f"/#/experiments/0/runs/{version.run_id}" in page
    url = version.plots.get().get_absolute_url()
    response = team.browser(team.ben).get(url)
    assert (response.content, response["Content-Type"]) == (build_png(1), "image/png")
    assert response["X-Content-Type-Options"] == "nosniff"
    assert "default-src 'none'" in response["Content-Security-Policy"]
    assert team.browser(factories.person("outsider")).get(url).status_code == 404


def test_new_and_overwritten_plots_keep_the_approval_and_the_reviewed_image(team):
    version = team.train(0.9)
    log_plot(team, version.run_id)
    request = team.poll(team.submit(version))
    team.approve(request, team.ben)
    statement = request.statement_id
    log_plot(team, version.run_id, build_png(1))
    log_plot(team, version.run_id, build_png(2), "plots/roc.png")
    assert (team.poll(request).state, request.statement_id) == ("queued", statement)
    reviewed, newer, _ = version.plots.all()
    page = team.read(request, team.ben)
    assert (is_shown(reviewed, page), is_shown(newer, page)) == (True, False)
    assert "Replaced in MLflow after the decision." in page
    assert "Imported after the decision." in page
    assert is_shown(newer, read_version(team, version))


def test_unchanged_listing_is_downloaded_again_only_on_request(team, fake_mlflow):
    version = team.train(0.9)
    log_plot(team, version.run_id)
    team.poll()
    fake_mlflow.calls.clear()
    team.poll()
    assert "artifacts" not in dict(fake_mlflow.calls)
    request_metric_refresh(version, by=team.cai)
    team.poll()
    assert "artifacts" in dict(fake_mlflow.calls)
    assert version.plots.count() == 1


@pytest.mark.parametrize("case", ["trained", "measured", "MLflow 2"])
def test_plots_of_a_run_with_several_models_are_skipped(team, case):
    version, run_id = team.train(0.9), team.writer.run()
    if case == "trained":
        team.writer.logged_model(run_id := version.run_id)
    elif case == "measured":
        for row in (version, team.train(0.5)):
            team.writer.measure(run_id, row.mlflow_model_id, ("f1", 0.9, 0))
    else:
        for folder in (f"0/{run_id}/artifacts/a", f"0/{run_id}/artifacts/b"):
            team.writer.file(f"{folder}/MLmodel", b"flavors: {}")
            team.writer.version("credit", source=f"mlflow-artifacts:/{folder}", run_id=run_id)
        team.mlflow.sync()
        version = team.mlflow.version("credit", 2)
    log_plot(team, run_id)
    team.poll()
    assert not ModelPlot.objects.exists()
    assert "may show another model" in read_version(team, version)


def test_skipped_files_are_named(team):
    version = team.train(0.9)
    log_plot(team, version.run_id, b"<svg/>")
    log_plot(team, version.run_id, bytes(MAX_BYTES + 1), "roc_curve.png")
    for index in range(MAX_PLOTS + 1):
        log_plot(team, version.run_id, path=f"{index:02}.png")
    page = team.read(team.poll(team.submit(version)), team.ben)
    assert version.plots.count() == MAX_PLOTS
    assert "confusion_matrix.png: not a PNG or JPEG image." in page
    assert "roc_curve.png: larger than 5 MB." in page
    assert "20.png: over the limit of 20 plots." in page


@pytest.mark.parametrize("failure", [(500, b"{}"), (403, b"{}"), "close"])
def test_failed_download_blocks_nothing_and_is_retried(team, fake_mlflow, failure):
    version = team.train(0.9)
    log_plot(team, version.run_id)
    fake_mlflow.faults.append(lambda call, _: failure if call == "artifacts" else None)
    assert team.poll(team.submit(version)).state == "awaiting_approval"
    assert ModelVersion.objects.get().plot_remarks
    fake_mlflow.faults.clear()
    team.poll()
    assert (version.plots.count(), ModelVersion.objects.get().plot_remarks) == (1, [])


def test_deployed_version_gets_its_plots_after_an_upgrade(team):
    version = team.train(0.9)
    log_plot(team, version.run_id)
    team.ship(team.submit(version))
    ModelVersion.objects.update(plots_due_at=None, registered_at=None)
    team.poll()
    assert version.plots.exists()


def test_retention_deletes_the_file_once_no_request_is_open(team):
    version = team.train(0.9)
    log_plot(team, version.run_id, build_png(77))
    request = team.poll(team.submit(version))
    assert prune_evidence(None, timezone.now(), 10).number == 0
    team.ship(request)
    assert prune_evidence(None, timezone.now(), 10).number == 1
    remove_pruned_files()
    assert not storages["evidence"].exists(get_storage_path(version.plots.get().sha256))
    assert "Deleted at the end of its retention period" in team.read(request, team.ben)

"""What a snapshot verifies, and which differences are findings."""

import pytest
from django.apps import apps
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from deployments.models import SnapshotSource
from deployments.runner.deploy import run_deployment
from deployments.tasks import sweep
from models_registry.models import Finding
from tests import factories
from tests.assurance.change_report.report import run_check
from tests.deployments.sources.team import API, OTHER_DIGEST

DRIFT = [("changed_by_hand", "web-1/api")]


def test_snapshot_verifies_deployment(team):
    [api] = team.deploy("api")
    assert (team.health, team.get()["runs"]) == ("unverified", [])
    assert run_check("digests-compared").standing != "met"

    team.report({"digest": api.digest})

    assert (team.health, team.get()["verification"][0]["status"]) == ("in_sync", "compared")
    assert run_check("digests-compared").standing == "met"
    assert "reported by web-1" in team.get_page()
    assert "has not verified the live state" not in team.read(team.last_request, team.ann)


def test_unchanged_report_adds_no_rows(team):
    api, worker = team.deploy("api", "worker")
    extra = {"digest": OTHER_DIGEST, "uri": "redis"}
    team.report(api, worker, extra)
    before = {
        model: model._base_manager.count() for model in apps.get_models() if model._meta.managed
    }
    team.report(extra, worker, api, api)
    assert {model: model._base_manager.count() for model in before} == before


def test_query_count_does_not_depend_on_items(team):
    counts, versions = [], []
    for names in ("a", "bcdef"):
        versions += team.deploy(*names)
        team.report(*versions)
        with CaptureQueriesContext(connection) as queries:
            team.report(*versions)
        counts.append(len(queries))
    assert counts[0] == counts[1]


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"artifact": "api"},
        {"uri": "registry.example.com/api:hotfix"},
        {"uri": "mirror.example.org/api"},
    ],
)
def test_change_by_hand_is_one_finding_and_one_row(team, fields):
    [api] = team.deploy("api")
    team.report(api)
    for _ in range(2):
        assert team.report({"digest": OTHER_DIGEST, **fields})["differences"] == [
            "Drift detected: web-1/api"
        ]

    assert (team.findings, team.health, team.get()["runs"]) == (DRIFT, "problem", [])
    assert "Reported by" in team.get_page(f"/findings/{Finding.objects.get().pk}/")
    assert "drift" in team.get("/api/v1/inventory/", package="numpy")["unknown"][0]["codes"]
    team.report(api)
    assert (team.findings, team.health) == ([], "in_sync")
    assert [row["change_request"] for row in team.get_change_report()["results"]].count(None) == 1


def test_dry_run_records_nothing(team):
    before = Event.objects.count()
    result = team.report(
        {"digest": OTHER_DIGEST, "uri": "redis"}, dry_run=True, interval_seconds=604800
    )
    assert result["differences"] == ["Unbound workload: web-1/redis"]
    assert (Event.objects.count(), SnapshotSource.objects.count()) == (before, 0)


def test_growing_log_is_one_finding(team):
    for content in ("one", "two"):
        team.report({"digest": factories.digest(content), "uri": "file:///srv/app.log"})
    assert Finding.objects.count() == 1


def test_swapped_files_are_drift(team):
    api, worker = team.deploy("api", "worker", kind="file", uri="")
    team.report(
        {"artifact": "api", "digest": worker.digest}, {"artifact": "worker", "digest": api.digest}
    )
    assert team.findings == [*DRIFT, ("changed_by_hand", "web-1/worker")]


def test_previous_digest_is_allowed_only_during_rollout(team, wait):
    [old] = team.deploy("api")
    team.report(old)
    [new] = team.deploy("api")
    assert team.health == "unverified"
    sweep()
    assert "Not approved" not in team.get_page()
    team.report(old, new)
    assert (team.findings, team.health) == ([], "unverified")
    wait(minutes=16)
    for _ in range(2):
        team.report(old, new)
        assert (team.findings, team.health) == ([("not_running", "web-1/api")], "problem")
    assert all(row["change_request"] for row in team.get_change_report()["results"])


def test_rollout_ends_for_each_source(team):
    [old] = team.deploy("api")
    team.report(old, source="web-2")
    [new] = team.deploy("api")
    team.report(new)
    team.report(old, source="web-2")
    assert (team.findings, team.health, team.get()["runs"]) == ([], "unverified", [])
    team.report(new, source="web-2")
    assert team.health == "in_sync"
    team.report(old)
    assert team.findings == DRIFT
    assert "Not running as approved" not in team.get_page()  # web-2 does


def test_deployment_in_progress_allows_only_its_digests(team, wait):
    [old] = team.deploy("api")
    request = team.request(new := team.build("ben"))
    team.approve(request, team.cai)
    run_deployment(request.number, worker="celery@one")
    wait(minutes=30)
    team.report(old, new)
    team.report(old)
    team.report(new)
    assert (team.findings, team.get()["runs"]) == ([], [])
    team.report(team.build("ben"))
    assert team.findings == DRIFT


def test_platform_digest_and_sidecar_are_in_sync(team):
    platform = factories.digest("arm64")
    [api] = team.deploy("api", platform_digests={platform: "linux/arm64"})
    items = (
        {"digest": platform, "uri": api.uri},
        {"digest": OTHER_DIGEST, "uri": "docker.io/library/redis:7"},
    )
    team.report(*items)
    assert team.findings == [("unbound", "web-1/redis")]

    target = {"executor": "manual", "sidecars": "redis registry.example.com"}
    team.review(team.manager.put(f"{API}target/", target, format="json").json())
    team.report(*items)

    assert (team.findings, team.health) == ([], "in_sync")
    assert "Allowed sidecar" in team.get_page()
    team.report({"digest": OTHER_DIGEST, "uri": api.uri})
    assert team.findings == DRIFT


@pytest.mark.parametrize(("kind", "rows"), [("image", 0), ("file", 1)])
def test_missing_artifact_is_not_running(team, kind, rows):
    api, worker = team.deploy("api", "worker", kind=kind)
    team.report(api, worker)
    team.report(api)
    assert team.findings == [("not_running", "web-1/worker")]
    assert [row["change_request"] for row in team.get_change_report()["results"]].count(
        None
    ) == rows


def test_empty_report_and_other_source_resolve_no_drift(team):
    [api] = team.deploy("api")
    team.report({"digest": OTHER_DIGEST, "artifact": "api"})
    team.report(api, source="web-2")
    assert "was empty" in team.report()["why_not"]
    assert DRIFT[0] in team.findings


def test_version_of_other_project_is_not_named(team):
    hidden = factories.version(factories.project("billing"), "secret-service")
    team.report({"digest": hidden.digest})
    assert "secret-service" not in str(team.get())


def test_credentials_in_uri_are_not_stored(team):
    team.report(
        {"digest": OTHER_DIGEST, "uri": "https://ci:hunter2@files.example.com/a.jar?sig=hunter2"}
    )
    assert team.get()["observed"]["images"][0]["image"] == "https://files.example.com/a.jar"


@pytest.mark.parametrize(
    "fields",
    [
        {"source": "web 1"},
        {"interval_seconds": 0},
        {"interval_seconds": 10**9},
        {"artifacts": [{"digest": "latest"}]},
        {"artifacts": [{"digest": OTHER_DIGEST, "uri": "a" * 1001}]},
        {"artifacts": [{"digest": OTHER_DIGEST, "files": [{"digest": OTHER_DIGEST}] * 1000}]},
    ],
)
def test_invalid_report_stores_nothing(team, fields):
    [name] = fields
    assert name in str(team.report(status=400, **fields)["errors"])
    assert not SnapshotSource.objects.exists()

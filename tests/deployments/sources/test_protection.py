"""Who may send snapshots, and which changes to a source need a second person."""

import pytest

from catalog.errors import NotPermitted
from catalog.models import ApiToken, ConfigChange
from deployments.actions.record_live_state import record_live_state
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Cluster, Snapshot, SnapshotSource, Target
from deployments.observation.cache import NamespaceObservation, ObservationResult
from deployments.runner.watcher import acquire_leadership
from deployments.tasks import sweep
from tests import factories
from tests.deployments.sources.team import API, OTHER_DIGEST, PAGE, SnapshotTeam
from tests.support.api_clients import TokenClient, create_api_client

SETTINGS = f"{PAGE}settings/snapshots/"


def test_new_token_works_after_one_review(team):
    [api] = team.deploy("api")
    assert team.browser(team.ben).post(f"{SETTINGS}token/").status_code == 403
    page = team.browser(team.max).post(f"{SETTINGS}token/")
    host = TokenClient(page.context["token"])
    assert "not confirmed" in team.report(api, client=host, status=403)["detail"]
    assert not Snapshot.objects.exists()

    team.review({"config_change": ApiToken.objects.first().confirmation_id})

    team.report(api, client=host)
    assert not ConfigChange.objects.pending().exists()
    body = {"source": "web-1", "artifacts": []}
    assert (
        host.post(
            f"{API}snapshots/".replace("production", "staging"), body, format="json"
        ).status_code
        == 403
    )
    proposal = team.report(api, client=host, interval_seconds=7200, status=202)
    with pytest.raises(NotPermitted):
        team.review(proposal, by=team.max)


def test_person_and_build_token_cannot_report(team):
    team.report(client=team.reader, status=403)
    team.report(
        client=create_api_client(team.ci, ["read", "artifacts", "releases", "changes"]), status=403
    )


def test_only_a_reporter_gets_the_folders(team):
    path = f"{API}snapshots/folders/"
    other = create_api_client(factories.service_account(factories.project("billing"), "other").user)
    clients = team.host, team.reader, create_api_client(team.ci, ["read"]), other
    assert [row.post(path, {}, format="json").status_code for row in clients] == [
        200,
        403,
        403,
        404,
    ]


def test_watched_cluster_replaces_sources(db):
    team = SnapshotTeam(protected=False)
    team.report(*team.deploy("api"), {"digest": OTHER_DIGEST})
    cluster = Cluster.objects.create(name="main", server="http://127.0.0.1:1")
    set_target(
        team.production,
        TargetSpec(executor="manual", cluster=cluster, namespace="orders"),
        by=team.admin,
    )
    assert "watches production itself" in team.report(status=409)["detail"]
    assert (team.findings, team.get(f"{API}snapshot-sources/")["results"]) == ([], [])
    acquire_leadership("watcher")
    record_live_state(Target.objects.get(), ObservationResult(NamespaceObservation()))
    assert (team.get()["observed"]["is_known"], team.health, team.get()["runs"]) == (
        True,
        "unverified",
        [],
    )


def test_only_longer_interval_needs_review(team):
    [api] = team.deploy("api")
    team.report(api)
    assert team.report(api, interval_seconds=600)["interval_seconds"] == 600
    assert team.report(api)["interval_seconds"] == 600
    for _ in range(2):
        proposal = team.report({"digest": OTHER_DIGEST}, interval_seconds=7200, status=202)
    assert (SnapshotSource.objects.get().interval_seconds, len(team.findings)) == (600, 1)
    assert ConfigChange.objects.count() == 1
    team.review(proposal)
    assert team.report(api, interval_seconds=7200)["interval_seconds"] == 7200


def test_retiring_source_needs_review(team):
    [api] = team.deploy("api")
    team.report(api)
    team.report({"digest": OTHER_DIGEST, "artifact": "api"}, source="web-2")
    first, second = SnapshotSource.objects.all()

    proposal = team.propose(f"snapshot-sources/{second.pk}/retire/")
    assert team.health == "problem"
    assert OTHER_DIGEST in str(ConfigChange.objects.get().diff)
    team.review(proposal)
    assert team.health == "in_sync"

    team.browser(team.max).post(f"{SETTINGS}{first.pk}/retire/", {"reason": "Moved."})
    team.review({"config_change": ConfigChange.objects.pending().get().pk})
    assert (team.health, team.get()["observed"]["is_known"]) == ("unverified", False)
    team.report(api)
    assert team.health == "in_sync"


def test_new_source_does_not_avoid_review_of_interval(team):
    [api] = team.deploy("api")
    team.report(api, interval_seconds=604800, status=202)
    assert team.report(api)["interval_seconds"] == 86400
    team.report(api, interval_seconds=60)
    team.report(api, source="web-2", interval_seconds=7200, status=202)
    assert team.report(api, source="web-2")["interval_seconds"] == 3600


def test_unconfirmed_report_stops_counting_with_protection(db):
    team = SnapshotTeam(protected=False)
    [api] = team.deploy("api")
    team.project.environments.filter(name="staging").update(protected=True)
    team.report(
        api, client=TokenClient(team.browser(team.max).post(f"{SETTINGS}token/").context["token"])
    )
    assert team.health == "in_sync"
    team.protect()
    sweep()
    assert "not confirmed" in team.get()["observed"]["why_not"]


@pytest.mark.parametrize("is_retired", [True, False])
def test_interval_review_ends_when_its_source_changes(team, is_retired):
    [api] = team.deploy("api")
    for name in ("web-1", "web-2"):
        team.report(api, source=name)
        other = team.report(api, source=name, interval_seconds=7200, status=202)

    if is_retired:
        source = SnapshotSource.objects.get(name="web-1")
        team.review(team.propose(f"snapshot-sources/{source.pk}/retire/"))
    else:
        team.report(api, source="web-1", interval_seconds=600)

    assert ConfigChange.objects.pending().get().pk == other["config_change"]

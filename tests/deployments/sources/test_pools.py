"""Hosts that come and go."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from catalog.models import ConfigChange
from deployments.actions.accept_finding import accept_finding
from deployments.models import Snapshot, SnapshotSource
from deployments.tasks import sweep
from models_registry.models import Finding
from tests.deployments.sources.team import API, OTHER_DIGEST
from tests.deployments.sources.test_unverified_items import UNREADABLE, platform_of
from tests.deployments.sources.test_watched_time import is_watched

STRANGER = {"uri": "other.example/miner:1", "error": "No digest."}


def list_sources() -> list[str]:
    return [source.name for source in SnapshotSource.objects.active()]


def keep_reporting(team, wait, *items, source="web-2") -> None:
    """Report for longer than the other sources' interval."""
    for _ in range(3):
        wait(minutes=30)
        sweep()
        team.report(*items, source=source)


def test_replaced_host_needs_no_person(team, wait):
    [api] = team.deploy("api")
    team.report(api)
    wait(minutes=50)
    team.report(api, source="web-2")
    wait(minutes=20)
    assert team.health == "in_sync"

    team.report(api, source="web-2")

    assert (team.health, is_watched(), list_sources()) == ("in_sync", True, ["web-2"])
    assert not Snapshot.objects.filter(is_known=False).exists()
    assert not Event.objects.filter(type="deployments.source_overdue").exists()
    assert Event.objects.filter(type="deployments.source_retired").count() == 1
    assert not ConfigChange.objects.exists()


def test_rollout_that_replaces_hosts_is_verified(team, wait):
    [old] = team.deploy("api")
    team.report(old)
    [new] = team.deploy("api")
    team.report(new, source="web-2")
    wait(minutes=10)
    team.report(old)

    keep_reporting(team, wait, new)

    assert (team.findings, team.health, is_watched()) == ([], "in_sync", True)


def test_host_that_missed_the_rollout_needs_a_person(team, wait):
    [old] = team.deploy("api")
    team.report(old)
    [new] = team.deploy("api")
    wait(minutes=20)
    team.report(old)

    keep_reporting(team, wait, new)

    assert (team.findings, list_sources()) == ([("not_running", "web-1/api")], ["web-1", "web-2"])


def test_host_of_a_failed_deployment_is_replaced_by_the_next_one(team, wait):
    [old] = team.deploy("api")
    team.fail(new := team.build("ben"))
    wait(minutes=20)
    team.report(new)
    keep_reporting(team, wait, old)
    assert (len(team.findings), list_sources()) == (1, ["web-1", "web-2"])

    keep_reporting(team, wait, *team.deploy("api"))

    assert (team.findings, list_sources()) == ([], ["web-2"])


@pytest.mark.parametrize("case", ["platform", "unreadable", "stranger", "only stranger"])
def test_stopping_the_job_does_not_hide_an_unverified_item(team, wait, case):
    [api] = team.deploy("api")
    wait(minutes=1)
    items = {
        "platform": [platform_of(api)],
        "unreadable": [UNREADABLE],
        "stranger": [api, STRANGER],
        "only stranger": [STRANGER],
    }
    team.report(*items[case])

    keep_reporting(team, wait, api)

    assert (team.health, list_sources()) == ("problem", ["web-1", "web-2"])


@pytest.mark.parametrize("case", ["platform", "unreadable", "drift"])
def test_only_a_successor_that_verified_the_artifact_stands_in(team, wait, case):
    [api] = team.deploy("api")
    team.report(api)
    drift = {"artifact": "api", "digest": OTHER_DIGEST}
    items = {"platform": platform_of(api), "unreadable": UNREADABLE, "drift": drift}
    keep_reporting(team, wait, items[case])
    assert list_sources() == ["web-1", "web-2"]


@pytest.mark.parametrize("uri", ["quay.io/prometheus/sidecar:1", "public.example/logs/router:1"])
def test_pool_with_the_same_item_without_a_digest_needs_no_person(team, wait, uri):
    target = {"executor": "manual", "sidecars": "public.example/logs/router"}
    team.review(team.manager.put(f"{API}target/", target, format="json").json())
    items = *team.deploy("api"), {"uri": uri, "error": "No digest."}
    team.report(*items)
    keep_reporting(team, wait, *items)
    assert (list_sources(), team.health == "in_sync") == (["web-2"], "router" in uri)


@pytest.mark.parametrize(("minutes", "left"), [(None, []), (10, []), (20, ["web-2"])])
def test_pool_of_possible_platforms_needs_no_person(team, wait, minutes, left):
    [old] = team.deploy("api")
    team.report(platform_of(old))
    keep_reporting(team, wait, platform_of(old))
    assert (list_sources(), team.health) == (["web-2"], "unverified")
    [new] = team.deploy("api")
    if minutes:
        wait(minutes=minutes)
        team.report(platform_of(old), source="web-2")

    keep_reporting(team, wait, platform_of(new), source="web-3")

    assert list_sources() == [*left, "web-3"]


def test_page_names_the_hosts_that_were_retired_automatically(team, wait):
    note = "Retired automatically in the last 7 days"
    [api] = team.deploy("api")
    team.report(api)
    keep_reporting(team, wait, api)
    assert "web-1." in team.get_page().partition(note)[2]
    team.report(api)
    assert note not in team.get_page()
    keep_reporting(team, wait, api)
    wait(days=8)
    assert note not in team.get_page()


def test_starting_and_stopping_hosts_leave_no_gap(team, wait):
    [api] = team.deploy("api")
    team.report(api)
    assert team.report(source="web-2")["why_not"] == ""
    team.report(api, source="web-2")
    assert team.report()["why_not"] == ""
    team.report(source="never-started")

    keep_reporting(team, wait, api)

    assert (team.findings, team.health, list_sources()) == ([], "in_sync", ["web-2"])


def test_artifact_without_another_host_is_unwatched(team, wait):
    api, worker = team.deploy("api", "worker")
    team.report(api, worker)
    keep_reporting(team, wait, api)
    assert "web-1 is overdue" in team.get()["observed"]["why_not"]
    assert (team.health, is_watched()) == ("problem", False)

    team.report(worker, source="jobs")

    assert (team.health, list_sources()) == ("in_sync", ["jobs", "web-2"])


def test_silent_pool_is_unwatched_after_its_last_host(team, wait):
    [api] = team.deploy("api")
    team.report(api)
    wait(minutes=30)
    team.report(api, source="web-2")
    wait(hours=3)
    sweep()
    assert (team.health, list_sources()) == ("problem", ["web-1", "web-2"])

    team.report(api, source="web-3")

    assert [round(gap["seconds"] / 600) for gap in team.get_change_report()["unwatched"]] == [12]
    assert (team.health, list_sources()) == ("in_sync", ["web-3"])


@pytest.mark.parametrize("change", ["replaced", "accepted", "added", "removed"])
def test_stopping_the_job_does_not_hide_drift(team, wait, change):
    api, worker = team.deploy("api", "worker", kind="file", uri="")
    team.report(api, worker)
    others = {"added": [api, {"digest": OTHER_DIGEST}], "removed": []}
    team.report(worker, *others.get(change, [{"artifact": "api", "digest": OTHER_DIGEST}]))
    if change == "accepted":
        accept_finding(Finding.objects.get(), reason="Known.", by=team.ann)

    keep_reporting(team, wait, api, worker)

    assert (len(team.findings), team.health, list_sources()) == (1, "problem", ["web-1", "web-2"])


def test_replacement_ends_a_review_of_the_retirement(team, wait):
    [api] = team.deploy("api")
    team.report(api)
    team.propose(f"snapshot-sources/{SnapshotSource.objects.get().pk}/retire/")
    keep_reporting(team, wait, api)
    assert not ConfigChange.objects.pending().exists()


def test_query_count_does_not_depend_on_hosts(team):
    [api] = team.deploy("api")
    counts = []
    for names in ("ab", "cdefg"):
        for name in names:
            team.report(api, source=name)
        with CaptureQueriesContext(connection) as queries:
            team.report(api, source="a")
        counts.append(len(queries))
    assert counts[0] == counts[1]


def test_dataset_needs_no_host_and_is_not_verified(team):
    team.deploy("customers", kind="dataset", uri="s3://data/customers")
    [api] = team.deploy("api")

    assert team.report(api)["why_not"] == ""

    assert (is_watched(), team.health) == (True, "unverified")
    assert [run["artifact"] for run in team.get()["runs"]] == ["api"]
    assert "Not fully verified" in team.get_page()

"""Items that are neither verified nor drift."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.accept_finding import accept_finding
from deployments.runner.deploy import run_deployment
from models_registry.models import Finding
from tests import factories
from tests.deployments.sources.team import OTHER_DIGEST
from tests.deployments.sources.test_drift import DRIFT
from tests.support.oci_registry import get_registry, requires_registry, unique_path

UNREADABLE = {"artifact": "api", "error": "Cannot read the file."}


def platform_of(version, name="amd64") -> dict:
    return {"uri": version.uri, "digest": factories.digest(f"{version.digest} {name}")}


def count_outside_changes(team) -> int:
    return [row["change_request"] for row in team.get_change_report()["results"]].count(None)


def test_one_item_is_unknown_and_the_rest_is_compared(team):
    api, worker, mailer = team.deploy("api", "worker", "mailer")
    team.report(api, worker, mailer)

    result = team.report(UNREADABLE, worker, {"artifact": "mailer", "digest": OTHER_DIGEST})

    assert result["unverified"] == ["web-1/api is not verified. Cannot read the file."]
    assert result["why_not"] == result["unverified"][0]
    assert team.findings == [("changed_by_hand", "web-1/mailer")]
    assert [run["artifact"] for run in team.get()["runs"]] == ["worker"]
    page = team.browser(team.admin).get("/projects/orders/environments/production/")
    statuses = [row.status for row in page.context["artifacts"] if row.approved]
    assert statuses == ["not_compared", "drifted", "as_approved"]


@pytest.mark.parametrize("item", [{}, {"uri": "redis:7"}, {"uri": "file:///srv/other"}])
def test_unknown_item_is_no_all_clear(team, item):
    [api] = team.deploy("api")
    assert team.report(api, {**item, "error": "No digest."})["why_not"]
    assert (team.findings, team.health) == ([], "unverified")


def test_unknown_item_resolves_no_drift(team):
    [api] = team.deploy("api")
    changed = {"artifact": "api", "digest": OTHER_DIGEST}
    for items in (
        [changed],
        [UNREADABLE],
        [UNREADABLE, changed],
        [{**UNREADABLE, "digest": api.digest}],
    ):
        team.report(*items)
        assert team.findings == DRIFT
    assert Finding.objects.count() == 1


def test_item_needs_a_digest_or_an_error(team):
    assert "digest" in str(team.report({"artifact": "api"}, status=400)["errors"])


def test_unknown_platform_is_not_an_outside_change(team, wait):
    [old] = team.deploy("api")
    assert "Connect the image's registry" in team.report(platform_of(old))["why_not"]
    request = team.request(new := team.build("ben"))
    team.approve(request, team.cai)
    run_deployment(request.number, worker="celery@one")
    team.report(platform_of(old), platform_of(new))
    wait(minutes=30)
    team.report(platform_of(new))

    assert (team.findings, team.get()["runs"], count_outside_changes(team)) == ([], [], 0)
    assert team.health == "unverified"
    assert "Not verified" in team.get_page()


def test_platform_of_first_deployment_in_progress_is_no_change(team):
    request = team.request(api := team.build("ben"))
    team.approve(request, team.cai)
    run_deployment(request.number, worker="celery@one")
    team.report(platform_of(api))
    assert team.findings == []


def test_platform_changes_only_with_a_deployment(team, wait):
    [api] = team.deploy("api")
    wait(minutes=20)
    team.report(platform_of(api))
    for _ in range(2):
        team.report(platform_of(api, "changed by hand"))
        assert team.findings == DRIFT
    [new] = team.deploy("api")
    wait(minutes=20)
    team.report(platform_of(new))
    assert count_outside_changes(team) == 1


@pytest.mark.parametrize(
    "case", ["registered", "other repository", "matched before", "known platforms"]
)
def test_digest_that_cannot_be_a_platform_is_drift(team, case):
    platforms = {OTHER_DIGEST: "linux/arm64"} if case == "known platforms" else {}
    [api] = team.deploy("api", platform_digests=platforms)
    item = platform_of(api)
    if case == "registered":
        item["digest"] = team.build("ben").digest
    elif case == "other repository":
        item["uri"] = "elsewhere.example/api"
    elif case == "matched before":
        team.report(api)
    team.report(item)
    assert team.findings == DRIFT


def test_one_host_reports_the_index_and_another_a_platform(team):
    [api] = team.deploy("api")
    team.report(api, source="vm")
    assert "Connect the image's registry" in team.report(platform_of(api))["why_not"]
    assert (team.findings, team.health, count_outside_changes(team)) == ([], "unverified", 0)


def test_retirement_does_not_forget_that_a_host_matched(team, wait):
    [api] = team.deploy("api")
    team.report(api)
    wait(minutes=80)
    team.report(api, source="web-2")
    team.report(platform_of(api))
    assert team.findings == DRIFT


def test_return_to_the_possible_platform_resolves_drift(team, wait):
    [api] = team.deploy("api")
    wait(minutes=20)
    for name in ("amd64", "changed by hand", "amd64"):
        team.report(platform_of(api, name))
    assert (team.findings, team.health, count_outside_changes(team)) == ([], "unverified", 1)


def test_deployment_does_not_resolve_a_digest_that_stays(team, wait):
    [api] = team.deploy("api")
    wait(minutes=20)
    team.report(platform_of(api))
    team.report(changed := platform_of(api, "changed by hand"))
    team.deploy("api")
    team.report(changed)
    assert team.findings == DRIFT


@requires_registry
@pytest.mark.parametrize("platforms", [["linux/amd64"], []])
def test_connecting_the_registry_needs_no_new_deployment(team, platforms):
    image = get_registry().push_image(unique_path("api"), platforms=platforms)
    team.deploy("api", uri=image.uri, digest=image.digest)
    item = {"uri": image.uri, "digest": image.platforms.get("linux/amd64", OTHER_DIGEST)}
    assert team.report(item)["unverified"]

    get_registry().configure(team.project)

    assert team.report(item)["unverified"] == []
    assert (team.health, team.findings) == (("in_sync", []) if platforms else ("problem", DRIFT))


@pytest.mark.parametrize("case", ["same", "new digest", "expired"])
def test_dry_run_matches_the_report_at_an_accepted_place(team, wait, case):

    team.deploy("api", "worker")
    item = {"artifact": "api", "digest": OTHER_DIGEST}
    team.report(item)
    until = timezone.now() + timedelta(minutes=30)
    accept_finding(Finding.objects.get(), reason="Known.", until=until, by=team.ann)
    wait(minutes=40 if case == "expired" else 1)
    item |= {"digest": factories.digest("again")} if case == "new digest" else {}

    preview = team.report(item, dry_run=True)
    assert Finding.objects.get().state == "accepted"
    result = team.report(item)

    assert result["differences"] == ([] if case == "same" else ["Drift detected: web-1/api"])
    assert preview | {"reported_at": ""} == result | {"reported_at": ""}

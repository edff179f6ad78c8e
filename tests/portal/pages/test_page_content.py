"""Content of the inbox, project, change request and search pages."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.update_project import update_project
from catalog.models import get_system_user
from deployments.live_state.deployed_versions import get_deployed_state, get_deployed_states
from deployments.tasks import sweep
from portal.change_requests.decision import build_decision_panel
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.diff import build_diff_rows
from portal.change_requests.next_step import get_next_step
from portal.change_requests.progress import build_step_rows
from portal.change_requests.statement import format_statement_fields
from portal.inbox.query import count_pending_tasks
from releases.actions.reevaluate import reevaluate
from releases.changes.list_rows import (
    LIST_RELATED_FIELDS,
    build_request_row,
    describe_needed_approval,
    get_change_request_url,
    load_request_summaries,
    summarize_blockers,
)
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from tests import factories
from tests.portal.pages.sample_project import FAILED, World


def load_detail(change_request, username="vera"):
    return ChangeRequestDetail.load(change_request.number, factories.person(username))


# Inbox


def test_inbox_sorts_by_risk_then_newest_first(world, as_):
    low_risk = World.make("newsletter")
    update_project(low_risk.project, risk_tier="low", by=factories.admin())
    old, new = world.request(), world.request()
    low = low_risk.request()
    urgent = low_risk.request(kind="emergency")
    text = as_("sofia").get("/").content.decode()
    positions = [text.index(f"<span>{request.label}</span>") for request in (urgent, new, old, low)]
    assert positions == sorted(positions)
    assert "(4)" in text  # in the title
    assert 'class="gh-count">4<' in text


def test_inbox_lists_only_requests_that_need_the_users_approval(world, as_):
    waiting = world.request()
    assert "Review for Security" in as_("sofia").get("/").content.decode()
    world.approve(waiting, "sofia")
    assert "No pending tasks" in as_("sofia").get("/").content.decode()
    assert "No pending tasks" in as_("vera").get("/").content.decode()


def test_request_summaries_match_rows_built_from_models(world):
    world.deployed(), world.reject(world.request()), world.request()
    world.request(world.release(tested=False))
    requests = ChangeRequest.objects.select_related(*LIST_RELATED_FIELDS).order_by("-number")
    assert [build_request_row(request) for request in load_request_summaries(requests)] == [
        build_request_row(request) for request in requests
    ]
    expected = [
        (summarize_blockers(request), describe_needed_approval(request, factories.person("sofia")))
        for request in requests
    ]
    assert [
        (summarize_blockers(request), describe_needed_approval(request, factories.person("sofia")))
        for request in load_request_summaries(requests)
    ] == expected
    assert load_request_summaries(ChangeRequest.objects.none()) == []


def test_inbox_count_matches_pending_requests(world):
    world.approve(world.request(), "sofia")
    world.request()
    counts = {}
    for username in ("admin", "sofia", "tom", "vera", "priya"):
        user = factories.person(username)
        pending = ChangeRequest.objects.visible_to(user).waiting_for(user)
        counts[username] = count_pending_tasks(user)
        assert counts[username] == pending.count()
    assert counts["sofia"] == 1


def test_inbox_is_paginated(world, as_):
    for _ in range(21):
        world.request()
    client = as_("sofia")
    assert "?page=2" in client.get("/").content.decode()
    second = client.get("/?page=2").content.decode()
    assert second.count(">Review for Security") == 1
    assert client.get("/?page=99").status_code == 200
    assert client.get("/?page=x").status_code == 200


def test_blocked_requests_show_their_reason_to_the_requester(world, as_):
    world.reject(world.request())
    world.deployed(result="failed")
    world.request(world.release(tested=False))
    expired = world.request()
    ChangeRequest.objects.filter(pk=expired.pk).update(expires_at=timezone.now())
    reevaluate(expired.number, by=get_system_user())
    text = as_("priya").get("/").content.decode()
    assert "Blocked or unsuccessful" in text
    assert "Not before the audit." in text
    assert "as the runbook says" in text
    assert "No JUnit report" in text
    assert "The request expired before it received all required approvals." in text
    assert "Blocked or unsuccessful" not in as_("sofia").get("/").content.decode()


def test_user_without_a_role_sees_an_empty_state(world, as_):
    assert "You are not a member of any project" in as_("olga").get("/").content.decode()
    assert "You are not a member of any project" in as_("olga").get("/projects/").content.decode()


# Deployed versions


def test_deployed_state_combines_artifacts_from_several_releases(world):
    both = world.deployed(world.request(world.release(world.version(), world.version("worker"))))
    api = world.version()
    one = world.deployed(world.request(world.release(api)))
    now = get_deployed_state(world.staging.pk)
    assert now.release == one.release.version
    running = now.by_artifact
    assert running["payments-api"].version == api.version
    assert running["worker"].release == both.release.version
    (row,) = [
        row
        for row in build_diff_rows(load_detail(world.request(world.release())))
        if row.name == "worker"
    ]
    assert (row.change, row.kind) == ("unchanged", "not in this release, unchanged")


def test_failed_deployment_does_not_change_the_deployed_state(world):
    good = world.deployed()
    world.deployed(result="failed")
    states = dict(get_deployed_states(world.project.environments.order_by("position")))
    assert states[world.staging].release == good.release.version
    assert states[world.production].release == ""


def test_deployed_request_is_compared_with_the_previous_deployment(world):
    first = world.deployed()
    second = world.deployed()
    (row,) = build_diff_rows(load_detail(second))
    assert row.old == first.release.items.get().artifact_version.digest
    assert row.change == "changed"
    (row,) = build_diff_rows(load_detail(first))
    assert (row.change, row.old) == ("added", "")


def test_metrics_are_compared_with_the_deployed_version(world):
    champion, challenger = world.version(), world.version()
    world.evidence(champion, {"auc": 0.81, "data": {"rows": 1000}, "old_only": 1})
    world.evidence(challenger, {"auc": 0.8342, "data": {"rows": 1000}, "fair": True})
    world.deployed(world.request(world.release(champion)))
    rows = build_diff_rows(load_detail(world.request(world.release(challenger))))
    metrics = {row.name: (row.change, row.old, row.new) for row in rows[1:]}
    assert metrics == {
        "auc": ("changed", "0.81", "0.8342"),
        "fair": ("added", "", "yes"),
        "old only": ("removed", "1", ""),
    }


# Change request page


@pytest.mark.parametrize(
    ("username", "title"),
    [("sofia", "Needs your approval"), ("vera", "Waiting for approvals")],
)
def test_next_step_depends_on_the_viewer(username, title, world):
    assert get_next_step(load_detail(world.request(), username)).title == title


def test_next_step_names_the_pending_approvers(world):
    reasons = get_reasons(world.request(), Effect.APPROVAL)
    assert [(reason.message, reason.who) for reason in reasons] == [
        ("Engineering: 0 of 1 approvals.", "Tom Becker"),
        ("Security: 0 of 1 approvals.", "Sofia Marino"),
    ]


def test_next_step_of_a_replaced_request_links_to_its_replacement(world):
    first, second = world.deployed(), world.deployed()
    step = get_next_step(load_detail(first))
    assert step.action_label == f"View {second.label}"


def test_scheduled_request_shows_its_start_time(world):
    when = timezone.now() + timedelta(days=2)
    scheduled = world.approve(world.request(not_before=when))
    assert scheduled.state == "scheduled"
    step = get_next_step(load_detail(scheduled))
    assert f"{when.day} {when:%b %Y, %H:%M} UTC" in step.text


def test_rollback_and_rolled_back_request_link_to_each_other(world, as_):
    oldest, first, second = world.deployed(), world.deployed(), world.deployed()
    rollback = world.deployed(world.request(first.release, kind="rollback"))
    world.deployed(world.request(oldest.release, kind="rollback"))
    second.refresh_from_db()
    assert second.state == "rolled_back"
    pages = [
        as_("vera").get(get_change_request_url(item.number)) for item in (first, second, rollback)
    ]
    texts = [" ".join(page.content.decode().split()) for page in pages]
    assert ["Rollback request:" in item for item in texts] == [True, True, True]
    assert (
        f'Rollback request: <a href="{get_change_request_url(rollback.number)}">{rollback.label}</a>.'
        in texts[1]
    )
    assert (
        f'rolls back <a href="{get_change_request_url(second.number)}">{second.label}</a>.'
        in texts[2]
    )


def test_every_statement_field_is_displayed(world):
    waiting = world.request()
    fields = dict(format_statement_fields(load_detail(waiting)))
    assert waiting.release.content_digest in fields["Release"]
    assert fields["Environment"] == "staging, staging"
    assert fields["Deployment target"].startswith("manual deployment, revision")
    assert "payments-standard version 1" in fields["Policy"]
    assert fields["Change type"] == "promotion"
    gate = fields[f"Gate tests for {waiting.release.items.get()}"]
    assert gate.startswith("pass, evidence sha256:")
    document_fields = set(waiting.statement.document) - {
        "statement",
        "change_request",
        "project",
        "gates",
    }
    assert len([name for name in fields if not name.startswith("Gate ")]) == len(document_fields)


@pytest.mark.parametrize(
    ("target", "description"),
    [
        (
            {
                "executor": "kubernetes", "revision": 3, "namespace": "pay", "cluster": "eu",
                "bindings": [{"artifact": "payments-api", "kind": "Deployment", "workload": "api",
                              "container": "app"}],
            },
            "namespace pay in cluster eu, revision 3: payments-api runs in api/app",
        ),
        (
            {"executor": "webhook", "revision": 2, "url": "https://deploy.example.com/hook"},
            "webhook https://deploy.example.com/hook, revision 2",
        ),
        ({"executor": "none", "revision": 0}, "no deployment target"),
    ],
)  # fmt: skip
def test_statement_describes_the_deployment_target(target, description, world):
    detail = load_detail(world.request())
    detail.change_request.statement.document["target"] = target
    assert dict(format_statement_fields(detail))["Deployment target"] == description
    description = build_diff_rows(detail)[0].kind
    assert description.endswith("Deployment api, container app") == (
        target["executor"] == "kubernetes"
    )


def test_unevaluated_request_has_no_statement(world, as_):
    fresh = world.request()
    ChangeRequest.objects.filter(pk=fresh.pk).update(
        state="checking", statement=None, policy_version=None, rules=[], waiting_for=[]
    )
    fresh.gate_results.all().delete()
    detail = load_detail(fresh)
    assert format_statement_fields(detail) == []
    assert get_next_step(detail).title == "Evaluating gates"
    url = reverse("portal:change-request", args=[fresh.number])
    text = as_("tom").get(url, {"tab": "evidence"}).text
    assert "The approval statement is available after the gates are evaluated." in text
    assert 'id="cr-approvals"' not in as_("tom").get(url).text


@pytest.mark.parametrize(
    ("changes", "title"),
    [
        ({"tries": 3}, "The deployment target is not responding"),
        ({"reason": "The image cannot start."}, "Rolling back"),
        ({}, "Deploying to staging"),
    ],
)
def test_next_step_describes_a_deployment_in_progress(changes, title, world):
    started = world.start_deployment(world.request()).change_request
    detail = load_detail(started)
    assert get_next_step(detail).title == "Waiting for the deployment result"
    detail.deployment.state = "running"
    for name, value in changes.items():
        setattr(detail.deployment, name, value)
    assert get_next_step(detail).title == title


def test_unknown_deployment_result_is_not_shown_as_failed(world):
    started = world.start_deployment(world.request())
    time_out_deployment(started)
    detail = load_detail(started.change_request)
    assert detail.change_request.state == "errored"
    assert get_next_step(detail).title == "Deployment result unknown"
    assert [step.state for step in build_step_rows(detail)] == ["errored"]


def time_out_deployment(deployment):
    type(deployment).objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()


@pytest.mark.parametrize(
    ("username", "reason"),
    [
        ("vera", "None of your roles in staging qualifies"),
        ("tom", "Your approval stays valid unless the approval statement changes."),
        ("tessa", "All approval rules that include you are already met."),
    ],
)
def test_review_panel_explains_why_the_user_cannot_approve(username, reason, world):
    factories.member("tessa", world.project, "developer")
    waiting = world.approve(world.request(), "tom")
    assert reason in build_decision_panel(load_detail(waiting, username)).unavailable_reason


def test_review_panel_shows_that_a_request_is_fully_approved(world):
    factories.member("tessa", world.project, "developer")
    queued = world.approve(world.request())
    assert build_decision_panel(load_detail(queued, "tessa")).title == "Fully approved"


def test_gate_links_to_release_level_evidence(world, as_):
    version = world.version()
    release = world.release(version, tested=False)
    evidence = world.evidence(release)
    waiting = world.request(release)
    page = reverse("releases:release", args=["payments", release.version])
    text = as_("tom").get(reverse("portal:change-request", args=[waiting.number])).content.decode()
    assert f"{page}#evidence-{evidence.pk}" in text
    assert f'id="evidence-{evidence.pk}"' in as_("tom").get(page).content.decode()


def test_blocked_request_shows_its_gates_and_evidence(world, as_):
    version = world.version()
    world.evidence(version, FAILED)
    blocked = world.request(world.release(version, tested=False))
    text = as_("tom").get(reverse("portal:change-request", args=[blocked.number])).content.decode()
    assert "All tests passed" in text
    evidence = version.evidence.get()
    assert (
        f"{reverse('releases:artifact-version', args=[version.pk])}#evidence-{evidence.pk}" in text
    )


def test_invalidated_approval_is_shown_with_its_reason(world, as_):
    waiting = world.approve(world.request(), "tom")
    world.evidence(waiting.release.items.get().artifact_version, FAILED)
    reevaluate(waiting.number, by=get_system_user())
    text = as_("vera").get(reverse("portal:change-request", args=[waiting.number])).content.decode()
    assert "Other reviews" in text
    assert "The gate tests for payments-api" in text


def test_audit_log_link_requires_permission(world, as_):
    url = reverse("portal:change-request", args=[world.request().number]) + "?tab=activity"
    assert "View in audit log" in as_("audrey").get(url).content.decode()
    assert "View in audit log" not in as_("tom").get(url).content.decode()


# Lists and search


def test_request_list_can_be_filtered_by_state_and_environment(world, as_):
    waiting = world.request()
    rejected = world.reject(world.request(environment=world.production))
    url = reverse("releases:change-requests", args=["payments"])
    client = as_("vera")

    def get_labels(query):
        text = client.get(f"{url}?{query}").content.decode()
        return [
            request.label
            for request in (waiting, rejected)
            if f"<span>{request.label}</span>" in text
        ]

    assert get_labels("") == [waiting.label, rejected.label]
    assert get_labels("state=open") == [waiting.label]
    assert get_labels("state=rejected") == [rejected.label]
    assert get_labels("environment=production") == [rejected.label]
    assert get_labels("state=nonsense") == [waiting.label, rejected.label]
    assert "No matching change requests" in client.get(f"{url}?state=failed").content.decode()


@pytest.mark.parametrize(
    "query", ["before=x", "after=%00", "before=99999999999999999999", "after=-1"]
)
def test_invalid_cursor_shows_the_first_page(query, world, as_):
    label = world.request().label
    url = reverse("releases:change-requests", args=["payments"])
    response = as_("vera").get(f"{url}?{query}")
    assert response.status_code == 200
    assert label in response.content.decode()


def test_search_finds_labels_versions_digests_and_commits(world, as_):
    waiting = world.request()
    version = waiting.release.items.get().artifact_version
    client = as_("vera")
    page = reverse("portal:change-request", args=[waiting.number])
    for term in (waiting.label, waiting.label.lower(), f"cr{waiting.number}"):
        assert client.get("/search/", {"q": term})["Location"] == page
    cases = {
        str(waiting.number): waiting.label,
        waiting.release.version: waiting.release.content_digest,
        waiting.release.content_digest: waiting.release.version,
        version.digest[7:20]: str(version),
        version.commit[:10]: str(version),
        "payments-a": version.digest,
        "paym": reverse("portal:project", args=["payments"]),
    }
    for term, expected in cases.items():
        assert expected in client.get("/search/", {"q": term}).content.decode(), term


def test_search_returns_nothing_for_a_non_member(world, as_):
    waiting = world.request()
    client = as_("olga")
    for term in (waiting.label, str(waiting.number), waiting.release.version, "pay", "\x00", "%"):
        response = client.get("/search/", {"q": term})
        assert response.status_code == 200
        text = response.content.decode()
        assert "No results" in text or "Enter a search term" in text
    assert "Enter a search term" in client.get("/search/").content.decode()


def test_artifacts_can_be_filtered_by_name_prefix(world, as_):
    world.version(), world.version("worker")
    url = reverse("releases:artifacts", args=["payments"])
    text = as_("vera").get(url, {"q": "work"}).content.decode()
    assert "worker 1." in text
    assert "payments-api 1." not in text
    assert "No matching artifacts" in as_("vera").get(url, {"q": "zzz"}).content.decode()


def test_unverified_deployment_is_not_shown_as_in_sync(world, as_):
    world.deployed()
    text = as_("vera").get(reverse("portal:project", args=["payments"])).content.decode()
    assert "Not observed" in text
    assert "Deployed, not verified:" in text
    assert "Digests were not verified" in text
    assert "In sync" not in text

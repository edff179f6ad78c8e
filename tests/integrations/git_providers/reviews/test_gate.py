"""The code review gate and the Continuous delivery preset."""

from datetime import timedelta

import pytest
from django.core import mail
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.identity_claims import claim_identity, confirm_identity_claim
from catalog.errors import NotPermitted
from catalog.protection.errors import ApprovalRequired
from integrations.cli.src.verdicts import format_reasons
from integrations.git_providers.erasure import erase
from integrations.git_providers.models import MergeRecord, Repository, ReviewLookup
from integrations.git_providers.notifier_job import JOB
from integrations.git_providers.sync import sync_repository
from releases.actions.waive import waive_gate
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.models import ChangeRequest
from releases.simulation.dry_run import simulate_change_request
from tests import factories
from tests.integrations.git_providers.conftest import BASE
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam, get_codes
from tests.integrations.notifications.helpers import queue_and_send
from tests.releases.approvals.duties.helpers import delegate


@pytest.mark.reasons("changed_values", "unused_values")
def test_reviewed_change_deploys_and_two_people_roll_it_back(team, git):
    request = team.request(team.register(git.merge()))
    assert request.state == "checking"
    assert not evaluate(ChangeContext(request, at=timezone.now() + timedelta(minutes=3))).is_pending
    sync_repository(team.repository.pk)
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now()
    assert team.refresh(request).state == "queued"
    with_values = simulate_change_request(
        request.release, team.production, has_values=True, by=team.ci
    )
    assert with_values.requirement.standard.against == ("It changes the Helm values.",)
    assert f"Reviewed by {team.ben.display_name}" in team.read(request, team.ann)
    team.ship(request)
    team.disconnect()
    assert team.refresh(request).code_review["reviewers"] == [team.ben.pk]
    body = team.browser(team.ann).get(f"/api/v1/change-requests/{request.pk}/").json()
    assert body["code_review"] == {
        "status": "passed",
        "reviewers": ["ben"],
        "problems": [],
        "exempt_commits": [],
        "pull_requests": [{"number": 1, "url": f"{git.address}/pulls/1"}],
    }
    assert team.ship(team.roll_back(team.first, by=team.ben)).code_review["status"] == "not_checked"


def test_direct_push_that_ci_does_not_list_needs_an_approver(team, git):
    pushed = git.push("src/x")
    request = team.check(git.merge())
    assert (request.state, request.code_review["status"]) == ("awaiting_approval", "failed")
    assert [row["commit"] for row in request.code_review["problems"]] == [pushed]
    assert team.approve(request, team.ann) == "awaiting_approval"
    assert team.approve(request, team.ben) == "queued"


@pytest.mark.slow
def test_deploying_an_earlier_version_needs_no_new_lookup(team, git):
    earlier, later = team.check(git.merge()), team.check(git.merge())
    team.ship(earlier)
    assert (team.refresh(later).state, later.code_review["lookups"]) == ("queued", [])


@pytest.mark.slow
def test_inconclusive_sources(team, git):
    truncated = git.merge()
    git.respond(
        f"/compare/{BASE}...{truncated}", {"total_commits": 2, "commits": [git.commits[truncated]]}
    )
    for code, commit, fields in [
        ("no_commits", BASE, {"label": "rebuild"}),
        ("truncated", truncated, {}),
        ("provider_error", "d" * 40, {}),
        ("not_connected", git.merge(), {"repository": f"{git.address}-fork"}),
        ("no_base", git.merge(), {"artifact": "new"}),
        ("claimed", git.merge(), {"by": team.ann}),
    ]:
        request = team.check(commit, **fields)
        assert (request.state, request.code_review["status"], get_codes(request)) == (
            "awaiting_approval",
            "inconclusive",
            [code],
        )


@pytest.mark.parametrize(("is_manual", "code"), [(True, "no_base"), (False, "diverged")])
@pytest.mark.slow
def test_base_is_from_ci_and_on_the_branch(team, git, is_manual, code):
    team.ship(team.check(git.push("x"), by=team.ann if is_manual else None))
    git.head = git.head if is_manual else BASE
    assert get_codes(team.check(git.merge())) == [code]


@pytest.mark.slow
def test_rate_limit_is_respected_and_finished_work_is_kept(team, git):
    older, pull, head = git.merge(), git.pull, git.merge()
    git.respond(f"/commits/{older}/pulls", {}, 429, **{"Retry-After": "600"})
    request = team.check(head)
    assert (request.state, get_codes(request)) == ("checking", ["provider_error"])
    assert team.wait_for_provider(request).state == "awaiting_approval"
    assert Repository.objects.get().not_before > timezone.now() + timedelta(seconds=590)
    assert JOB.get_due_ids() == []
    team.approve(request, team.ben)
    git.associate(older, pull)
    git.respond(f"/commits/{head}/pulls", {}, 500)
    assert team.sync(request).code_review["status"] == "passed"
    assert request.approvals.get().voided_at is None


@pytest.mark.slow
def test_pull_request_that_appears_late_is_found(team, git):
    git.associate(git.merge())
    request = team.check(git.head)
    assert get_codes(request) == ["direct_push"]
    git.associate(git.head, git.pull)
    for model in (ReviewLookup, MergeRecord):
        model.objects.update(read_at=timezone.now() - timedelta(minutes=2))
    assert team.sync(request).state == "queued"


def test_connection_from_before_protection_needs_confirmation(team, fake_api):
    git = FakeHistory("gitlab", fake_api)
    team.project.environments.update(protected=False)
    team.connect(git.address, git.kind, confirm=False)
    team.protect()
    request = team.check(git.merge())
    assert get_codes(request) == ["unconfirmed"]
    change = Repository.objects.get().confirmation
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=team.admin)
    approve_config_change(change, by=team.ann)
    assert team.sync(team.refresh(request)).state == "queued"
    team.disconnect()
    team.connect(git.address, git.kind, confirm=False)
    team.sync(team.refresh(request))
    assert (request.state, get_codes(request)) == ("awaiting_approval", ["unconfirmed"])


def test_failed_connection_is_shown_at_the_gate_and_delays_no_confirmation(team, fake_api):
    git = FakeHistory("gitlab", fake_api)
    team.project.environments.update(protected=False)
    team.connect(git.address, git.kind, confirm=False)
    Repository.objects.update(secret="missing")
    team.protect()
    request = team.check(git.merge())
    assert "The connection to the repository failed" in team.read(request, team.ann)
    approve_config_change(Repository.objects.get().confirmation, by=team.ann)
    assert get_codes(team.sync(team.refresh(request))) == ["provider_error"]
    assert "The connection to the repository failed" in team.read(request, team.ann)
    Repository.objects.update(secret="")
    assert team.sync(request).state == "queued"


@pytest.mark.parametrize(("role", "codes"), [("developer", []), ("viewer", ["not_an_approver"])])
@pytest.mark.slow
def test_reviewer_takes_two_people_to_link(team, git, role, codes):
    team.project.environments.update(protected=False)
    cai = factories.member("cai", team.project, role)
    team.protect()
    request = team.check(git.merge(reviews=["C-41"]))
    assert "Match usernames" in team.read(request, cai)
    with pytest.raises(ApprovalRequired):
        add_identity(cai, kind="scm_login", value="c-41", by=team.admin)
    claim = claim_identity(team.project, kind="scm_login", value="c-41", by=cai)
    assert get_codes(team.refresh(request)) == ["unknown_reviewer"]
    inboxes = [team.browser(user).get("/").text for user in (team.ann, cai)]
    assert [text.count("/unmatched-authors/") for text in inboxes] == [1, 0]
    confirm_identity_claim(claim, by=team.ann)
    assert get_codes(team.refresh(request)) == codes
    erase(cai)
    assert "c-41" not in str(MergeRecord.objects.get().data).lower()


def test_monorepo_ignores_other_paths_until_they_count(team, git):
    team.project.source_paths = {"api": ["src"]}
    team.project.save()
    git.push("docs/x")
    request = team.check(git.merge(), paths=["src"])
    assert request.state == "queued"
    team.project.source_paths = {"api": ["docs", "src"]}
    team.project.save()
    assert get_codes(team.refresh(request)) == ["direct_push"]


@pytest.mark.slow
@pytest.mark.reasons("not_checked_by_gate")
def test_item_that_the_test_gate_skips_needs_an_approver(team, git):
    team.ship(team.check(BASE, artifact="chart", kind="chart"))
    head = git.merge()
    request = team.sync(
        team.request(team.register(head), team.register(head, "chart", kind="chart"))
    )
    assert (request.state, request.code_review["status"]) == ("awaiting_approval", "passed")
    [reason] = request.statement.document["standard"]["against"]
    assert reason.startswith("The gate tests did not check chart")


@pytest.mark.slow
def test_blocking_gate_can_be_waived_and_keeps_its_status(db):
    team = DeliveryTeam(
        roles=[("ben", "security")],
        gates=[{"name": "review", "code_review": {}}],
        standard={"checked_by": ["review"]},
    )
    request = team.request(team.register(BASE))
    assert request.state == "blocked"
    tomorrow = timezone.now() + timedelta(days=1)
    waive_gate(request.number, gate="review", reason="Read it.", expires_at=tomorrow, by=team.ben)
    assert (team.refresh(request).state, request.code_review["status"]) == (
        "awaiting_approval",
        "inconclusive",
    )


@pytest.mark.slow
def test_review_by_a_delegate_of_the_author_is_a_self_review(team, git):
    team.project.environments.update(protected=False)
    delegate(team, team.ann, "release-manager", team.ben)
    request = team.check(git.merge())
    assert get_codes(request) == []  # reviewed before the absence
    record = MergeRecord.objects.get()
    record.data["reviews"][0]["at"] = timezone.now().isoformat()
    record.save()
    assert get_codes(team.refresh(request)) == ["self_review"]


@pytest.mark.slow
def test_query_count_does_not_grow_with_pull_requests(team, git):
    counts = []
    for size in (1, 3):
        request = team.check([git.merge() for _ in range(size)][-1])
        with CaptureQueriesContext(connection) as queries:
            evaluate(ChangeContext(request))
        counts.append(len(queries))
    assert counts[0] == counts[1]


@pytest.mark.slow
def test_report_only_deployment_is_no_base(team, git):
    unchecked = team.ship(team.check(git.push("src/x")))
    ChangeRequest.objects.filter(pk=unchecked.pk).update(report_only=True)
    request = team.check(git.merge())
    assert (request.state, get_codes(request)) == ("awaiting_approval", ["report_only_base"])
    team.ship(request)
    assert team.check(git.merge()).state == "queued"


@pytest.mark.slow
def test_author_whom_only_the_provider_knows_does_not_approve_alone(team, git):
    request = team.check(
        git.merge(email="noreply@anthropic.com", pull={"text": "Requested by: @ben"})
    )
    assert get_codes(request) == ["self_review"]
    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.ann) == "queued"


@pytest.mark.reasons("gate_warning", "gates_not_clean")
def test_log_mail_and_inbox_say_why_a_review_does_not_count(team, git):
    request = team.check(git.merge(reviews=("stranger",)))
    browser = team.browser(team.ben)
    verdict = browser.get(f"/api/v1/change-requests/{request.pk}/verdict/").json()
    primary = [reason for reason in verdict["reason_details"] if reason["is_primary"]]
    queue_and_send()
    body = next(message.body for message in mail.outbox if request.label in message.subject)
    texts = [
        " ".join(lines) for lines in (format_reasons(primary), verdict["reasons"], body.split())
    ]
    assert all(f"{git.address}/pulls/1" in text for text in texts)
    for text in (*texts, browser.get(reverse("portal:inbox")).text):
        assert "The reviewer is not linked to an active Gatehouse user (pull request #1" in text
    assert all("usernames to Gatehouse users" in text for text in texts)

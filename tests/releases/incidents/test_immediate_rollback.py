import pytest
from django.core import mail
from django.utils import timezone

from audit.models import Event
from catalog.actions.create_absence import create_absence
from catalog.actions.deactivate_user import deactivate_user
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from releases.actions.lock_environment import lock_environment
from releases.actions.reject import reject
from releases.actions.review_emergency import review_emergency
from releases.actions.unlock_environment import unlock_environment
from releases.actions.withdraw import withdraw
from releases.clearance import check_clearance
from releases.errors import SelfApproval
from releases.models import ChangeRequest, Review
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import Policy
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import get_preset_update, list_former_documents
from releases.protection.policy_strictness import is_at_least_as_strict
from releases.tasks import reassign_reviews
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, sarif, sbom, trivy
from tests.guarantees.one_person.case import tomorrow
from tests.integrations.notifications.helpers import queue_and_send
from tests.releases.incidents.team import SMALL_TEAM, WITH_APPROVER, get_codes
from tests.releases.risks.acceptance.team import MALWARE
from tests.support.api_clients import create_api_client

PRESETS = ["small-team", "continuous-delivery", "model-and-service"]


@pytest.mark.parametrize("preset", PRESETS)
def test_one_person_restores_and_another_reviews(make_team, preset):
    team = make_team(2, preset, roles=[("ben", "on-call")])
    team.ship(team.submit())
    dialog, send = team.open_dialog(team.ben)
    assert "No approval needed" in dialog
    send()
    rollback = team.ship(ChangeRequest.objects.get(kind="rollback", state="queued"))
    assert (rollback.release, rollback.review.owner) == (team.first.release, team.ann)
    assert team.get(rollback)["immediate"]
    assert "Submit review" in team.read(rollback, team.ann)
    with pytest.raises(SelfApproval):
        review_emergency(rollback.number, outcome="accepted", notes="Fine.", by=team.ben)
    review_emergency(rollback.number, outcome="accepted", notes="Fine.", by=team.ann)
    row = team.get_report_row(rollback)
    assert row["exceptions"] == []
    assert f"Reviewed by {team.ann.display_name}: accepted." in row["notes"][0]


@pytest.mark.parametrize("cause", ["absence", "deactivation"])
def test_review_passes_to_someone_who_is_available(team, cause):
    team.ship(team.submit())
    review = team.ship(team.restore()).review
    queue_and_send()
    first = review.owner
    reassign_reviews()
    assert Review.objects.get().owner == first
    if cause == "absence":
        create_absence(first, starts_at=timezone.now(), ends_at=tomorrow(), by=first)
    else:
        deactivate_user(first, by=team.admin)
    mail.outbox.clear()

    reassign_reviews()
    reassign_reviews()

    second = Review.objects.get(due_at=review.due_at).owner
    assert second not in {first, team.ben}
    queue_and_send()
    assert {row.to[0] for row in mail.outbox if "needs your review" in row.subject} == {
        second.email
    }
    assert Event.objects.filter(type="releases.review_reassigned").count() == 1
    review_emergency(review.change_request_id, outcome="accepted", notes="Fine.", by=second)


def test_only_reviewer_keeps_the_review_while_absent(make_team):
    team = make_team(2, roles=[("ben", "on-call")])
    team.ship(team.submit())
    team.ship(team.restore())
    create_absence(team.ann, starts_at=timezone.now(), ends_at=tomorrow(), by=team.ann)
    reassign_reviews()
    assert Review.objects.get().owner == team.ann
    assert not Event.objects.filter(type="releases.review_reassigned").exists()


def test_overdue_review_is_an_exception_and_stops_promotions(team):
    team.ship(team.submit())
    rollback = team.ship(team.restore())
    assert team.get_report_row(rollback)["exceptions"] == []
    Review.objects.update(due_at=timezone.now())
    assert [row["code"] for row in team.get_report_row(rollback)["exceptions"]] == [
        "review_overdue"
    ]
    assert "overdue_review" in get_codes(team.submit())


@pytest.mark.reasons("not_immediate")
@pytest.mark.parametrize("requester", ["cai", "ci", "admin"])
def test_others_need_one_approver_who_may_be_the_author(team, requester):
    team.ship(team.submit())
    rollback = team.restore(getattr(team, requester))
    assert (rollback.state, rollback.is_immediate) == ("awaiting_approval", False)
    assert "waits for your approval" in team.open_dialog(team.ben)[0]
    assert team.approve(rollback, team.ben) == "queued"
    assert not hasattr(team.ship(rollback), "review")


@pytest.mark.parametrize(("hours", "state"), [(71, "queued"), (73, "awaiting_approval")])
def test_limit_counts_from_when_the_state_was_replaced(team, hours, state):
    team.let_pass(1000)
    team.ship(team.submit())
    team.let_pass(hours)
    assert team.restore().state == state


@pytest.mark.parametrize(("requester", "state"), [("ben", "queued"), ("cai", "awaiting_approval")])
def test_immediate_alone_keeps_the_normal_rules_for_others(make_team, requester, state):
    team = make_team(rollback={"immediate": {"roles": ["on-call"]}})
    team.ship(team.submit())
    assert team.restore(getattr(team, requester)).state == state


def test_limit_applies_until_the_start(team):
    team.ship(team.submit())
    lock_environment(team.production, reason="Wait.", by=team.ben)
    assert "Wait." in team.open_dialog(team.ben)[0]
    assert "Ask Ann or Ben to unlock production." in team.open_dialog(team.ola)[0]
    rollback = team.restore()
    team.let_pass(73)
    unlock_environment(team.production, by=team.ben)
    assert not team.starts(team.refresh(rollback))


def test_limit_does_not_stop_a_started_rollback(team):
    team.ship(team.submit())
    rollback = team.restore()
    assert team.starts(rollback)
    team.let_pass(73)
    assert check_clearance(rollback).granted


def test_chained_rollbacks_reach_no_older_or_undone_state(team):
    team.ship(team.submit())
    team.let_pass(100)
    bad = team.ship(team.submit())
    team.ship(team.restore())
    for fields in ({}, {"to": bad.label}):
        assert team.restore(**fields).state == "awaiting_approval"


def test_versions_that_never_ran_together_need_an_approver(team):
    team.ship(team.request(team.build("ben", artifact="worker")))
    team.ship(team.request(team.build("ben"), team.build("ben", artifact="worker")))
    partial = team.roll_back(team.first, by=team.ben)
    assert partial.state == "awaiting_approval"
    withdraw(partial.number, by=team.ben)
    assert team.restore().state == "queued"


def test_report_only_state_needs_an_approver(team):
    ChangeRequest.objects.update(report_only=True)
    team.ship(team.submit())
    assert team.restore().state == "awaiting_approval"


def test_rejection_needs_an_approver(team):
    team.ship(team.submit())
    first = team.restore(team.cai)
    reject(first.number, statement_digest=first.statement.digest, comment="No.", by=team.ann)
    assert team.restore().state == "awaiting_approval"


@pytest.mark.parametrize(
    ("package", "exploited", "state"),
    [
        (MALWARE, [], "awaiting_approval"),
        (LOG4J, [LOG4SHELL], "awaiting_approval"),
        (LOG4J, ["CVE-2020-0001"], "queued"),
    ],
)
def test_requester_cannot_accept_malware_or_exploits(team, mirror, package, exploited, state):
    team.publish_advisories(mirror, *exploited)
    team.ship(team.submit())
    team.report(sbom(package), team.running)
    team.open_dialog(team.ben)[1]()
    rollback = ChangeRequest.objects.get(kind="rollback")
    assert rollback.state == state
    team.ship(rollback)


@pytest.mark.parametrize("scan", [trivy, sarif])
@pytest.mark.parametrize("name", [LOG4SHELL, "MAL-2026-7"])
def test_scan_without_an_sbom_shows_malware_and_exploits(team, mirror, name, scan):
    team.publish_advisories(mirror, LOG4SHELL)
    team.ship(team.submit())
    team.report(scan(name), team.running)
    assert team.restore().state == "awaiting_approval"


@pytest.mark.parametrize(
    ("report", "state"),
    [
        (trivy(LOG4SHELL), "queued"),
        (sarif(LOG4SHELL), "queued"),
        (sarif("sql-injection"), "awaiting_approval"),
    ],
)
def test_requester_accepts_only_a_later_vulnerability_scan(team, report, state):
    team.ship(team.submit())
    team.report(report, team.running)
    assert team.restore().state == state


def test_baseline_keeps_its_approver(team):
    team.ship(team.submit())
    team.add_baseline(approvals=[{"name": "security", "roles": ["security"], "required": 1}])
    assert f"({team.sam.display_name})" in team.open_dialog(team.ben)[0]
    assert team.restore().waiting_for == [team.sam.pk]


def test_baseline_does_not_exempt_from_the_projects_rules(make_team):
    team = make_team(rollback=WITH_APPROVER)
    team.ship(team.submit())
    team.add_baseline(rollback=SMALL_TEAM["rollback"])
    rollback = team.restore()
    assert (rollback.state, rollback.is_immediate) == ("awaiting_approval", False)


def test_dialog_names_crossed_migrations(team):
    team.ship(team.request(team.build("ben", changed_paths=["orders/migrations/0002_drop.py"])))
    assert "It crosses migrations: orders/migrations/0002_drop.py." in team.open_dialog(team.ben)[0]


def test_api_names_crossed_migrations(team):
    team.ship(team.request(team.build("ben", changed_paths=["orders/migrations/0002_drop.py"])))
    url = "/api/v1/projects/orders/environments/production/rollback/"
    response = create_api_client(team.ben).post(url, {"reason": "Errors."}, format="json")
    [warning] = response.json()["warnings"]
    assert warning.startswith("It crosses migrations: orders/migrations/0002_drop.py.")


def test_stop_names_crossed_migrations(team):
    hung = team.request(team.build("ben", changed_paths=["orders/migrations/0002_drop.py"]))
    team.approve(hung, team.ann)
    assert team.starts(hung)
    url, body = f"/api/v1/change-requests/{hung.number}/stop/", {"reason": "Hung.", "lost": True}
    response = create_api_client(team.ann).post(url, body, format="json")
    [warning] = response.json()["stop"]["warnings"]
    assert warning.startswith("It crosses migrations: orders/migrations/0002_drop.py.")


@pytest.mark.parametrize("is_lost", [False, True])
def test_dialog_stops_the_running_deployment(team, is_lost):
    hung = team.submit()
    team.approve(hung, team.ann)
    assert team.starts(hung)
    dialog, send = team.open_dialog(team.cai)
    assert "Stop and restore" not in dialog
    assert send(stop=hung.number).status_code == 403
    team.open_dialog(team.ben)[1](stop=hung.number, **{"lost": "on"} if is_lost else {})
    assert hung.deployments.get().stopped_at
    assert team.starts(team.refresh(ChangeRequest.objects.get(kind="rollback"))) == is_lost


def parse(**changes):
    return EffectivePolicy(Policy.from_document(SMALL_TEAM | changes), {})


@pytest.mark.core
@pytest.mark.parametrize(
    "stricter",
    [
        {"rollback": WITH_APPROVER},
        {"rollback": WITH_APPROVER | {"immediate": {"roles": ["on-call"]}}},
        {
            "rollback": WITH_APPROVER
            | {"immediate": SMALL_TEAM["rollback"]["immediate"] | {"within_hours": 1}}
        },
        {"emergency": {"skip_prerequisites": False}},
    ],
)
def test_adding_or_widening_an_exemption_weakens_a_policy(stricter):
    assert is_at_least_as_strict(parse(**stricter), parse())
    assert not is_at_least_as_strict(parse(), parse(**stricter))


@pytest.mark.core
def test_removing_a_baseline_with_the_same_rules_weakens_the_policy():
    baseline = parse(rollback=WITH_APPROVER, gates=[]).own
    assert not is_at_least_as_strict(parse(), EffectivePolicy(parse().own, {"company": baseline}))


@pytest.mark.core
@pytest.mark.parametrize("preset", PRESETS)
def test_stored_preset_is_offered_the_update(preset):
    former = list_former_documents(preset)[0]
    assert Policy.from_document(former).immediate_rollback is None
    assert get_preset_update(former) == get_policy_presets()[preset]["document"]


def test_dialog_repeats_a_rollback_that_is_declared_lost(team):
    team.ship(team.submit())
    hung = team.restore()
    assert team.starts(hung)
    team.open_dialog(team.ben)[1](lost=hung.number)
    assert team.ship(ChangeRequest.objects.get(state="queued")).release == team.first.release


def test_dialog_offers_to_undo_only_a_recorded_fix(team):
    record_manual_fix(team.production, reason="Edited a file.", by=team.ben)
    assert "revert the drift" in team.open_dialog(team.ben)[0]
    assert team.restore(to=team.first.label).state == "queued"


def test_dialog_warns_about_a_state_that_needed_a_manual_fix(team):
    record_manual_fix(team.production, reason="Checkout broke.", by=team.ben)
    team.ship(team.submit())
    assert "Checkout broke." in team.open_dialog(team.ben)[0]

"""The approval workflow from submission to queue: gates, approvers and invalidation."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.grants import sync_grants
from catalog.models import Identity
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.actions.withdraw import withdraw
from releases.errors import (
    AlreadyDecided,
    IllegalTransition,
    InvalidPolicy,
    NotAnApprover,
    SelfApproval,
    StaleStatement,
)
from releases.models import ChangeRequest
from tests.releases.scenario import COVERAGE, ENGINEERING, SECURITY, TESTS_PASS, in_an_hour, junit

pytestmark = pytest.mark.core


def approve_as(request, by, comment=""):
    request.refresh_from_db()
    return approve(
        request.number, statement_digest=request.statement.digest, comment=comment, by=by
    )


def refresh(request):
    return reevaluate(request.number, by=request.requested_by)


def event_types(request):
    return list(Event.objects.for_stream(request.audit_stream).values_list("type", flat=True))


def test_tested_release_awaits_approval(scene):
    scene.use_policy()
    request = scene.request()
    assert request.state == "awaiting_approval"
    assert request.blocking == []
    assert [rule["missing"] for rule in request.rules] == [1, 1]


def test_missing_evidence_blocks_and_names_required_report(scene):
    scene.use_policy()
    request = scene.request(scene.release(tested=False))
    assert request.state == "blocked"
    assert request.gate_results.get(name="tests").outcome == "inconclusive"
    assert "payments-api" in request.blocking[0]
    assert "junit" in request.blocking[0]


def test_uploading_the_missing_evidence_unblocks(scene):
    scene.use_policy()
    version = scene.version()
    request = scene.request(scene.release(version, tested=False))
    scene.evidence(version, junit())
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now()
    assert refresh(request).state == "awaiting_approval"


def test_failing_report_blocks_and_shows_value(scene):
    scene.use_policy(gates=[COVERAGE])
    version = scene.version()
    scene.evidence(version, {"coverage": 71.2})
    request = scene.request(scene.release(version, tested=False))
    assert request.state == "blocked"
    assert "71.2" in request.blocking[0]


def test_newest_report_counts_even_if_older_one_passed(scene):
    scene.use_policy()
    version = scene.version()
    scene.evidence(version, junit())
    scene.evidence(version, junit(failed=1))
    assert scene.request(scene.release(version, tested=False)).state == "blocked"


def test_request_is_blocked_without_active_policy(scene):
    request = scene.request()
    assert request.state == "blocked"
    assert "has no active policy" in request.blocking[0]


def test_rule_without_eligible_approvers_blocks(scene):
    scene.use_policy(approvals=[{"name": "owner", "roles": ["product-owner"], "required": 1}])
    request = scene.request()
    assert request.state == "blocked"
    assert "no user is eligible" in request.blocking[0]


def test_request_is_queued_when_all_rules_are_met(scene):
    scene.use_policy()
    request = scene.request()
    assert approve_as(request, scene.tom).state == "awaiting_approval"
    assert approve_as(request, scene.sofia, "scan is clean").state == "queued"


def test_order_of_approvals_does_not_matter(scene):
    scene.person("vera", "developer", "security")
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.vera)
    assert approve_as(request, scene.sofia).state == "queued"


def test_approver_counts_for_one_rule(scene):
    scene.person("vera", "developer", "security")
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.vera)
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    assert sum(rule["missing"] for rule in request.rules) == 1


def test_requester_cannot_approve(scene):
    scene.use_policy()
    request = scene.request(by=scene.priya)
    with pytest.raises(SelfApproval, match="you requested this change"):
        approve_as(request, scene.priya)


def test_release_creator_cannot_approve(scene):
    scene.use_policy()
    request = scene.request(scene.release(by=scene.priya))
    with pytest.raises(SelfApproval, match="you created this release"):
        approve_as(request, scene.priya)


def test_commit_author_cannot_approve(scene):
    scene.use_policy()
    request = scene.request()
    with pytest.raises(SelfApproval, match=r"you authored a commit in payments-api"):
        approve_as(request, scene.dana)


def test_author_is_matched_by_any_identity(scene):
    Identity.objects.create(user=scene.tom, kind="email", value="tom@Home.example")
    Identity.objects.create(user=scene.sofia, kind="scm_login", value="sofiasec")
    scene.use_policy()
    authors = [{"name": "T", "email": "TOM@home.example"}, {"name": "S", "login": "SofiaSec"}]
    request = scene.request(scene.release(scene.version(authors=authors)))
    for author in (scene.tom, scene.sofia):
        with pytest.raises(SelfApproval):
            approve_as(request, author)


def test_user_who_registered_model_cannot_approve(scene):
    scene.use_policy(gates=[])
    model = scene.version("credit-model", kind="model", by=scene.tom)
    request = scene.request(scene.release(model, tested=False))
    with pytest.raises(SelfApproval, match="you registered the model"):
        approve_as(request, scene.tom)


def test_superuser_cannot_approve_without_role(scene):
    scene.use_policy()
    with pytest.raises(NotPermitted):
        approve_as(scene.request(), scene.admin)


def test_service_account_cannot_approve(scene):
    scene.use_policy()
    with pytest.raises((NotAnApprover, NotPermitted)):
        approve_as(scene.request(), scene.ci)


def test_role_outside_approval_rules_cannot_approve(scene):
    scene.use_policy()
    with pytest.raises(NotAnApprover, match="Engineering, Security"):
        approve_as(scene.request(), scene.rashid)


def test_role_scoped_to_another_environment_cannot_approve(scene):
    scene.person("otto", "security", environments=[scene.production])
    scene.use_policy()
    with pytest.raises(NotPermitted):
        approve_as(scene.request(), scene.otto)


def test_denied_approval_is_recorded(scene):
    scene.use_policy()
    request = scene.request(by=scene.priya)
    with pytest.raises(SelfApproval):
        approve_as(request, scene.priya)
    event = Event.objects.get(type="releases.approval_refused")
    assert event.facts["outcome"] == "denied"


@pytest.mark.reasons("unknown_author")
def test_unknown_authors_block_if_policy_requires(scene):
    scene.use_policy(separation_of_duties={"unknown_authors": "block"})
    request = scene.request(scene.release(scene.version(authors=[])))
    assert request.state == "blocked"
    assert "lists no author" in " ".join(request.blocking)


def test_author_without_account_is_unknown(scene):
    scene.use_policy(separation_of_duties={"unknown_authors": "block"})
    stranger = [{"name": "Stranger", "email": "x@elsewhere.example"}]
    request = scene.request(scene.release(scene.version(authors=stranger)))
    assert "x@elsewhere.example" in " ".join(request.blocking)


def test_user_cannot_approve_twice(scene):
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.tom)
    with pytest.raises(AlreadyDecided):
        approve_as(request, scene.tom)


def test_stale_statement_is_rejected_with_changes(scene):
    scene.use_policy()
    version = scene.version()
    request = scene.request(scene.release(version))
    old_digest = request.statement.digest
    scene.evidence(version, junit(passed=9))
    with pytest.raises(StaleStatement, match="the gate tests for payments-api") as error:
        approve(request.number, statement_digest=old_digest, by=scene.tom)
    assert error.value.extra["statement_digest"] != old_digest


def test_new_evidence_invalidates_approvals_with_reason(scene):
    scene.use_policy()
    version = scene.version()
    request = scene.request(scene.release(version))
    approve_as(request, scene.tom)
    scene.evidence(version, junit(passed=9))
    refresh(request)
    approval = request.approvals.get()
    assert approval.voided_at is not None
    assert "the gate tests for payments-api" in approval.void_reason
    assert "releases.approvals_voided" in event_types(request)


def test_policy_change_invalidates_approvals(scene):
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.tom)
    scene.use_policy(gates=[TESTS_PASS, COVERAGE])
    refresh(request)
    assert request.approvals.filter(voided_at=None).count() == 0
    request.refresh_from_db()
    assert request.state == "blocked"


def test_failing_evidence_blocks_queued_request(scene):
    scene.use_policy()
    version = scene.version()
    request = scene.request(scene.release(version))
    approve_as(request, scene.tom)
    approve_as(request, scene.sofia)
    scene.evidence(version, junit(failed=2))
    assert refresh(request).state == "blocked"


def test_approval_is_invalidated_when_role_ends(scene):
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.tom)
    scene.tom.memberships.update(ended_at=timezone.now())
    sync_grants(scene.project)
    refresh(request)
    assert request.approvals.get().voided_at is not None


def test_unchanged_reevaluation_records_no_event(scene):
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.tom)
    before = event_types(request)
    refresh(request)
    refresh(request)
    assert event_types(request) == before


def test_rejection_requires_reason(scene):
    scene.use_policy()
    request = scene.request()
    with pytest.raises(InvalidInput, match="Enter a reason for the rejection"):
        reject(
            request.number, statement_digest=request.statement.digest, comment="  ", by=scene.tom
        )


def test_rejection_is_final(scene):
    scene.use_policy()
    request = scene.request()
    reject(
        request.number, statement_digest=request.statement.digest, comment="not now", by=scene.tom
    )
    request.refresh_from_db()
    assert request.state == "rejected"
    with pytest.raises(IllegalTransition):
        approve_as(request, scene.sofia)
    with pytest.raises(IllegalTransition):
        withdraw(request.number, by=scene.ci)


def test_requester_can_withdraw_and_others_need_permission(scene):
    scene.use_policy()
    request = scene.request()
    with pytest.raises(NotPermitted):
        withdraw(request.number, by=scene.tom)
    assert withdraw(request.number, comment="wrong build", by=scene.ci).state == "withdrawn"


def test_request_expires(scene):
    scene.use_policy()
    request = scene.request()
    ChangeRequest.objects.filter(pk=request.pk).update(expires_at=timezone.now())
    assert refresh(request).state == "expired"


def test_approved_request_waits_for_start_time(scene):
    scene.use_policy()
    request = scene.request(not_before=in_an_hour())
    approve_as(request, scene.tom)
    assert approve_as(request, scene.sofia).state == "scheduled"
    ChangeRequest.objects.filter(pk=request.pk).update(not_before=request.requested_at)
    # The start time is in the approval statement, so changing it invalidates the approvals.
    assert refresh(request).state == "awaiting_approval"


def test_scheduled_request_is_queued_at_start_time(scene, monkeypatch):
    scene.use_policy()
    request = scene.request(not_before=in_an_hour())
    approve_as(request, scene.tom)
    approve_as(request, scene.sofia)

    later = timezone.now() + timedelta(hours=2)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert refresh(request).state == "queued"


def test_duplicate_request_is_rejected(scene):
    scene.use_policy()
    request = scene.request()
    with pytest.raises(AlreadyExists, match=request.label):
        scene.request(request.release)


def test_policy_cannot_require_verification_in_own_environment(scene):
    with pytest.raises(InvalidPolicy, match="nothing new could be deployed"):
        scene.use_policy(scene.staging, name="strict", requires={"verified_in": ["staging"]})


def test_production_requires_verification_in_staging(scene):
    scene.use_policy(scene.production, name="strict", requires={"verified_in": ["staging"]})
    request = scene.request(environment=scene.production)
    assert request.state == "blocked"
    assert "has not been deployed to staging" in request.blocking[0]


@pytest.mark.reasons("invalid_rollback")
def test_rollback_requires_previously_verified_release(scene):
    scene.use_policy()
    with pytest.raises(InvalidInput, match="never was"):
        scene.request(kind="rollback")


def test_request_is_queued_without_approval_rules(scene):
    scene.use_policy(approvals=[])
    assert scene.request().state == "queued"


def test_each_step_is_recorded_in_order(scene):
    scene.use_policy()
    request = scene.request()
    approve_as(request, scene.tom, "fine by me")
    approve_as(request, scene.sofia)
    events = attach_descriptions(Event.objects.for_stream(request.audit_stream))
    assert [event.type for event in events] == [
        "releases.submitted",
        "releases.checking",
        "releases.awaiting_approval",
        "releases.approved",
        "releases.approved",
        "releases.all_rules_met",
        "releases.queued",
    ]
    assert "(erased)" not in " ".join(event.sentence for event in events)
    assert events[3].sentence == f"Tom approved {request.label} as developer. fine by me"


def test_inbox_lists_requests_that_need_users_approval(scene):
    scene.use_policy()
    request = scene.request()
    assert ChangeRequest.objects.waiting_for(scene.tom).get() == request
    assert not ChangeRequest.objects.waiting_for(scene.dana).exists()
    approve_as(request, scene.tom)
    assert not ChangeRequest.objects.waiting_for(scene.tom).exists()
    assert not ChangeRequest.objects.waiting_for(scene.priya).exists()
    assert ChangeRequest.objects.waiting_for(scene.sofia).get() == request


def test_evaluation_query_count_is_constant(scene):
    """The count also stays low: each kind of blocker or input adds at most one query."""
    scene.use_policy(approvals=[ENGINEERING, SECURITY])
    counts = []
    for size in (2, 12):
        for number in range(size):
            scene.person(f"dev{size}-{number}", "developer", "security")
        versions = [scene.version(f"service-{size}-{number}") for number in range(size)]
        request = scene.request(scene.release(*versions))
        with CaptureQueriesContext(connection) as queries:
            refresh(request)
        counts.append(len(queries))
    assert counts[0] == counts[1] <= 41

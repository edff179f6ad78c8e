"""An approval covers a change from the deployed versions, and stays valid only if that change shrinks."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.actions.time_out_deployment import time_out_deployment
from deployments.models import Deployment
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.approvals.statement import compute_statement_digest
from releases.errors import StaleStatement
from releases.models import Statement
from tests import factories
from tests.deployments.scenario import run
from tests.support.cached_fixtures import cached_fixture

SECURITY = {"name": "security", "title": "Security", "roles": ["security"], "required": 1}


@cached_fixture
def governed(cached_scenario):
    """Manual staging where every change needs Sofia's approval."""
    factories.member("omar", cached_scenario.project, "operator")
    cached_scenario.set_executor("manual")
    cached_scenario.policy("security-signs", approvals=[SECURITY])
    return cached_scenario


def approve_request(request):
    request.refresh_from_db()
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    request.refresh_from_db()
    return request


def complete_deployment(request, result="succeeded"):
    deployment = run(request)
    submit_manual_result(
        deployment.pk, result=result, comment="as planned", by=factories.person("omar")
    )
    request.refresh_from_db()
    return request


def deploy(scenario, *versions, **options):
    """Submit, approve and deploy a change request."""
    return complete_deployment(approve_request(scenario.submit(*versions, **options)))


def tonight():
    return timezone.now() + timedelta(hours=8)


def schedule_for_tonight(scenario, *versions, **options):
    """Submit and approve a request scheduled for tonight, so that others deploy first."""
    request = approve_request(scenario.submit(*versions, not_before=tonight(), **options))
    assert request.state == "scheduled"
    return request


def reevaluated(request):
    return reevaluate(request.number, by=request.requested_by)


def count_valid_approvals(request):
    return request.approvals.filter(voided_at=None).count()


def test_hotfix_invalidates_approval_of_older_scheduled_release(governed, monkeypatch):
    deploy(governed, governed.version(version="1.1"))
    release = schedule_for_tonight(governed, governed.version(version="1.2"))

    deploy(governed, governed.version(version="1.3"))
    at_night = release.not_before + timedelta(minutes=1)
    monkeypatch.setattr(timezone, "now", lambda: at_night)
    assert reevaluated(release).state == "awaiting_approval"
    assert run(release) is None
    approval = release.approvals.get()
    assert "the deployed versions (now payments-api 1.3) changed" in approval.void_reason

    assert approve_request(release).state == "queued"
    assert complete_deployment(release).state == "deployed"


def test_worker_does_not_start_request_that_became_downgrade(governed):
    """The next queued request is reevaluated when it is claimed, without waiting for a sweep."""
    older, newer = governed.version(version="1.2"), governed.version(version="1.3")
    first, second = approve_request(governed.submit(newer)), approve_request(governed.submit(older))
    assert second.state == "queued"
    complete_deployment(first)
    assert run(second) is None
    assert second.state == "awaiting_approval"


def test_approvals_stay_valid_when_intermediate_version_is_deployed(governed):
    deploy(governed, governed.version(version="1.0"))
    between, last = governed.version(version="1.1"), governed.version(version="1.2")
    first, second = (
        approve_request(governed.submit(between)),
        approve_request(governed.submit(last)),
    )
    complete_deployment(first)
    assert reevaluated(second).state == "queued"
    assert count_valid_approvals(second) == 1
    assert complete_deployment(second).state == "deployed"


def test_first_deployment_stays_approved_when_older_version_deploys_first(governed):
    older, newer = governed.version(), governed.version()
    second = schedule_for_tonight(governed, newer)
    assert second.statement.document["running"] == []
    deploy(governed, older)
    assert reevaluated(second).state == "scheduled"


@pytest.mark.reasons("pinned")
def test_rollback_invalidates_approvals_of_scheduled_request(governed):
    first = deploy(governed, governed.version(version="1.0"))
    deploy(governed, governed.version(version="1.1"))
    waiting = schedule_for_tonight(governed, governed.version(version="1.2"))
    deploy(governed, release=first.release, kind="rollback")
    assert reevaluated(waiting).state == "awaiting_approval"
    assert count_valid_approvals(waiting) == 0


def test_approval_is_invalidated_when_unchanged_artifact_would_be_downgraded(governed):
    web, api = governed.version("payments-web"), governed.version("payments-api")
    deploy(governed, web, api)
    bundle = schedule_for_tonight(governed, web, governed.version("payments-api"))
    deploy(governed, governed.version("payments-web"))
    assert reevaluated(bundle).state == "awaiting_approval"


def test_changes_to_other_artifacts_keep_approval(governed):
    deploy(governed, governed.version("payments-web"))
    waiting = schedule_for_tonight(governed, governed.version("payments-api"))
    deploy(governed, governed.version("payments-web"))
    assert reevaluated(waiting).state == "scheduled"


def test_newer_deployment_supersedes_approved_rollback(governed):
    first = deploy(governed, governed.version())
    deploy(governed, governed.version())
    rollback = schedule_for_tonight(governed, release=first.release, kind="rollback")
    deploy(governed, governed.version())
    assert reevaluated(rollback).state == "superseded"


def test_statement_loaded_before_hotfix_cannot_be_approved(governed):
    deploy(governed, governed.version())
    release = governed.submit(governed.version())
    digest = release.statement.digest
    deploy(governed, governed.version("payments-api", version="hotfix"))
    with pytest.raises(StaleStatement, match=r"now payments-api hotfix"):
        approve(release.number, statement_digest=digest, by=factories.person("sofia"))


@pytest.mark.reasons("unreviewed_downgrade")
def test_older_release_without_approval_rules_is_blocked_until_resubmitted(scenario):
    factories.member("omar", scenario.project, "operator")
    scenario.set_executor("manual")
    older = scenario.version(version="1.2")
    late = scenario.submit(older, not_before=tonight())
    assert late.state == "scheduled"
    complete_deployment(scenario.request(scenario.version(version="1.3")))
    late = reevaluated(late)
    assert late.state == "blocked"
    assert (
        "payments-api 1.3 was deployed to staging after this request was submitted"
        in late.blocking[0]
    )

    withdraw(late.number, by=late.requested_by)
    assert scenario.submit(release=late.release).state == "queued"


def test_legacy_statement_is_valid_until_newer_version_is_deployed(governed):
    """Old statements do not record deployed versions, which alone does not invalidate approvals."""
    deploy(governed, governed.version())
    request = governed.submit(governed.version(), not_before=tonight())
    document = {k: v for k, v in request.statement.document.items() if k != "running"}
    Statement.objects.filter(pk=request.statement_id).update(
        document=document, digest=compute_statement_digest(document)
    )
    assert approve_request(request).state == "scheduled"
    assert reevaluated(request).state == "scheduled"
    deploy(governed, governed.version(version="hotfix"))
    assert reevaluated(request).state == "awaiting_approval"
    assert "now payments-api hotfix" in request.approvals.get().void_reason


@pytest.mark.reasons("downgrade")
def test_promotion_of_older_version_is_marked_as_downgrade(governed):
    older = governed.version(version="1.2")
    deploy(governed, governed.version(version="1.3"))
    request = governed.submit(older)
    assert request.kind == "promotion"
    assert request.goes_back
    assert request.notices == ["This is a downgrade: payments-api 1.3 → 1.2."]
    event = Event.objects.get(type="releases.found_older")
    [described] = attach_descriptions([event])
    assert described.sentence == (
        f"{request.label} is a downgrade: {request.release.version} would replace the newer "
        "payments-api 1.3 in staging."
    )
    reevaluated(request)
    assert Event.objects.filter(type="releases.found_older").count() == 1


def test_unconfirmed_newer_deployment_invalidates_approval(governed):
    waiting = schedule_for_tonight(governed, governed.version(version="1.2"))
    hotfix = approve_request(governed.submit(governed.version(version="1.3")))
    deployment = run(hotfix)
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    time_out_deployment(deployment.pk)
    assert reevaluated(waiting).state == "awaiting_approval"
    assert "payments-api 1.3 (deployment not verified) → 1.2" in reevaluated(waiting).notices[0]


@pytest.mark.reasons("built_later")
def test_hotfix_built_later_on_older_branch_invalidates_approval(governed):
    deploy(governed, governed.version(version="1.1"))
    release = schedule_for_tonight(governed, governed.version(version="1.2"))
    deploy(governed, governed.version(version="1.1.1"))
    release = reevaluated(release)
    assert release.state == "awaiting_approval"
    assert not release.goes_back
    [notice] = release.notices
    assert notice.startswith("The deployed version was built later")
    assert notice.endswith("payments-api 1.1.1 → 1.2.")


def test_lower_version_is_downgrade_even_if_built_later(governed):
    deploy(governed, governed.version(version="1.10"))
    assert governed.submit(governed.version(version="1.9.4")).goes_back
    assert not governed.submit(governed.version(version="1.11")).goes_back


def test_later_date_is_no_downgrade(governed):
    deploy(governed, governed.version(version="v2026-9-02"))
    request = governed.submit(governed.version(version="v2026-12-18"))
    assert not request.goes_back and "downgrade" not in str(request.risks)


def test_unordered_labels_invalidate_an_approval_but_claim_no_downgrade(governed):
    request = schedule_for_tonight(governed, governed.version(version="9c13f2a"))
    deploy(governed, governed.version(version="3f2a9c1"))
    request = reevaluated(request)
    assert (request.state, request.goes_back) == ("awaiting_approval", False)
    assert request.running[0]["is_assumed_newer"]
    assert "built later" in str(request.risks) and "is a downgrade" not in str(request.risks)

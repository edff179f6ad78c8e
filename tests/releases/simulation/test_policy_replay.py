"""A draft of a policy is tried on the requests that there were, before it is put in force."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from releases.actions.withdraw import withdraw
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from tests.releases.scenario import COVERAGE, ENGINEERING, SECURITY, junit, policy_document


def tried(scene, **changes):
    return replay_policy(Policy.from_document(policy_document(**changes)), scene.staging)


def numbers(cases):
    return [case.number for case in cases]


@pytest.fixture
def past(scene):
    """One request went through its gates, one was held up by a failing test."""
    scene.in_force()
    good = scene.request()
    version = scene.version()
    scene.evidence(version, junit(failed=1))
    bad = scene.request(scene.release(version, tested=False))
    return good, bad


def test_the_policy_that_was_in_force_would_have_done_the_same(scene, past):
    found = tried(scene)
    assert found.total == 2
    assert (found.blocked, found.freed, found.open, found.unsignable) == ([], [], [], [])


def test_a_stricter_draft_names_whom_it_would_have_blocked_and_why(scene, past):
    good, _ = past
    [case] = tried(scene, gates=[COVERAGE]).blocked
    assert (case.number, case.release, case.requested_by) == (
        good.number,
        good.release.version,
        "Ci",
    )
    assert "No metrics" in case.why


def test_a_milder_draft_names_whom_it_would_have_freed(scene, past):
    _, bad = past
    [case] = tried(scene, gates=[]).freed
    assert case.number == bad.number
    assert case.why.startswith("Then: ")


def test_it_says_whom_it_would_have_asked_and_where_nobody_could_have_signed(scene, past):
    risk = {"name": "risk", "roles": ["risk"], "required": 2}
    found = tried(scene, approvals=[ENGINEERING, risk])
    asked = {name: (rule.asked, rule.asked_then) for name, rule in found.rules.items()}
    assert asked == {"engineering": (1, 1), "risk": (1, 0)}
    [case] = found.unsignable
    assert "Rule risk needs 2 people" in case.why


def test_reports_count_as_they_did_then(scene, past):
    good, bad = past
    for request in past:
        withdraw(request.number, by=scene.ci)
    scene.evidence(bad.release.artifact_versions.get(), junit())
    scene.evidence(good.release.artifact_versions.get(), junit(failed=1))
    found = tried(scene)
    assert (found.blocked, found.freed) == ([], [])


def test_what_has_to_have_run_elsewhere_is_asked_of_the_past(scene, past):
    good, _ = past
    assert numbers(tried(scene, requires={"verified_in": ["production"]}).blocked) == [good.number]


def test_unknown_authors_and_comparisons_are_judged_by_what_was_known_then(scene):
    scene.in_force()
    unknown = scene.request(scene.release(scene.version(authors=[{"email": "x@example.com"}])))
    found = tried(scene, separation_of_duties={"unknown_authors": "block"})
    assert numbers(found.blocked) == [unknown.number]
    trained = {"name": "trained", "reproducibility": {}}
    assert numbers(tried(scene, gates=[trained]).open) == [unknown.number]


def test_older_requests_are_left_alone_and_the_queries_do_not_grow(scene, past):
    document = Policy.from_document(policy_document(approvals=[SECURITY]))
    counts = []
    for _ in range(2):
        with CaptureQueriesContext(connection) as queries:
            replay_policy(document, scene.staging)
        counts.append(len(queries))
        scene.request()
    assert counts[0] == counts[1]
    later = timezone.now() + timedelta(days=1)
    assert replay_policy(document, scene.staging, since=later).total == 0

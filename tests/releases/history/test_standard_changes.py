"""Standard changes are classified by semantic version and by the history of the digest."""

from functools import partial

import pytest

from catalog.models import get_system_user
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.contents.version_order import is_prerelease
from tests import factories
from tests.releases.scenario import ENGINEERING, SECURITY

PATCH = {"largest_jump": "patch"}


@pytest.fixture
def scenario(scenario):
    """Versions have a known author, because any warning rules out a standard change."""
    scenario.version = partial(
        scenario.version, authors=[{"email": factories.person("ines").email}]
    )
    return scenario


def allow(scenario, standard=PATCH, approvals=(SECURITY,)):
    rollback = {"approvals": []}
    scenario.policy("standard", standard=standard, approvals=list(approvals), rollback=rollback)


def reasons(request):
    assert request.state == "awaiting_approval"
    return " ".join(request.notices)


def reject_request(request):
    digest = request.statement.digest
    reject(request.number, statement_digest=digest, comment="No.", by=factories.person("sofia"))


@pytest.mark.parametrize(
    ("deployed", "requested", "reason"),
    [
        ("1.4.1", "v1.4.2", None),
        ("1.4.2-rc.1", "1.4.2", None),
        ("1.4.1", "1.4.2+build.5", None),
        ("1.4.2", "1.4.2-rc.1", "is a pre-release"),
        ("1.4.1", "1.4.2-rc.1", "is a pre-release"),
        ("1.4.1", "1.4.2.7", "more than a patch step"),
        ("1234567", "1234567-1", "more than a patch step"),
    ],
)
def test_version_labels(scenario, deploy, deployed, requested, reason):
    deploy(scenario.version(version=deployed))
    allow(scenario)
    request = scenario.submit(scenario.version(version=requested))
    assert request.state == "queued" if reason is None else reason in reasons(request)


def test_numeric_commit_hash_is_not_a_major_version(scenario, deploy):
    deploy(scenario.version(version="1234567"))
    allow(scenario, {"largest_jump": "major"})
    assert "more than a major step" in reasons(scenario.submit(scenario.version(version="7654321")))


@pytest.mark.reasons("prerelease")
def test_prerelease_needs_approvers_without_a_version_condition(scenario, deploy):
    deploy()
    allow(scenario, {"max_artifacts": 1})
    assert "is a pre-release" in reasons(scenario.submit(scenario.version(version="2.0.0rc1")))


def test_prerelease_labels_of_other_schemes():
    assert all(map(is_prerelease, ["1.4.2.dev1", "1.4.2b1", "1.4.2.RC1", "1.4.2.0-SNAPSHOT"]))
    assert not any(map(is_prerelease, ["1.4.2.post1", "2026.01.5", "3b1a9c1", "1.4.2.RELEASE"]))


@pytest.mark.parametrize("how", ["rolled back", "failed", "rejected"])
def test_adverse_history_follows_the_digest_to_a_new_label(scenario, deploy, how):
    good, bad = deploy(scenario.version(version="1.4.1")), scenario.version(version="1.4.2")
    allow(scenario)
    if how == "rejected":
        earlier = scenario.submit(bad, scenario.version("worker"))
        reject_request(earlier)
    else:
        earlier = deploy(bad, result="failed" if how == "failed" else "succeeded")
    if how == "rolled back":
        deploy(release=good.release, kind="rollback")
    for version in (bad, scenario.version(version="1.4.3", digest=bad.digest)):
        assert f"{earlier.label} ({how})" in reasons(scenario.submit(version))
    # The next build includes the commit, which a failed deployment says nothing about.
    expected = {"queued", "scheduled"} if how == "failed" else {"awaiting_approval"}
    assert scenario.submit(scenario.version(version="1.4.4")).state in expected


def test_rejection_in_another_environment_does_not_count(scenario, deploy):
    deploy(scenario.version(version="1.4.1"))
    allow(scenario)
    patch = scenario.version(version="1.4.2")
    reject_request(scenario.submit(patch, environment=scenario.production))
    assert scenario.submit(patch).state == "queued"


def test_old_content_under_a_higher_label_needs_approvers(scenario, deploy):
    old = scenario.version(version="1.4.0")
    deploy(old)
    deploy(scenario.version(version="1.4.1"))
    allow(scenario)
    request = scenario.submit(scenario.version(version="1.4.2", digest=old.digest))
    assert "later replaced" in reasons(request)


@pytest.mark.reasons("version_jump")
def test_second_label_does_not_shrink_a_version_jump(scenario, deploy):
    deployed = scenario.version(version="1.4.1")
    deploy(deployed)
    allow(scenario)
    disguised = scenario.version(version="1.4.2", digest=scenario.version(version="2.0.0").digest)
    assert "same digest as 2.0.0" in reasons(scenario.submit(disguised))
    stepping_stone = scenario.version(version="3.0.0", digest=deployed.digest)
    assert "relabels the deployed version" in reasons(scenario.submit(stepping_stone))


@pytest.mark.reasons("earlier_outcome", "earlier_rejection")
def test_rejection_of_the_same_content_stops_a_queued_standard_change(scenario, deploy):
    deploy(scenario.version(version="1.4.1"))
    allow(scenario)
    patch = scenario.version(version="1.4.2")
    queued = scenario.request(patch)
    reject_request(scenario.submit(patch, scenario.version("worker")))
    assert "(rejected)" in reasons(reevaluate(queued.number, by=get_system_user()))


def test_approval_survives_another_reason_why_the_change_is_not_standard(scenario, deploy):
    deploy(scenario.version(version="1.4.1"))
    allow(scenario, approvals=(SECURITY, ENGINEERING))
    minor = scenario.version(version="1.5.0")
    waiting = scenario.submit(minor)
    approve(waiting.number, statement_digest=waiting.statement.digest, by=factories.person("sofia"))
    reject_request(scenario.submit(minor))
    assert "(rejected)" in reasons(reevaluate(waiting.number, by=get_system_user()))
    assert waiting.approvals.get().voided_at is None

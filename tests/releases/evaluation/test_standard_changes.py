"""Standard changes: low-risk changes that a policy exempts from approval."""

import pytest

from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.policy.document import Policy, validate
from releases.policy.document.descriptions import describe_standard_changes
from releases.simulation.policy_replay import replay_policy
from releases.workflow import transitions
from tests.releases.scenario import policy_document
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.core

PATCH = {"risk_tiers": ["high"], "max_artifacts": 1, "largest_jump": "patch"}


def make_version(scene, label, artifact="payments-api", **fields):
    version = scene.version(artifact, **fields)
    version.version = label
    version.save()
    return version


@cached_fixture
def running(scene):
    """Deploy 1.4.1 to staging and activate a policy that treats patches as standard changes."""
    from catalog.models import get_system_user  # noqa: PLC0415 -- only here

    authors = [{"email": "dana@example.com"}]
    scene.use_policy(approvals=[])
    first = scene.request(scene.release(make_version(scene, "1.4.1", authors=authors)))
    transitions.mark_deploying(first, by=get_system_user())
    transitions.mark_verifying(first, by=get_system_user())
    transitions.mark_deployed(first, by=get_system_user(), what="it runs")
    deployed(scene, first)
    scene.use_policy(standard=PATCH)
    return first


def deployed(scene, request):
    from django.utils import timezone  # noqa: PLC0415 -- only here

    from deployments.models import Deployment  # noqa: PLC0415 -- only here

    now = timezone.now()
    Deployment.objects.create(
        change_request=request,
        environment=scene.staging,
        state="succeeded",
        give_up_at=now,
        lease_until=now,
        finished_at=now,
    )


def test_patch_needs_no_approval_and_statement_records_why(scene, running):
    request = scene.request(scene.release(make_version(scene, "1.4.2")))
    assert (request.state, request.rules) == ("queued", [])
    recorded = request.statement.document["standard"]
    assert (recorded["result"], recorded["against"]) == (True, [])
    assert recorded["inputs"]["changes"] == [
        {
            "artifact": "payments-api",
            "kind": "image",
            "from": ["1.4.1"],
            "to": "1.4.2",
            "jump": "patch",
        }
    ]
    assert "standard" not in running.statement.document


@pytest.mark.parametrize(
    ("label", "options", "why"),
    [
        ("1.5.0", {}, "more than a patch step"),
        ("2.0.0", {}, "more than a patch step"),
        ("7d1f2c", {}, "more than a patch step"),
        ("1.4.0", {}, "is a downgrade"),
        ("1.4.2", {"kind": "emergency"}, "Only promotions can be standard changes"),
    ],
)
def test_larger_change_requires_approval_with_reason(scene, running, label, options, why):
    request = scene.request(scene.release(make_version(scene, label)), **options)
    assert request.state == "awaiting_approval"
    assert any(why in notice for notice in request.notices)


@pytest.mark.reasons("too_many_artifacts")
def test_new_or_too_many_artifacts_require_approval(scene, running):
    release = scene.release(
        make_version(scene, "1.4.2"), make_version(scene, "1.0.1", "payments-worker")
    )
    against = scene.request(release).statement.document["standard"]["against"]
    assert against == [
        "It changes 2 artifacts; the limit is 1.",
        "payments-worker is not deployed in this environment yet.",
    ]


@pytest.mark.reasons("risk_tier")
def test_approval_is_required_when_risk_tier_changes(scene, running):
    from catalog.models import get_system_user  # noqa: PLC0415 -- only here

    request = scene.request(scene.release(make_version(scene, "1.4.2")))
    scene.project.risk_tier = "critical"
    scene.project.save()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    approve(request.number, statement_digest=request.statement.digest, by=scene.sofia)


def test_replay_counts_standard_changes(scene, running):
    scene.use_policy()
    scene.request(scene.release(make_version(scene, "1.4.2")))
    scene.request(scene.release(make_version(scene, "1.5.0")))
    replay = replay_policy(Policy.from_document(policy_document(standard=PATCH)), scene.staging)
    assert (replay.total, replay.standard) == (3, 1)


def test_standard_change_without_conditions_is_rejected():
    roles = ["developer", "release-manager", "security"]
    [problem] = validate(policy_document(standard={}), known_roles=roles)
    assert "Specify at least one condition" in problem.sentence
    descriptions = describe_standard_changes(Policy.from_document(policy_document(standard=PATCH)))
    assert descriptions[1:] == [
        "The project's risk tier is high.",
        "At most 1 of the deployed artifacts change.",
        "No version changes by more than a patch step.",
    ]

"""A policy may let low-risk changes go without a signature; by what, is kept."""

import pytest

from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.policy.document import Policy, validate
from releases.policy.document.descriptions import describe_standard_changes
from releases.simulation.policy_replay import replay_policy
from releases.workflow import transitions
from tests.releases.scenario import policy_document

PATCH = {"risk_tiers": ["high"], "max_artifacts": 1, "largest_jump": "patch"}


def built(scene, label, artifact="payments-api", **more):
    version = scene.version(artifact, **more)
    version.version = label
    version.save()
    return version


@pytest.fixture
def running(scene):
    """1.4.1 runs on staging, and patches may approve themselves."""
    from catalog.models import get_system_user  # noqa: PLC0415 -- only here

    known = [{"email": "dana@example.com"}]
    scene.in_force(approvals=[])
    first = scene.request(scene.release(built(scene, "1.4.1", authors=known)))
    transitions.mark_deploying(first, by=get_system_user())
    transitions.mark_verifying(first, by=get_system_user())
    transitions.mark_deployed(first, by=get_system_user(), what="it runs")
    deployed(scene, first)
    scene.in_force(standard=PATCH)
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


def test_a_patch_goes_without_a_signature_and_says_by_what(scene, running):
    request = scene.request(scene.release(built(scene, "1.4.2")))
    assert (request.state, request.rules) == ("queued", [])
    stated = request.statement.document["standard"]
    assert (stated["result"], stated["against"]) == (True, [])
    assert stated["inputs"]["changes"] == [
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
    ("label", "asked", "why"),
    [
        ("1.5.0", {}, "more than a patch step"),
        ("2.0.0", {}, "more than a patch step"),
        ("7d1f2c", {}, "more than a patch step"),
        ("1.4.0", {}, "go back"),
        ("1.4.2", {"kind": "emergency"}, "no promotion"),
    ],
)
def test_whatever_goes_further_asks_people_and_says_why(scene, running, label, asked, why):
    request = scene.request(scene.release(built(scene, label)), **asked)
    assert request.state == "awaiting_approval"
    assert any(why in notice for notice in request.notices)


def test_what_is_new_there_or_too_much_at_once_asks_people(scene, running):
    more = scene.release(built(scene, "1.4.2"), built(scene, "1.0.1", "payments-worker"))
    against = scene.request(more).statement.document["standard"]["against"]
    assert against == [
        "It changes 2 artifacts, more than 1.",
        "payments-worker does not run there yet.",
    ]


def test_people_are_asked_after_all_when_the_answer_changes(scene, running):
    from catalog.models import get_system_user  # noqa: PLC0415 -- only here

    request = scene.request(scene.release(built(scene, "1.4.2")))
    scene.project.risk_tier = "critical"
    scene.project.save()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    approve(request.number, statement_digest=request.statement.digest, by=scene.sofia)


def test_a_replay_counts_what_would_have_approved_itself(scene, running):
    scene.in_force()
    scene.request(scene.release(built(scene, "1.4.2")))
    scene.request(scene.release(built(scene, "1.5.0")))
    found = replay_policy(Policy.from_document(policy_document(standard=PATCH)), scene.staging)
    assert (found.total, found.standard) == (3, 1)


def test_a_standard_change_without_any_condition_is_refused():
    roles = ["developer", "release-manager", "security"]
    [problem] = validate(policy_document(standard={}), known_roles=roles)
    assert "without any, nobody would ever sign" in problem.sentence
    said = describe_standard_changes(Policy.from_document(policy_document(standard=PATCH)))
    assert said[1:] == [
        "The project's risk is high.",
        "At most 1 of the artifacts there change.",
        "No version goes further than a patch step.",
    ]

"""An LLM application is evaluated as a whole, and its approvers see what changed in its prompts."""

import io
import json

import pytest
from django.urls import reverse

from audit.models import Event
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import get_system_user
from devkit.demo.assistant import request_prompt_change
from devkit.demo.clock import RealClock
from devkit.demo.passwords import use_fast_hasher
from devkit.demo.policies import publish_policies
from devkit.demo.service import SharedSetup
from devkit.demo.users import create_admin, create_users
from releases.actions.add_evidence import add_evidence
from releases.actions.reevaluate import reevaluate
from releases.changes.list_rows import get_change_request_url
from releases.policy.document import Policy
from releases.policy.document.validate import validate
from releases.policy_presets import get_policy_presets
from releases.simulation.policy_replay import replay_policy
from tests.releases.scenario import make_scene, policy_document

pytestmark = pytest.mark.core

PRESET = get_policy_presets()["llm-application"]["document"]
TEXT = "Never promise refunds."
HOSTED = {"provider": "Example", "model_id": "chat-2"}


@pytest.fixture
def scene(db):
    scene = make_scene()
    scene.use_policy(gates=PRESET["gates"], separation_of_duties={"unknown_authors": "allow"})
    return scene


def register(scene, kind, label, definition, by=None):
    fields = {"artifact": kind, "kind": kind, "version": label, "definition": definition}
    return register_artifact_version(scene.project, **fields, by=by or scene.ci)[0]


def evaluate(scene, subject, failed=0):
    """Upload a promptfoo report, whose label is the prompt itself by default."""
    metrics = {"testPassCount": 5, "testFailCount": failed}
    report = {"evalId": "1", "results": {"prompts": [{"label": TEXT, "metrics": metrics}]}}
    stream = io.BytesIO(json.dumps(report).encode())
    add_evidence(subject, kind="model_tests", stream=stream, by=scene.ci)


def get_state(request):
    return reevaluate(request.number, by=get_system_user()).state


@pytest.mark.parametrize("changed", ["code", "prompt", "hosted model"])
def test_changing_any_part_needs_new_evaluations(scene, changed):
    parts = {
        "code": scene.version(),
        "prompt": register(scene, "prompt", "1", {"template": TEXT}),
        "hosted model": register(scene, "hosted_model", "1", HOSTED),
    }
    evaluate(scene, scene.release(*parts.values(), tested=False))
    parts[changed] = {
        "code": scene.version(),
        "prompt": register(scene, "prompt", "2", {"template": "Always promise refunds."}),
        "hosted model": register(scene, "hosted_model", "2", {**HOSTED, "settings": {"a": 1}}),
    }[changed]
    for part in parts.values():
        evaluate(scene, part)
    release = scene.release(*parts.values(), tested=False)
    request = scene.request(release)
    assert request.state == "blocked"
    assert len(request.blocking) == 1
    assert f"No model test report for release {release.version}." in request.blocking[0]

    evaluate(scene, release, failed=1)
    assert get_state(request) == "blocked"
    evaluate(scene, release)
    assert get_state(request) == "awaiting_approval"
    assert "refunds" not in json.dumps(list(Event.objects.values()), default=str)


def test_replay_reads_evaluations_without_further_queries(scene):
    prompt = register(scene, "prompt", "1", {"template": TEXT})
    evaluate(scene, prompt)
    release = scene.release(prompt, tested=False)
    evaluate(scene, release)
    scene.request(release)
    policy = Policy.from_document(
        policy_document(gates=PRESET["gates"], separation_of_duties={"unknown_authors": "allow"})
    )
    result = replay_policy(policy, scene.staging)  # A query inside a rule fails the test.
    assert (result.total, result.blocked, result.freed) == (1, [], [])


@pytest.mark.reasons("model_end_of_life")
def test_hosted_model_is_blocked_after_its_end_of_life(scene, client):
    model = register(scene, "hosted_model", "1", {**HOSTED, "end_of_life": "2020-01-31"})
    release = scene.release(model, tested=False)
    evaluate(scene, release)
    assert "reached its end of life on 2020-01-31" in scene.request(release).blocking[0]
    client.force_login(scene.tom)
    page = client.get(reverse("releases:artifact-version", args=[model.pk])).content.decode()
    assert all(text in page for text in ("Self-reported", "End of life 2020-01-31", "chat-2"))


@pytest.mark.parametrize(
    "change", [{"evidence": None, "expression": "true"}, {"expression": "item.kind == 'prompt'"}]
)
def test_per_release_gate_must_read_only_reports(change):
    problems = validate(
        {**PRESET, "gates": [PRESET["gates"][0] | change]},
        known_roles={"developer", "release-manager", "operator", "on-call"},
    )
    assert [problem.path.rpartition(".")[2] for problem in problems] == ["per_release"]


def test_approver_sees_the_diff_beside_the_evaluations(db, client):
    with use_fast_hasher():
        users = create_users(create_admin())
    shared = SharedSetup(RealClock(), None, "", users, publish_policies(by=users["admin"]))
    request = request_prompt_change(shared)
    assert request.state == "awaiting_approval", request.blocking
    client.force_login(users["priya"])
    page = client.get(get_change_request_url(request.number)).content.decode()
    section = page.partition('id="prompts-title"')[2].partition("</section>")[0]
    for text in ("<mark>five</mark>", "<mark>three</mark>", "temperature: 0.<mark>2", "unchanged"):
        assert text in section
    assert "48" in section.partition("Evaluations of this release")[2]

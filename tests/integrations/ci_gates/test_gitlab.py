"""GitLab gate: Gatehouse polls for blocked deployments, approves them and plays their jobs."""

import pytest

from audit.models import Event
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.notifier_job import JOB
from integrations.ci_gates.processing import process_gate_connection
from integrations.ci_gates.systems.gitlab.system import SYSTEM

COMMIT = "9f31" * 10
PROJECT = "/api/v4/projects/acme%2Fpayments"


@pytest.fixture
def gate(world, secrets, fake_api):
    (secrets / "bot").write_text("glpat-1\n")
    blocked = {
        "id": 42,
        "status": "blocked",
        "ref": "main",
        "sha": COMMIT,
        "environment": {"id": 9, "name": "staging"},
        "deployable": {
            "id": 664,
            "web_url": "https://gitlab.example.com/acme/payments/-/jobs/664",
            "pipeline": {"id": 36},
        },
    }
    fake_api.answers[f"GET {PROJECT}/deployments"] = (200, [blocked])
    fake_api.answers[f"POST {PROJECT}/deployments/42/approval"] = (201, {"status": "approved"})
    fake_api.answers[f"POST {PROJECT}/jobs/664/play"] = (200, {})
    return connect_ci_system(
        world.project,
        system="gitlab",
        url=fake_api.url,
        account="acme/payments",
        credentials="bot",
        by=world.oskar,
    )


def test_blocked_deployment_is_approved_and_its_job_played(world, gate, fake_api):
    request = world.request(world.release(world.version(commit=COMMIT)))
    assert gate.pk in JOB.get_due_ids()
    JOB.run(gate.pk, worker="test")
    assert GateRequest.objects.get().state == "waiting"
    world.approve(request)
    process_gate_connection(gate.pk)
    (body,) = fake_api.said(f"POST {PROJECT}/deployments/42/approval")
    assert body["status"] == "approved" and request.label in body["comment"]
    assert fake_api.said(f"POST {PROJECT}/jobs/664/play") == [{}]
    assert {headers["private-token"] for _, headers, _ in fake_api.calls} == {"glpat-1"}
    assert gate.pk not in JOB.get_due_ids()


def test_rejected_request_rejects_gitlab_deployment(world, gate, fake_api):
    request = world.request(world.release(world.version(commit=COMMIT)))
    process_gate_connection(gate.pk)
    world.reject(request)
    process_gate_connection(gate.pk)
    (body,) = fake_api.said(f"POST {PROJECT}/deployments/42/approval")
    assert body["status"] == "rejected"
    assert fake_api.said(f"POST {PROJECT}/jobs/664/play") == []


def test_large_list_of_blocked_deployments_is_read_completely(world, gate, fake_api):
    _, (deployment,) = fake_api.answers[f"GET {PROJECT}/deployments"]
    deployable = {
        **deployment["deployable"],
        "commit": {"message": "Every job repeats its commit. " * 100},
    }
    many = [{**deployment, "id": number, "deployable": deployable} for number in range(50)]
    assert len(str(many)) > 2 * 64 * 1024
    fake_api.answers[f"GET {PROJECT}/deployments"] = (200, many)
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert (gate.trouble, GateRequest.objects.count()) == ("", 50)


APPROVAL = f"POST {PROJECT}/deployments/42/approval"
PLAY = f"POST {PROJECT}/jobs/664/play"


def test_branch_name_does_not_select_a_change_request(world, gate, fake_api):
    request = world.approve(world.request(world.release(world.version(commit="a" * 40))))
    _, (blocked,) = fake_api.answers[f"GET {PROJECT}/deployments"]
    blocked["ref"] = f"fix/{request.label}-followup"
    process_gate_connection(gate.pk)
    assert (fake_api.said(APPROVAL), fake_api.said(PLAY)) == ([], [])


def test_bot_without_permission_is_reported_and_retried(world, gate, fake_api):
    world.approve(world.request(world.release(world.version(commit=COMMIT))))
    message = "You don't have permission to approve this deployment."
    fake_api.answers[APPROVAL] = (400, {"message": message})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    gate_request = GateRequest.objects.get()
    assert (gate_request.state, gate_request.has_claimed) == ("waiting", False)
    assert message in gate.trouble and "may approve deployments to staging" in gate.trouble
    assert not Event.objects.filter(type="deployment_gates.opened").exists()

    fake_api.answers[APPROVAL] = (201, {})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert (GateRequest.objects.get().state, gate.trouble) == ("approved", "")
    assert fake_api.said(PLAY) == [{}]


def test_cancelled_deployment_frees_the_approval(world, gate, fake_api):
    world.approve(world.request(world.release(world.version(commit=COMMIT))))
    fake_api.answers[APPROVAL] = (400, {"message": "This deployment is not waiting for approvals."})
    process_gate_connection(gate.pk)
    gate_request = GateRequest.objects.get()
    assert (gate_request.state, gate_request.has_claimed) == ("expired", False)


def test_retry_after_failed_play_does_not_approve_twice(world, gate, fake_api):
    world.approve(world.request(world.release(world.version(commit=COMMIT))))
    fake_api.answers[PLAY] = (503, {})
    process_gate_connection(gate.pk)
    fake_api.answers[PLAY] = (200, {})
    process_gate_connection(gate.pk)
    assert (len(fake_api.said(APPROVAL)), len(fake_api.said(PLAY))) == (1, 2)
    assert GateRequest.objects.get().state == "approved"


def test_every_page_of_blocked_deployments_is_read_newest_first(gate, fake_api):
    _, (deployment,) = fake_api.answers[f"GET {PROJECT}/deployments"]
    # "Deployments API": ascending by ID unless sorted. "REST API", Pagination: at most 100 rows.
    query = f"GET {PROJECT}/deployments?status=blocked&order_by=id&sort=desc&per_page=100&page="
    rows = [{**deployment, "id": number} for number in range(1101, 1000, -1)]
    fake_api.answers |= {f"{query}1": (200, rows[:100]), f"{query}2": (200, rows[100:])}
    ids = [row.external_id for row in SYSTEM.fetch_pending_requests(gate)]
    assert ids == [str(row["id"]) for row in rows]


@pytest.mark.parametrize("answer", [(404, {}), (401, {}), (410, {}), (200, {})], ids=str)
def test_failed_poll_is_shown_on_the_connection(gate, fake_api, answer):
    fake_api.answers[f"GET {PROJECT}/deployments"] = answer
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert gate.trouble and gate.lease_until is None
    assert answer[0] not in (401, 404) or "GitLab project acme/payments" in gate.trouble


@pytest.mark.parametrize(("call", "keeps_claim"), [(APPROVAL, False), (PLAY, True)])
def test_expired_token_frees_the_approval_unless_gitlab_has_it(
    world, gate, fake_api, call, keeps_claim
):
    world.approve(world.request(world.release(world.version(commit=COMMIT))))
    fake_api.answers[call] = (401, {"error": "invalid_token"})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert "HTTP 401" in gate.trouble
    assert GateRequest.objects.values_list("state", "has_claimed").get() == ("waiting", keeps_claim)


def test_comment_fits_gitlabs_limit(gate, fake_api):
    """``Deployments::Approval`` validates that a comment has at most 255 characters."""
    process_gate_connection(gate.pk)
    SYSTEM.send_decision(gate, GateRequest.objects.get(), approved=False, text="x" * 1000)
    assert len(fake_api.said(APPROVAL)[0]["comment"]) <= 255

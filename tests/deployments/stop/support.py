"""Stop deployments as the engineer on call."""

from catalog.models import User
from deployments.runner.auto_rollback import submit_auto_rollback
from releases.models import ChangeRequest
from tests import factories
from tests.support.api_clients import create_api_client

REASON = "Checkout fails."


def on_call(project) -> User:
    return User.objects.filter(username="noor").first() or factories.member(
        "noor", project, "on-call"
    )


def post_stop(request, *, by=None, headers=None, **fields):
    client = create_api_client(by or on_call(request.project))
    url = f"/api/v1/change-requests/{request.number}/stop/"
    return client.post(url, {"reason": REASON, **fields}, headers=headers)


def stop(request, **fields) -> dict:
    response = post_stop(request, **fields)
    assert response.status_code == 200, response.text
    request.refresh_from_db()
    return response.json()["stop"]


def submit_due_rollback(request) -> ChangeRequest | None:
    """Run the task that the sweep enqueues, and return the stop's rollback."""
    submit_auto_rollback(request.deployments.get().pk)
    return request.deployments.get().stop.rollback


def assert_restored_by_executor(request) -> None:
    assert submit_due_rollback(request) is None
    deployment = request.deployments.get()
    assert deployment.reason.startswith("A user stopped the deployment.")
    assert (deployment.state, deployment.is_to_take_back) == ("failed", False)
    assert request.states.get().outcome == "restored"

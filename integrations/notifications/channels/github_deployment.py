"""GitHub deployments: a repository's environments and pull requests show what was put where.

docs.github.com, "REST API endpoints for deployments" and "… for deployment statuses". Without ``auto_merge``
and ``required_contexts`` GitHub merges the default branch, or answers 409. Other tools act on a new
deployment, so none is made before the change has been carried out.
"""

from typing import Final
from urllib.parse import urlencode

from catalog.models import Tier
from integrations.calling import Away, document
from integrations.notifications.channels.github import GitHubStatus, ask_github
from integrations.notifications.message import page
from integrations.notifications.models import Subscription
from releases.models import ChangeRequest
from releases.rows import address_of
from releases.states import ChangeRequestState

_STATES: Final[dict[str, str]] = {
    ChangeRequestState.DEPLOYED: "success",
    ChangeRequestState.FAILED: "failure",
    ChangeRequestState.ABORTED_BY_FREEZE: "failure",
    ChangeRequestState.ERRORED: "error",
    ChangeRequestState.ROLLED_BACK: "inactive",
}


class GitHubDeployment(GitHubStatus):
    """One deployment for each change request and commit, found again by its task: ``gatehouse:CR-12``."""

    name = "github-deployment"
    title = "GitHub deployment"
    help = (
        "Give the repository's address in the API, https://api.github.com/repos/OWNER/NAME, and the name of "
        "the file with a token that may write deployments."
    )
    position = 46

    def tell(self, to: Subscription, request: ChangeRequest) -> str:
        """Say how it ended, once it has."""
        return super().tell(to, request) if request.state in _STATES else "Nothing was carried out."

    def write(self, to: Subscription, request: ChangeRequest, commit: str) -> None:
        """Add the status to the commit's deployment."""
        status = {
            "state": _STATES[request.state],
            "log_url": page(address_of(request.number)),
            "description": f"{request.label}: {request.get_state_display()}",
        }
        ask_github(to, f"/deployments/{_deployment(to, request, commit)}/statuses", status)


def _deployment(to: Subscription, request: ChangeRequest, commit: str) -> int:
    """Return its id; it is made unless an earlier try has made it."""
    named = {
        "ref": commit,
        "task": f"gatehouse:{request.label}",
        "environment": request.environment.name,
    }
    wanted = {
        **named,
        "auto_merge": False,
        "required_contexts": [],
        "production_environment": request.environment.tier == Tier.PRODUCTION,
        "payload": {"gatehouse": request.label},
    }
    there = document(ask_github(to, f"/deployments?{urlencode(named)}", final=()))
    try:
        return int((there[0] if there else document(ask_github(to, "/deployments", wanted)))["id"])
    except (LookupError, TypeError, ValueError) as error:
        raise Away("It answered with no deployment. Is that the address of its API?") from error


CHANNEL: Final = GitHubDeployment()

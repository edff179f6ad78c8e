"""The App's connection test. It only reads from GitHub."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from audit.parts import get_facts_section
from common.github_access import AppGrant
from integrations.github_app.access import load_app_credentials
from integrations.github_app.client import AppCredentials, format_permissions
from integrations.github_app.deliveries import fetch_deliveries
from integrations.github_app.gate_events import GATE_EVENT
from integrations.github_app.grants import GRANT_PERMISSIONS
from integrations.github_app.models import GitHubApp, RepositoryAssignment, get_webhook_url
from integrations.outbound.client import IntegrationError, PermanentError

REQUIRED_PERMISSIONS: Final = {
    "actions": "read",
    "contents": "read",
    "deployments": "write",
    "issues": "read",
    "pull_requests": "read",
    "statuses": "write",
}


@dataclass(frozen=True)
class Check:
    """One result of the connection test. ``problem`` names the cause and the fix; empty if it passed."""

    name: str
    problem: str = ""

    @property
    def passed(self) -> bool:
        return not self.problem


def diagnose_app(app: GitHubApp) -> list[Check]:
    """Check the credentials, permissions, webhook and installations."""
    checks: list[Check] = []
    try:
        credentials = load_app_credentials(app)
        checks.extend(check_app_settings(credentials, _list_permissions(app.assignments.all())))
        if checks[0].passed:
            checks.append(Check("Webhook", _check_webhook(credentials)))
            checks.extend(_check_installations(app, credentials))
    except IntegrationError as error:
        checks.append(Check("Connection", error.message))
    return checks


def _list_permissions(assignments: Iterable[RepositoryAssignment]) -> dict[str, str]:
    """Write access is needed only where it was granted."""
    permissions = dict(REQUIRED_PERMISSIONS)
    for assignment in assignments:
        for grant in assignment.grants:
            permissions |= GRANT_PERMISSIONS[AppGrant(grant)]
    return permissions


def check_app_settings(credentials: AppCredentials, required: Mapping[str, str]) -> list[Check]:
    """Check that GitHub accepts the credentials, and that the App has its permissions and event."""
    try:
        settings = credentials.get("/app")
    except IntegrationError as error:
        return [Check("Credentials", f"Check the URL, App ID and private key. {error.message}")]
    missing = _describe_missing_permissions(settings, required)
    is_subscribed = GATE_EVENT in settings.get("events", ())
    return [
        Check("Credentials"),
        Check("Permissions", missing and f"Grant the App these repository permissions: {missing}."),
        Check(
            "Events", "" if is_subscribed else "Subscribe the App to Deployment protection rule."
        ),
    ]


def _describe_missing_permissions(owner: Mapping[str, Any], required: Mapping[str, str]) -> str:
    granted = get_facts_section(owner, "permissions")
    return format_permissions(
        {
            name: level
            for name, level in required.items()
            if granted.get(name) not in {level, "write"}
        }
    )


def _check_webhook(credentials: AppCredentials) -> str:
    try:
        config = credentials.get("/app/hook/config")
    except PermanentError:
        config = {}
    if config.get("url") != get_webhook_url():
        return f"Activate the App's webhook with the URL {get_webhook_url()}."
    last = next(fetch_deliveries(credentials, since=timezone.now() - timedelta(days=3)), None)
    if last and not last.succeeded:
        return (
            f"The last delivery failed ({last.status:.100}). Check that GitHub can reach Gatehouse, "
            "that both have the same webhook secret, and that the repository is assigned."
        )
    return ""


def _check_installations(app: GitHubApp, credentials: AppCredentials) -> Iterator[Check]:
    for installation_id, name in dict(
        app.assignments.values_list("installation_id", "name")
    ).items():
        title = f"Installation on {name.partition('/')[0]}"
        try:
            installation = credentials.get(f"/app/installations/{installation_id}")
        except PermanentError:
            yield Check(
                title, "The App was uninstalled. Install it and assign its repositories again."
            )
            continue
        if installation.get("suspended_at"):
            yield Check(title, "The installation is suspended. Unsuspend it in GitHub.")
            continue
        required = _list_permissions(app.assignments.filter(installation_id=installation_id))
        missing = _describe_missing_permissions(installation, required)
        yield Check(title, missing and f"An owner must accept these permissions: {missing}.")

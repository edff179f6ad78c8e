"""Register, change and remove the GitHub App."""

import re
from typing import Final

from django.db import transaction

from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.db.validation import check_text, reject_duplicates
from catalog.errors import InvalidInput, InvalidState, NotFound
from catalog.models import Environment, User
from catalog.permissions import GlobalPermission
from catalog.protection.review import require_second_approver, reviewed_action
from catalog.secrets.encryption import decrypt_secret, encrypt_secret
from catalog.secrets.stored import MAX_VALUE_LENGTH
from common import github
from common.governance import Safeguard, governed
from common.http.guard import OutboundRequestBlocked, check_url
from common.http.webhook_signing import SecretUnreadable
from integrations.github_app.audit_events import GitHubAppEvent
from integrations.github_app.models import SECRET_CONTEXT, GitHubApp

DEFAULT_URL: Final = "https://github.com"
_ORIGIN: Final = re.compile(r"https?://[^/?#@\s]+")
NOT_REGISTERED: Final = "No GitHub App is registered. Register one under Settings > GitHub App."


@governed(Safeguard.SECOND_PERSON)
def register_app(
    *, app_id: int, url: str = "", private_key: str = "", webhook_secret: str = "", by: User
) -> GitHubApp:
    """Register the App or change it. An empty URL or secret keeps the current one.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        InvalidInput: a field is invalid.
        InvalidState: the URL or ID changes while repositories are assigned.
        ApprovalRequired: protected environments rely on the webhook secret, so the change was saved as
            a proposal.
    """
    require_superuser(by, "manage the GitHub App")
    secrets = {"private_key": private_key.strip(), "webhook_secret": webhook_secret.strip()}
    # A proposal stores the arguments of the reviewed action, so it must only see ciphertext.
    encrypted = {
        name: encrypt_secret(value, context=SECRET_CONTEXT)
        for name, value in secrets.items()
        if check_text(name, value, max_length=MAX_VALUE_LENGTH)
    }
    if secrets["private_key"]:
        _check_private_key(secrets["private_key"])
    return _save_app(app_id, url, encrypted, by=by)


@reviewed_action("register_github_app")
def _save_app(app_id: int, url: str, encrypted: dict[str, str], *, by: User) -> GitHubApp:
    current = GitHubApp.objects.select_for_update().first()
    require_superuser(by, "manage the GitHub App")
    app = current or GitHubApp(url=DEFAULT_URL)
    url = _clean_url(url or app.url)
    is_other_app = (url, app_id) != (app.url, app.app_id)
    if is_other_app and app.assignments.exists():
        raise InvalidState("Unassign all repositories before you change the URL or the App ID.")
    changed = [f"App ID {app_id} at {url}"] if is_other_app else []
    for name in ("private_key", "webhook_secret"):
        label = name.replace("_", " ")
        if name in encrypted:
            setattr(app, f"encrypted_{name}", _reencrypt(name, encrypted[name]))
            changed.append(f"new {label}")
        elif is_other_app:  # a stored key must never authenticate at another host
            raise InvalidInput.for_field(name, f"Enter the App's {label}.")
    if "webhook_secret" in encrypted:
        _review_new_secret(app, changed)
    if not changed:
        return app
    app.url, app.app_id = url, app_id
    app.failures, app.trouble, app.not_before = 0, "", None
    with reject_duplicates("app_id", "Another administrator has just registered an App."):
        app.save(force_insert=current is None)
    if current:
        record(GitHubAppEvent.CHANGED, subject=app, by=by, what=", ".join(changed))
    else:
        record(GitHubAppEvent.REGISTERED, subject=app, by=by, url=url)
    return app


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def remove_app(*, by: User) -> None:
    """Delete the App's credentials.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        NotFound: no App is registered.
        InvalidState: repositories are assigned.
    """
    require_superuser(by, "manage the GitHub App")
    app = GitHubApp.objects.select_for_update().first()
    if app is None:
        raise NotFound(NOT_REGISTERED)
    if app.assignments.exists():
        raise InvalidState("Unassign all repositories before you remove the App.")
    record(GitHubAppEvent.REMOVED, subject=app, by=by)
    app.delete()


def _review_new_secret(app: GitHubApp, changed: list[str]) -> None:
    """Anyone who knows the webhook secret can send gate requests for every assigned project."""
    projects = app.assignments.values("project")
    if protected := list(Environment.objects.protected().filter(project__in=projects)):
        require_second_approver(
            summary=f"Change the webhook secret of {app}",
            before={"secrets": "stored"},
            after={"secrets": ", ".join(changed)},
            permission=GlobalPermission.MANAGE_USERS,
            environments=protected,
        )


def _reencrypt(name: str, ciphertext: str) -> str:
    """PRIVACY_KEY may have been rotated while the proposal was pending."""
    try:
        value = decrypt_secret(ciphertext, context=SECRET_CONTEXT)
    except SecretUnreadable as error:
        raise InvalidInput.for_field(name, str(error)) from error
    return encrypt_secret(value, context=SECRET_CONTEXT)


def _clean_url(url: str) -> str:
    url = url.strip().lower().rstrip("/")
    if not _ORIGIN.fullmatch(url) or url.endswith("//api.github.com"):
        raise InvalidInput.for_field(
            "url", f"Enter GitHub's web URL without a path, such as {DEFAULT_URL}."
        )
    try:
        check_url(github.get_github_api_url(url))
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field("url", error.message) from error
    return url


def _check_private_key(private_key: str) -> None:
    try:
        github.create_github_app_jwt("0", private_key)
    except github.InvalidAppKey as error:
        raise InvalidInput.for_field(
            "private_key", "This is not an RSA private key. Paste the whole .pem file from GitHub."
        ) from error

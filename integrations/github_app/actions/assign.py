"""Assign repositories to projects. A project can use the App only in its assigned repositories."""

import re
from collections.abc import Iterable
from typing import Any, Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.errors import InvalidInput, InvalidState, NotFound
from catalog.models import Project, User
from catalog.permissions import Permission
from catalog.protection.review import require_second_approver, reviewed_action
from common.github_access import AppGrant
from common.governance import Safeguard, governed
from integrations.ci_gates.models import GateConnection, GateState
from integrations.github_app.access import load_app_credentials
from integrations.github_app.actions.register import NOT_REGISTERED
from integrations.github_app.audit_events import GitHubAppEvent
from integrations.github_app.dependents import find_protected_dependents
from integrations.github_app.grants import GRANT_LABELS
from integrations.github_app.models import GitHubApp, RepositoryAssignment
from integrations.outbound.client import IntegrationError, PermanentError

_NAME: Final = re.compile(r"[\w-]{1,99}/(?!\.+$)[\w.-]{1,100}", re.ASCII)
_PREFIX: Final = re.compile(r"[\w./-]{0,64}", re.ASCII)


@governed(Safeguard.SECOND_PERSON)
def assign_repository(
    project: Project,
    *,
    repository: str,
    environment_prefix: str = "",
    grants: Iterable[str] | None = None,
    by: User,
) -> RepositoryAssignment:
    """Let the project use the App in a repository, and connect its CI gate.

    Assigning a repository again updates its name, installation and prefix.

    Args:
        grants: the project's write access, as ``AppGrant`` values. None keeps the current access.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        InvalidState: no App is registered.
        InvalidInput: the App is not installed there, or the prefix overlaps another project's.
        ApprovalRequired: a protected environment is affected, so the change was saved as a proposal.
    """
    require_superuser(by, "manage the GitHub App")
    app = GitHubApp.objects.first()
    if app is None:
        raise InvalidState(NOT_REGISTERED)
    if not _NAME.fullmatch(repository):
        raise InvalidInput.for_field("repository", "Enter owner/name, such as acme/payments.")
    if not _PREFIX.fullmatch(environment_prefix):
        raise InvalidInput.for_field(
            "environment_prefix", "Use up to 64 letters, digits and the characters . / _ -."
        )
    fields = _fetch_repository(app, repository)  # before the transaction, which holds a lock
    if grants is not None:
        fields["grants"] = _clean_grants(grants)
    return _save_assignment(app.url, project, fields, environment_prefix.lower(), by=by)


def _clean_grants(grants: Iterable[str]) -> list[str]:
    names = {str(grant) for grant in grants}
    if not names <= set(AppGrant):
        raise InvalidInput.for_field("grants", f"Choose from {', '.join(AppGrant)}.")
    return sorted(names)


def _fetch_repository(app: GitHubApp, name: str) -> dict[str, Any]:
    """Look up the repository's ID. A token request lists the repositories that it covers."""
    try:
        credentials = load_app_credentials(app)
        installation_id = int(credentials.get(f"/repos/{name}/installation")["id"])
        scope = {"repositories": [name.partition("/")[2]], "permissions": {"metadata": "read"}}
        token = credentials.post(f"/app/installations/{installation_id}/access_tokens", scope)
        (found,) = token["repositories"]
        return {
            "installation_id": installation_id,
            "repository_id": int(found["id"]),
            "name": str(found["full_name"]),
        }
    except PermanentError as error:
        message = f"The App is not installed on {name}. Install it there, or check the name."
        raise InvalidInput.for_field("repository", message) from error
    except IntegrationError as error:
        message = f"Cannot look up {name}. {error.message}"
        raise InvalidInput.for_field("repository", message) from error
    except (LookupError, TypeError, ValueError) as error:
        message = f"The response does not describe a repository. Check that {app.url} is GitHub."
        raise InvalidInput.for_field("repository", message) from error


@reviewed_action("assign_github_repository")
def _save_assignment(
    url: str, project: Project, fields: dict[str, Any], prefix: str, *, by: User
) -> RepositoryAssignment:
    app = GitHubApp.objects.select_for_update().filter(url=url).first()
    require_superuser(by, "manage the GitHub App")
    if app is None:
        raise InvalidState("The GitHub App has just changed. Assign the repository again.")
    shared = app.assignments.filter(repository_id=fields["repository_id"])
    for other in shared.exclude(project=project).select_related("project"):
        if prefix.startswith(other.environment_prefix) or other.environment_prefix.startswith(
            prefix
        ):
            raise InvalidInput.for_field(
                "environment_prefix",
                f"The project {other.project.slug} owns the environments {other.environment_prefix}* "
                "of this repository. Give each project a prefix that does not overlap, such as "
                f"{project.slug}/. If the other has none, edit its assignment first.",
            )
    current = shared.filter(project=project).first()
    if not _only_removes_grants(current, fields, prefix):
        _review_assignment(url, project, current, {**fields, "environment_prefix": prefix})
    if current and current.connection.ended_at is None:
        connection = current.connection
        connection.account = fields["name"]
        connection.save(update_fields=["account"])
    else:
        connection = GateConnection.objects.create(
            project=project, system="github", url=app.api_url, account=fields["name"], created_by=by
        )
    assignment, _ = app.assignments.update_or_create(
        project=project,
        repository_id=fields["repository_id"],
        defaults={**fields, "environment_prefix": prefix, "connection": connection},
    )
    record(
        GitHubAppEvent.ASSIGNED,
        subject=assignment,
        by=by,
        to=project.slug,
        repository_id=assignment.repository_id,
        environment_prefix=prefix,
    )
    if assignment.grants != (current.grants if current else []):
        record(
            GitHubAppEvent.GRANTS_CHANGED,
            subject=assignment,
            by=by,
            to=project.slug,
            what=_describe_grants(assignment.grants),
            grants=assignment.grants,
        )
    return assignment


def _only_removes_grants(
    current: RepositoryAssignment | None, fields: dict[str, Any], prefix: str
) -> bool:
    if current is None or current.connection.ended_at or "grants" not in fields:
        return False
    stored = (current.name, current.installation_id, current.environment_prefix)
    is_unchanged = stored == (fields["name"], fields["installation_id"], prefix)
    return is_unchanged and set(fields["grants"]) < set(current.grants)


def _review_assignment(
    url: str, project: Project, current: RepositoryAssignment | None, values: dict[str, Any]
) -> None:
    """The repository's workflows can use the project's approvals, so its protection applies.

    New write access also needs a reviewer of each other project that depends on the repository.
    """
    before = {"environment_prefix": current.environment_prefix} if current else {}
    after, current_grants = {"url": url, **values}, current.grants if current else []
    if "grants" in values:
        before["grants"] = _describe_grants(current_grants)
        after["grants"] = _describe_grants(values["grants"])
    shared = RepositoryAssignment.objects.filter(repository_id=values["repository_id"])
    if writers := shared.exclude(project=project).exclude(grants=[]).count():
        after["other_projects_with_write_access"] = writers
    protected = list(project.environments.protected())
    others = []
    if set(values.get("grants", ())) - set(current_grants):
        others = find_protected_dependents(
            url, values["name"], values["repository_id"], without=project
        )
    if others:
        require_second_approver(
            summary=f"Give a project write access to the shared GitHub repository {values['name']}",
            before={"write_access": before["grants"]},
            after={"write_access": after["grants"]},
            permission=Permission.MANAGE_PROJECT,
            environments=[*protected, *others],
            details=(project, before, {"project": project.slug, **after}),
        )
    elif protected:
        require_second_approver(
            summary=f"Assign the GitHub repository {values['name']} to {project.slug}",
            before=before,
            after=after,
            permission=Permission.MANAGE_PROJECT,
            project=project,
            environments=protected,
        )


def _describe_grants(grants: Iterable[str]) -> str:
    return ", ".join(GRANT_LABELS[AppGrant(grant)] for grant in grants) or "none"


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def unassign_repository(pk: int, *, by: User) -> None:
    """End a project's access to a repository. Its waiting jobs get no decision.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        NotFound: the assignment does not exist.
    """
    require_superuser(by, "manage the GitHub App")
    GitHubApp.objects.select_for_update().first()
    assignment = RepositoryAssignment.objects.filter(pk=pk).first()
    if assignment is None:
        raise NotFound("The repository assignment does not exist.")
    now = timezone.now()
    GateConnection.objects.filter(pk=assignment.connection_id, ended_at=None).update(ended_at=now)
    assignment.connection.requests.filter(state=GateState.WAITING).update(
        state=GateState.EXPIRED, answered_at=now, said="The repository was unassigned."
    )
    record(GitHubAppEvent.UNASSIGNED, subject=assignment, by=by)
    assignment.delete()

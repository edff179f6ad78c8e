"""Check a list of new projects, and decide what each one receives."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from urllib.parse import urljoin, urlsplit

from catalog.errors import DomainError, InvalidInput, NotFound, Unavailable
from catalog.models import (
    Environment,
    Project,
    User,
)
from catalog.permissions import (
    GlobalPermission,
    require_global_permission,
)
from integrations.ci_identity.models import Trust
from integrations.git_providers.registry import detect_git_provider
from portal.configuration.copying import ci_identity
from portal.configuration.copying.new_project import NewProject
from portal.configuration.copying.policy_names import find_policy_warnings
from portal.configuration.copying.template import ProjectTemplate, build_template
from portal.configuration.state import load_projects


@dataclass(frozen=True)
class CopyPlan:
    """The checked projects, and the settings that they receive."""

    source: Project
    projects: list[NewProject]
    environments: list[Environment]
    template: ProjectTemplate
    trusts: dict[str, list[tuple[Trust, dict[str, str]]]]
    """The source's trusts and the new claims, by slug. A project without any gets a token."""
    providers: dict[str, str]
    """The Git provider of each repository URL; empty if it is unknown."""
    warnings: list[str]


def plan_copies(
    source: Project, projects: Sequence[NewProject], *, use_tokens: bool, by: User
) -> CopyPlan:
    """Check the projects without writing anything.

    Raises:
        NotPermitted: ``by`` may not create projects.
        NotFound: ``by`` cannot see the source.
        InvalidInput: a name is taken, or a line lacks the IDs for its trusts.
    """
    require_global_permission(GlobalPermission.ADD_PROJECT, by)
    if not Project.objects.visible_to(by).contains(source):
        raise NotFound("There is no such project that you have access to.")
    state = load_projects([source])[source.slug]
    account, trusts = ci_identity.find_ci_identity(state)
    trusts = [] if use_tokens else trusts
    template = build_template(state, account, by)
    repositories = list(source.repositories.active().order_by("pk"))
    base = repositories[0].address if repositories else ""
    resolved = [_resolve_repository(new, base) for new in projects]
    owner = next(filter(None, map(_get_owner, [base, *(new.repository for new in resolved)])), "")
    slugs = Project.objects.in_bulk([new.slug for new in resolved], field_name="slug")
    accounts = User.objects.in_bulk([new.account for new in resolved], field_name="username")
    environments = [row for row in state.environments if row.retired_at is None]
    warnings = list(find_policy_warnings(source, environments))
    known = {urljoin(row.address, "/"): row.forge for row in repositories}
    urls = [new.repository for new in resolved if "://" in new.repository]
    providers = {url: known.get(urljoin(url, "/")) or detect_git_provider(url) for url in urls}
    if hosts := sorted({urlsplit(url).netloc for url in urls if not providers[url]}):
        warnings.append(
            f"Repositories on {', '.join(hosts)} are not added, because the Git provider is unknown. "
            "Commits come from the pipeline anyway. To also show pull requests from GitHub, GitLab or "
            "Gitea, add the repository in each project's settings."
        )
    plan = CopyPlan(source, resolved, environments, template, {}, providers, warnings)

    def check(new: NewProject) -> None:
        if new.slug in slugs:
            raise InvalidInput(
                f"A project with the slug {new.slug!r} already exists. Choose another name."
            )
        if new.account in accounts:
            raise InvalidInput(
                f"An account named {new.account!r} already exists. Choose another name."
            )
        has_same_owner = _get_owner(new.repository) in {"", owner}
        plan.trusts[new.slug] = [
            (trust, ci_identity.build_claims(trust, new, base, has_same_owner=has_same_owner))
            for trust in trusts
        ]

    for_each_project(resolved, check)
    return plan


def _resolve_repository(new: NewProject, base: str) -> NewProject:
    """Complete ``owner/name`` with the host of the source's repository."""
    if base and new.repository and "://" not in new.repository:
        return replace(new, repository=urljoin(base, f"/{new.repository}"))
    return new


def for_each_project(projects: Sequence[NewProject], step: Callable[[NewProject], None]) -> None:
    """Run the step for every project, and raise ``InvalidInput`` with the errors of all lines."""
    lines_by_message = defaultdict(list)
    for new in projects:
        try:
            step(new)
        except Unavailable:
            raise
        except DomainError as error:
            lines_by_message[error.message].append(str(new.line))
    if lines_by_message:
        errors = [
            f"Line{'s' if lines[1:] else ''} {', '.join(lines)}: {message}"
            for message, lines in lines_by_message.items()
        ]
        raise InvalidInput("No project was created.", fields={"projects": errors})


def _get_owner(repository: str) -> str:
    return urlsplit(repository).path.strip("/").rpartition("/")[0].lower()

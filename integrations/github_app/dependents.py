"""Find the protected environments that depend on what is written to a repository."""

import re

from django.db.models import Exists, OuterRef, Q

from catalog.models import ArtifactVersion, Environment, Project
from common.github import get_github_api_url
from deployments.models import Target
from integrations.ci_identity.models import Trust
from integrations.github_app.models import RepositoryAssignment


def find_protected_dependents(
    github_url: str, name: str, repository_id: int, *, without: Project
) -> list[Environment]:
    """Return those of the projects that are assigned, trust, build in or deploy through the repository."""
    protected = Environment.objects.protected().exclude(project=without)
    host = github_url.partition("://")[2]
    url_pattern = rf"(^|[/@]){re.escape(host)}[:/]{re.escape(name)}(\.git)?/?$"
    builds = ArtifactVersion.objects.filter(
        artifact__project=OuterRef("project"), repository__iregex=url_pattern
    )
    assignments = RepositoryAssignment.objects.filter(repository_id=repository_id)
    workflows = f"{get_github_api_url(github_url)}/repos/{name}/"
    targets = Target.objects.filter(environment__in=protected).filter(
        Q(options__repository_url__iregex=url_pattern)
        | Q(options__trigger__address__istartswith=workflows)
    )
    trusts = Trust.objects.active().filter(kind="github", claims__repository_id=str(repository_id))
    is_trusted = Q(project__in=trusts.values("account__project"))
    is_assigned = Q(project__in=assignments.values("project"))
    is_deployed = Q(project__in=targets.values("environment__project"))
    return list(protected.filter(is_assigned | is_trusted | is_deployed | Exists(builds)))

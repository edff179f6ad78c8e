"""Validate a GitOps target as a whole."""

from django.db import connection

from catalog.db.locking import lock_row
from catalog.protection.paths import intersect_paths
from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.http.guard import OutboundRequestBlocked
from deployments.errors import InvalidTarget
from deployments.executors.gitops.app_tokens import find_grant_error
from deployments.executors.gitops.config import MERGE_FIELD, Config
from deployments.executors.gitops.file_usage import get_writes
from deployments.executors.gitops.remote import check_repository_url, get_repository_identity
from deployments.executors.kubernetes.target_fields import require_namespace_access
from deployments.models import Target

KIND = "gitops"


def check_config(config: Config) -> None:
    """Raise ``InvalidTarget`` for the first problem."""
    try:
        check_repository_url(config.url)
    except OutboundRequestBlocked as rejected:
        raise InvalidTarget.for_field("repository_url", rejected.message) from rejected
    if config.gitlab_url and not (
        config.forge == "gitlab"
        and "://" in config.gitlab_url
        and config.url.startswith(f"{config.gitlab_url}/")
    ):
        raise InvalidTarget.for_field(
            "gitlab_url",
            "Enter the start of the repository URL and select GitLab pull requests, or clear this field.",
        )
    if MERGE_FIELD.of(config.target) and not config.forge:
        raise InvalidTarget.for_field(
            MERGE_FIELD.name, "Select where to open pull requests, or turn off merging."
        )
    _check_credentials(config)
    _check_reconciler(config)
    lock_repository(config)  # two targets must not claim one path at the same time
    for other in map(Config.of, _find_targets_sharing_branch(config.target)):
        if intersect_paths(get_writes(config), get_writes(other)):
            raise InvalidTarget.for_field(
                "manifest_path",
                f"Another environment already deploys from {config.path} on this branch. Give each "
                "environment a path of its own.",
            )


def _check_credentials(config: Config) -> None:
    project = config.target.environment.project
    if config.uses_app():
        if error := find_grant_error(project.pk, config.url):
            raise InvalidTarget.for_field("git_secret", error)
    elif (config.secret or config.forge) and not is_own_secret(project, config.secret):
        raise InvalidTarget.for_field("git_secret", describe_own_secrets(project))


def _check_reconciler(config: Config) -> None:
    target = config.target
    if bool(config.reconciler) != bool(config.reconciler_name):
        raise InvalidTarget.for_field(
            "reconciler_name", "Set both the reconciler and its name, or neither."
        )
    if config.reconciler and target.cluster is None:
        raise InvalidTarget.for_field("cluster", "Select the cluster that has the workloads.")
    if target.reconciler_cluster is None:
        return
    if not config.reconciler:
        raise InvalidTarget.for_field(
            "reconciler_cluster", "Select a reconciler, or clear this field."
        )
    for cluster in sorted(target.get_clusters(), key=lambda row: row.pk):
        lock_row(
            cluster
        )  # in one order, because another target may use the two the other way around
    cluster = lock_row(target.reconciler_cluster)
    require_namespace_access(target, cluster, config.reconciler_namespace, "reconciler_name")


def lock_repository(config: Config) -> None:
    """Let one transaction at a time change the targets of a repository."""
    with connection.cursor() as cursor:
        key = f"gitops:{get_repository_identity(config.url)}"
        cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [key])


def _find_targets_sharing_branch(target: Target) -> list[Target]:
    """Return the other GitOps targets, of any project, with the same address and branch."""
    others = Target.objects.filter(executor=KIND).exclude(environment=target.environment_id)
    return [
        other
        for other in others.select_related("environment__project").order_by("pk")
        if _get_branch(other) == _get_branch(target)
    ]


def _get_branch(target: Target) -> tuple[str, str]:
    config = Config.of(target)
    return get_repository_identity(config.url), config.branch

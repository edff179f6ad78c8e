"""Which projects may use a cluster. The bindings of its credentials file decide that."""

from collections.abc import Sequence
from dataclasses import replace

from catalog.models import Project, User
from catalog.secrets.binding import bind_secret, filter_with_bound_secret, lock_secret, save_binding
from catalog.secrets.models import SecretBinding
from catalog.secrets.names import reject_token
from catalog.secrets.reference import find_secret_owner
from deployments.executors.secrets import get_credentials_secret_ref
from deployments.models import Cluster


def bind_credentials(cluster: Cluster, projects: Sequence[Project] | None, *, by: User) -> None:
    """Let the projects, or all if None, use a new cluster's file. Call this inside an action.

    Raises:
        InvalidInput: the name is a token, or the file is named after another project.
    """
    owner = find_secret_owner(cluster.credentials)
    ref = get_credentials_secret_ref(cluster, owner.pk if owner else None)
    if projects is not None and owner is None:
        reject_token(ref.name, field="credentials")
        lock_secret(ref.name)
        # A cluster's file without any binding would be shared with all projects on its first use.
        if not SecretBinding.objects.filter(name=ref.name).exists():
            binding = SecretBinding(name=ref.name, source=ref.source, host=ref.host)
            binding.project = projects[0] if projects else None
            save_binding(binding, first_use=True, by=by)
    else:
        bind_secret(ref, field="credentials", by=by)
    for project in projects or ():
        bind_secret(replace(ref, project_id=project.pk), field="credentials", by=by)


def find_allowed_projects(cluster: Cluster) -> list[Project] | None:
    """Return the projects that may use the cluster, or None if all may."""
    ref = get_credentials_secret_ref(cluster, None)
    bindings = SecretBinding.objects.active().filter(
        name=ref.name, source=ref.source, host=ref.host
    )
    if not ref.name or bindings.filter(all_projects=True).exists():
        return None
    return list(Project.objects.filter(pk__in=bindings.values("project")).order_by("name"))


def list_usable_clusters(project: Project) -> list[Cluster]:
    """Return the clusters that the project may use, or would get on first use."""
    refs = {row: get_credentials_secret_ref(row, project.pk) for row in Cluster.objects.all()}
    bound = filter_with_bound_secret(list(refs.values()))
    bindings = SecretBinding.objects.filter(name__in=[ref.name for ref in refs.values()])
    used_names = set(bindings.values_list("name", flat=True))
    return [row for row, ref in refs.items() if ref in bound or ref.name not in used_names]


def warn_about_access(cluster: Cluster) -> list[str]:
    """Return a warning if all projects may use the cluster."""
    if find_allowed_projects(cluster) is not None:
        return []
    if cluster.credentials:
        advice = (
            "bind its credentials to projects on the Secrets page, and revoke the shared binding"
        )
    else:
        advice = "add it with a credentials file"
    return [f"All projects can use the cluster {cluster}. To restrict it, {advice}."]

"""Rules for changing a cluster. Call these functions inside an action."""

from collections.abc import Sequence
from dataclasses import replace

from catalog.errors import InvalidInput, NotFound, NotPermitted
from catalog.models import Environment, User
from catalog.permissions import is_administrator
from catalog.secrets.binding import bind_secret, filter_with_bound_secret, lock_secret, save_binding
from catalog.secrets.models import SecretBinding
from catalog.secrets.names import reject_token
from catalog.secrets.reference import SecretRef, find_secret_owner
from deployments.executors.secrets import get_credentials_secret_ref
from deployments.models import Cluster, Target


def require_cluster_administrator(user: User, verb: str) -> None:
    if not is_administrator(user):
        raise NotPermitted(
            f"Only administrators can {verb} a cluster, because projects can share clusters."
        )


def check_server(server: str | None) -> None:
    """Reject a URL with a password, because all users can read it."""
    if server and "@" in server:
        raise InvalidInput.for_field("server", "Enter the URL without a username or password.")


def lock_cluster(cluster: Cluster) -> tuple[Cluster, list[Target]]:
    """Lock the cluster, so that no target can start using it, and the environments that use it."""
    locked = Cluster.objects.select_for_update().filter(pk=cluster.pk).first()
    if locked is None:
        raise NotFound(f"There is no cluster {cluster}.")
    environments = Environment.objects.filter(target__in=locked.get_targets()).order_by("pk")
    list(environments.select_for_update(of=("self",), no_key=True))
    targets = locked.get_targets().select_related("environment__project").order_by("environment")
    return locked, list(targets)


def carry_over_bindings(
    old: SecretRef, cluster: Cluster, targets: Sequence[Target], *, by: User
) -> None:
    """Let the projects that could use the old credentials use the new ones, and no others.

    Raises:
        InvalidInput: the new file is reserved for another project than one that uses the cluster.
    """
    new = get_credentials_secret_ref(cluster, None)
    if not new.name or (new.name, new.host) == (old.name, old.host):
        return
    reject_token(new.name, field="credentials")
    lock_secret(new.name)
    was_shared = not old.name or _is_bound_to_all(old)
    uses = [replace(old, project_id=target.environment.project_id) for target in targets]
    allowed = uses if was_shared else filter_with_bound_secret(uses)
    projects = sorted({use.project_id for use in allowed if use.project_id})
    owner = find_secret_owner(new.name)
    is_first_use = not SecretBinding.objects.filter(name=new.name).exists()
    binding = SecretBinding(name=new.name, source=new.source, host=new.host)
    if was_shared and (new.name == old.name or (is_first_use and not owner)):
        binding.all_projects = True
        if not _is_bound_to_all(new):
            save_binding(binding, first_use=is_first_use, by=by)
    elif is_first_use:
        # A cluster's file without any binding would be shared with all projects on its first use.
        binding.project_id = owner.pk if owner else next(iter(projects), None)
        save_binding(binding, first_use=True, by=by)
    for project in projects:
        bind_secret(replace(new, project_id=project), field="credentials", by=by)


def _is_bound_to_all(ref: SecretRef) -> bool:
    bindings = SecretBinding.objects.active().filter(all_projects=True)
    return bindings.filter(name=ref.name, source=ref.source, host=ref.host).exists()

"""The secrets that deployment targets use."""

from collections.abc import Iterable

from catalog.models import User
from catalog.secrets.binding import bind_secret, filter_with_bound_secret
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from deployments.checks.authentication import get_check_secret_ref
from deployments.executors.aws_account import get_aws_secret_ref
from deployments.executors.gitops.config import Config
from deployments.executors.pipeline.trigger import get_trigger
from deployments.models import Cluster, Target


def get_signing_secret_ref(target: Target) -> SecretRef:
    """Return the key that signs a webhook target's calls. The key itself is never sent."""
    return SecretRef(
        SecretSource.WEBHOOKS,
        target.webhook_secret,
        target.environment.project_id,
        signs_for=target.webhook_url,
    )


def get_credentials_secret_ref(cluster: Cluster, project_id: int | None) -> SecretRef:
    return SecretRef(SecretSource.KUBERNETES, cluster.credentials, project_id, cluster.server)


def bind_target_secrets(target: Target, *, by: User) -> None:
    """Check that the target's project may use the secrets of the target, its clusters and its checks.

    Raises:
        InvalidInput: it may not.
    """
    bind_secret(get_signing_secret_ref(target), field="webhook_secret", by=by)
    for ref in Config.of(target).get_secret_refs():
        bind_secret(ref, field="git_secret", by=by)
    bind_secret(get_aws_secret_ref(target), field="aws_secret", by=by)
    if trigger := get_trigger(target):
        bind_secret(trigger.secret, field="trigger", by=by)
    for field in ("cluster", "reconciler_cluster"):
        if cluster := getattr(target, field):
            ref = get_credentials_secret_ref(cluster, target.environment.project_id)
            bind_secret(ref, field=field, by=by)
    for check in target.options.get("checks", []):
        bind_secret(get_check_secret_ref(check, target.environment), field="checks", by=by)


def filter_by_credentials(targets: Iterable[Target]) -> list[Target]:
    """Return the targets whose project may use their cluster's credentials, in at most one query."""
    refs = {
        target: get_credentials_secret_ref(target.cluster, target.environment.project_id)
        for target in targets
        if target.cluster is not None
    }
    bound = filter_with_bound_secret([ref for ref in refs.values() if ref.name])
    return [target for target, ref in refs.items() if not ref.name or ref in bound]

"""A project's setup is finished when its first release is deployed."""

from django.db.models import Exists, OuterRef, QuerySet

from catalog.models import Environment, Tier, get_system_user
from catalog.protection.required_protection import apply_required_protection
from common.db.compiled_query import compiled_query
from releases.models import PolicyActivation


def protect_after_setup(project_id: int) -> None:
    """Protect the production environments that the setup wizard created, once they have a policy.

    The caller holds a change request's lock, which comes after the environment's in the lock order. A
    locked environment is therefore skipped until the next deployment.
    """
    if environments := _lock_pending(project_id):
        production = [env for env in environments if env.tier == Tier.PRODUCTION]
        apply_required_protection(production, by=get_system_user())
        Environment.objects.filter(pk__in=[env.pk for env in environments]).update(
            protect_after_setup=False
        )


@compiled_query()
def _lock_pending(project_id: int) -> QuerySet[Environment]:
    policy = PolicyActivation.objects.filter(environment=OuterRef("pk"), ended_at=None)
    pending = Environment.objects.filter(
        Exists(policy), project=project_id, protect_after_setup=True
    )
    return pending.select_for_update(no_key=True, skip_locked=True)

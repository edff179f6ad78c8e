"""Take fields back from kubectl after a manual fix.

Applying the value that another manager has set shares the field with it, even with ``force``. So kubectl
still owns an image after the same digest was released:
https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts
"""

import re
from collections.abc import Sequence

from catalog.models import Environment
from deployments.clients.cluster import FieldConflict
from deployments.executors.kubernetes.workload_deployer import PreviousState, WorkloadDeployer
from deployments.executors.later_deployments import find_replacement

_IMAGE_FIELD = re.compile(r'\[name="([^"]+)"\]\.image$')


def may_take_over(
    conflicts: Sequence[FieldConflict],
    placement: WorkloadDeployer,
    before: PreviousState,
    environment: Environment,
) -> bool:
    """Return whether only kubectl conflicts, with a change that was recorded or has been approved since."""
    if not conflicts or not all(conflict.is_with_kubectl for conflict in conflicts):
        return False
    if _has_recorded_fix(placement, environment):
        return True
    items = environment.state_items.deployed().filter(artifact__name__in=placement.artifacts)
    live = {_get_live_digest(conflict, before) for conflict in conflicts}
    return live <= set(items.values_list("version__digest", flat=True))


def _has_recorded_fix(placement: WorkloadDeployer, environment: Environment) -> bool:
    fixes = environment.manual_fixes.filter(artifact__name__in=placement.artifacts)
    latest = dict(fixes.order_by("fixed_at").values_list("artifact__name", "fixed_at"))
    return any(not find_replacement(environment.pk, name, at) for name, at in latest.items())


def _get_live_digest(conflict: FieldConflict, before: PreviousState) -> str:
    """Empty unless the field is an image with a digest."""
    match = _IMAGE_FIELD.search(conflict.field)
    image: str = before.get("images", {}).get(match[1], "") if match else ""
    return image.partition("@")[2]

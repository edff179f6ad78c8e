"""The tags that name the decision behind an alias deployment.

The deployment's last step writes them. If it fails, the sweep of the status tags writes them later.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from django.conf import settings

from catalog.models import Environment
from models_registry.models import AliasOrder, AliasOrderState, RegisteredModel
from models_registry.models.alias import ALIAS_EXECUTOR
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeKind, ChangeRequest

_TAGGING_STEP: Final = "promote"
"""``deployments.executors.alias.decisions.STEP``."""


def build_approved_tags(request: ChangeRequest) -> dict[str, str]:
    """Return the tags of the version that the request deployed."""
    prefix = _get_prefix(request.environment)
    url = f"{settings.PUBLIC_URL.rstrip('/')}{get_change_request_url(request.number)}"
    return {
        f"{prefix}.change_request": request.label,
        f"{prefix}.url": url,
        f"{prefix}.decision": "approved",
    }


def build_replaced_tags(request: ChangeRequest) -> dict[str, str]:
    """Return the tags of the version that had the alias before the request."""
    verb = "rolled back" if request.kind == ChangeKind.ROLLBACK else "replaced"
    return {f"{_get_prefix(request.environment)}.decision": f"{verb} by {request.label}"}


def _get_prefix(environment: Environment) -> str:
    """Use the environment's original name, so that a rename leaves no outdated tags."""
    return f"gatehouse.{environment.names[0]}"


def load_missed_decision_tags(model: RegisteredModel) -> dict[int, dict[str, str]]:
    """Return the tags whose latest write failed during a deployment, by model version ID."""
    failed = _find_requests_with_failed_step(model)
    if not failed:
        return {}
    missed: dict[int, dict[str, str]] = defaultdict(dict)
    for request, version_id, tags in _replay_writes(model):
        if request.number in failed:
            missed[version_id].update(tags)
            continue
        for key in tags:
            missed[version_id].pop(key, None)
    return {version_id: tags for version_id, tags in missed.items() if tags}


def _find_requests_with_failed_step(model: RegisteredModel) -> set[int]:
    requests = ChangeRequest.objects.filter(
        pk__in=model.alias_orders.values("change_request"),
        statement__document__target__executor=ALIAS_EXECUTOR,
        deployments__steps__verb=_TAGGING_STEP,
        deployments__steps__state="failed",
    )
    return set(requests.values_list("number", flat=True))


def _replay_writes(model: RegisteredModel) -> Iterator[tuple[ChangeRequest, int, dict[str, str]]]:
    """Yield each request with a version's ID and the tags that it had to write there, oldest first."""
    orders = list(AliasOrder.objects.filter(model=model, state=AliasOrderState.SET).order_by("pk"))
    requests = ChangeRequest.objects.filter(statement__document__target__executor=ALIAS_EXECUTOR)
    by_number = requests.select_related("environment").in_bulk(row.change_request for row in orders)
    version_by_alias: dict[str, int] = {}
    for order in orders:
        previous = version_by_alias.get(order.alias)
        version_by_alias[order.alias] = order.version_id
        request = by_number.get(order.change_request)
        if request is None:
            continue  # another kind of target, which writes no decisions
        yield request, order.version_id, build_approved_tags(request)
        if previous is not None and previous != order.version_id:
            yield request, previous, build_replaced_tags(request)

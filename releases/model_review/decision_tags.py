"""The tags that name the decision behind an alias deployment.

The deployment's last step writes them. If it fails, the sweep of the status tags writes them later.
Both derive them from the deployments of every project that imports the model, because environments
with the same name share their tags.
"""

from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple

from django.conf import settings

from models_registry.models import AliasOrder, ModelVersion, RegisteredModel
from models_registry.models.alias import ALIAS_EXECUTOR
from models_registry.sync.shared_aliases import find_copies
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeKind, ChangeRequest

_TAGGING_STEP: Final = "promote"
"""``deployments.executors.alias.decisions.STEP``."""

type TagsByVersion = dict[int, dict[str, str]]
"""The tags to set, by version number."""


class _TagGroup(NamedTuple):
    """A version's tags for one environment name."""

    version: int
    prefix: str


class _Decision(NamedTuple):
    deployed_by: ChangeRequest | None
    """None if another kind of target deployed the version."""
    replaced_by: ChangeRequest | None = None


class _DecisionHistory:
    """Replays the moves of a model's aliases."""

    def __init__(self) -> None:
        self._versions: dict[tuple[int, str], int] = {}
        """Where each project last moved each alias."""
        self._decisions: dict[_TagGroup, dict[int, _Decision]] = defaultdict(dict)
        """The decisions by environment ID, with the latest one last."""
        self._changed: dict[int, list[_TagGroup]] = defaultdict(list)
        """The tags that each change request affected."""

    def move(self, version: ModelVersion, alias: str, request: ChangeRequest | None) -> None:
        """``request`` is None for the other kinds of targets, which write no decisions."""
        previous = self._versions.get((version.model_id, alias), version.number)
        self._versions[version.model_id, alias] = version.number
        if request is None:
            return
        self._store(version.number, request, _Decision(request))
        if previous != version.number:
            decisions = self._decisions[_get_group(previous, request)]
            earlier = decisions.get(request.environment_id, _Decision(None))
            self._store(previous, request, _Decision(earlier.deployed_by, replaced_by=request))

    def _store(self, version: int, request: ChangeRequest, decision: _Decision) -> None:
        group = _get_group(version, request)
        self._decisions[group].pop(request.environment_id, None)
        self._decisions[group][request.environment_id] = decision
        self._changed[request.number].append(group)

    def build_tags(self, requests: Iterable[int]) -> TagsByVersion:
        """Return the current values of the tags that these change requests affected."""
        tags: TagsByVersion = defaultdict(dict)
        for number in requests:
            for group in self._changed[number]:
                tags[group.version] |= _format_tags(group.prefix, self._select_decision(group))
        return tags

    def _select_decision(self, group: _TagGroup) -> _Decision:
        """Prefer an environment in which the version is still deployed."""
        decisions = list(self._decisions[group].values())
        live = [decision for decision in decisions if decision.replaced_by is None]
        return (live or decisions)[-1]


def build_decision_tags(request: ChangeRequest, version: ModelVersion, alias: str) -> TagsByVersion:
    """Return the tags to write for a deployment in progress that has moved the alias to the version."""
    history = _load_history(version.model)
    history.move(version, alias, request)
    return history.build_tags([request.number])


def load_missed_decision_tags(model: RegisteredModel) -> TagsByVersion:
    """Return the current values of the tags that a deployment could not write."""
    failed = ChangeRequest.objects.filter(
        pk__in=model.alias_orders.values("change_request"),
        deployments__steps__verb=_TAGGING_STEP,
        deployments__steps__state="failed",
    )
    numbers = list(failed.values_list("number", flat=True))
    if not numbers:
        return {}
    return _load_history(model).build_tags(numbers)


def _load_history(model: RegisteredModel) -> _DecisionHistory:
    orders = AliasOrder.objects.possibly_applied().filter(model__in=[model, *find_copies(model)])
    requests = ChangeRequest.objects.filter(
        pk__in=orders.values("change_request"),
        statement__document__target__executor=ALIAS_EXECUTOR,
    )
    by_number = requests.select_related("environment").only("kind", "environment").in_bulk()
    fields = ("alias", "change_request", "version__model", "version__number")
    history = _DecisionHistory()
    for order in orders.select_related("version").only(*fields).order_by("pk"):
        history.move(order.version, order.alias, by_number.get(order.change_request))
    return history


def _get_group(version: int, request: ChangeRequest) -> _TagGroup:
    """Use the environment's original name, so that a rename leaves no outdated tags."""
    return _TagGroup(version, f"gatehouse.{request.environment.names[0]}")


def _format_tags(prefix: str, decision: _Decision) -> dict[str, str]:
    tags = {}
    if request := decision.deployed_by:
        path = get_change_request_url(request.number)
        tags[f"{prefix}.change_request"] = request.label
        tags[f"{prefix}.url"] = f"{settings.PUBLIC_URL.rstrip('/')}{path}"
    tags[f"{prefix}.decision"] = _describe_outcome(decision.replaced_by)
    return tags


def _describe_outcome(replaced_by: ChangeRequest | None) -> str:
    if replaced_by is None:
        return "approved"
    if replaced_by.kind == ChangeKind.ROLLBACK:
        return f"rolled back by {replaced_by.label}"
    return f"replaced by {replaced_by.label}"

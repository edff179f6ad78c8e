"""Request the import of what already runs in a project's environments."""

from collections.abc import Iterable
from typing import Final

from catalog.errors import DomainError
from catalog.permissions import Permission
from deployments.actions.import_live_state import import_live_state, request_inventory
from deployments.errors import ImportRefused, LiveStateNotRead
from deployments.models import Target
from deployments.targets.helm_releases import get_helm_releases
from deployments.targets.importing.permissions import IMPORT_PERMISSIONS
from deployments.targets.importing.plan import plan_import
from deployments.targets.importing.readings import get_inventory, wait_for_inventory
from portal.setup.state import SetupState

_REASON: Final = "Import the running service during setup."


def list_importable_targets(state: SetupState) -> list[Target]:
    """Return the targets whose import the user can request. A Helm release needs its target first."""
    if not all(map(state.permissions.has, IMPORT_PERMISSIONS)):
        return []
    return [
        target
        for target in state.unimported_targets
        if target.environment_id in state.policies
        and state.permissions.has(Permission.SUBMIT_CHANGE, target.environment_id)
        and not get_helm_releases(target)
    ]


def describe_import(target: Target) -> str:
    """Return what an import would contain, or why there can be none."""
    try:
        plan = plan_import(target, get_inventory(target))
    except (ImportRefused, LiveStateNotRead) as error:
        return error.message
    images = {row["image"].partition("@")[0].rpartition("/")[2] for row in plan["containers"]}
    contents = [*sorted(images), *(row["label"] for row in plan.get("models", ()))]
    source = plan["source"]["summary"] if plan["source"] else ""
    return f"runs {', '.join(contents)}. {source}".strip()


def request_imports(state: SetupState, targets: Iterable[Target]) -> list[str]:
    """Read the live state again, and submit an import for each target. Return the outcomes."""
    targets = [request_inventory(target.environment, by=state.caller) for target in targets]
    for target in targets:
        wait_for_inventory(target)
    return [_request_import(state, target) for target in targets]


def _request_import(state: SetupState, target: Target) -> str:
    name = target.environment.name
    try:
        request = import_live_state(target.environment, reason=_REASON, by=state.caller)
    except DomainError as error:
        return f"{name} was not imported. {error.message}"
    return f"{request.label} imports {name}."

"""A move for each declared action that a user can call, with arguments derived from its signature.

A new action is thus tried without a change here. Write a move in ``moves.py`` if particular arguments matter.
"""

import inspect
import io
from collections.abc import Callable
from functools import partial

from django.db.models import Model
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment, Project, Role, User
from common.governance import Exemption, Safeguard
from deployments.actions.add_binding import BindingSpec
from deployments.actions.set_target import TargetSpec
from deployments.models import Target
from integrations.monitoring.spec import RuleSpec
from models_registry.actions.create_registry import RegistrySpec
from models_registry.inventory.models import InventoryModel
from releases.models import ChangeRequest, Release
from tests.guarantees.inputs.actions import get_actions
from tests.guarantees.inputs.recorder import get_declaration
from tests.guarantees.one_person.case import Case, tomorrow
from tests.guarantees.one_person.moves import CI_SCOPES, MOVES, Move


class _NotAvailable(Exception):
    """The world has no value for an argument."""


def get_all_moves() -> list[Move]:
    derived = [
        Move(action.__name__, partial(_call, action), _get_exception(action))
        for action in get_actions().values()
        if get_declaration(action) not in {None, Safeguard.SYSTEM_ONLY}
        and "by" in inspect.signature(action).parameters
        and hasattr(
            action, "__wrapped__"
        )  # it opens a transaction, so it is not a step of another action
    ]
    return [*MOVES, *derived]


def _get_exception(action: Callable) -> str:
    declaration = get_declaration(action)
    return declaration if isinstance(declaration, Exemption) else ""


def _call(action: Callable, case: Case) -> None:
    required = [
        parameter
        for parameter in inspect.signature(action).parameters.values()
        if parameter.default is parameter.empty
        and parameter.kind != parameter.VAR_KEYWORD
        and parameter.name != "by"
    ]
    known = _get_known_values(case)
    try:
        arguments = {parameter.name: _get_value(parameter, known) for parameter in required}
    except _NotAvailable:
        return
    case.act(action, **arguments)


def _get_value(parameter: inspect.Parameter, known: dict):
    """Prefer what belongs to the stuck change, then the newest row."""
    annotation = parameter.annotation
    is_model = isinstance(annotation, type) and issubclass(annotation, Model)
    for key in [annotation] if is_model else [annotation, parameter.name]:
        if known.get(key) is not None:
            return known[key]
    if is_model and (row := annotation._default_manager.order_by("pk").last()):
        return row
    if annotation is str:
        return "mine"
    raise _NotAvailable


def _get_known_values(case: Case) -> dict:
    """Return values by type and by parameter name. Every address is one of the world's own servers."""
    world, environment, name = case.world, case.environment, case.site.destination.name
    request = ChangeRequest.objects.get(pk=case.request.pk)
    binding = next(iter(Target.objects.get(environment=environment).get_all_bindings()), None)
    return {
        Project: environment.project,
        Environment: environment,
        ArtifactVersion: case.version,
        ArtifactVersion | Release: case.version,
        Release: case.release,
        ChangeRequest: request,
        InventoryModel: world.project.inventory_models.filter(name=name).first(),
        User: case.person,
        Role: Role.objects.get(slug="security"),
        TargetSpec: TargetSpec(executor="manual"),
        BindingSpec: BindingSpec(workload="other", container="app"),
        RegistrySpec: RegistrySpec(tracking_url=world.issuer.url, is_active=False),
        RuleSpec: RuleSpec(name="mine", artifact=name, max_silence_hours=1),
        "number": request.number,
        "change_request": request.number,
        "statement_digest": request.statement.digest if request.statement else "",
        "binding_id": binding and binding.pk,
        "artifact_versions": [case.version.pk],
        "authors": [{"name": "Sofia Marino", "email": "sofia@example.com"}],
        "stream": io.BytesIO(world.write_report()),
        "gate": "tests",
        "kind": case.site.destination.kind,
        "tier": "development",
        "risk_tier": "low",
        "severity": "low",
        "outcome": "approved",
        "result": "succeeded",
        "mode": "off",
        "scopes": CI_SCOPES,
        "permissions": ["view_project", "approve_change"],
        "starts_at": timezone.now(),
        "ends_at": tomorrow(),
        "expires_at": tomorrow(),
        **dict.fromkeys(["url", "address", "issuer", "server"], world.issuer.url),
    }

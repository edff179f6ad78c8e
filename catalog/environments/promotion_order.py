"""The promotion order of a project's environments."""

from django.db.models import Case, F, Value, When

from catalog.errors import InvalidInput
from catalog.models import Environment, Tier

MAX_POSITION = 999
_TEMPORARY_OFFSET = 10_000


def check_position(position: int) -> None:
    """Raise ``InvalidInput`` unless the position is between 0 and 999."""
    if not 0 <= position <= MAX_POSITION:
        raise InvalidInput.for_field(
            "position", f"The position must be between 0 and {MAX_POSITION}."
        )


def move_environment(environment: Environment, position: int) -> None:
    """Move the environment to a position in the promotion order.

    If the position is taken, the environments between the old and the new position shift by one.
    The project must be locked.
    """
    ordered = list(environment.project.environments.order_by("position"))
    positions = [other.position for other in ordered]
    if position in positions:
        ordered.remove(environment)
        ordered.insert(positions.index(position), environment)
        _set_positions(
            environment, dict(zip((other.pk for other in ordered), positions, strict=True))
        )
    else:
        _set_positions(environment, {environment.pk: position})
    environment.position = position


def _set_positions(environment: Environment, positions: dict[int, int]) -> None:
    # Positions must be unique even in the middle of an UPDATE, so move the rows out of range first.
    rows = environment.project.environments.filter(pk__in=positions)
    rows.update(position=F("position") + _TEMPORARY_OFFSET)
    rows.update(
        position=Case(*(When(pk=pk, then=Value(position)) for pk, position in positions.items()))
    )


def list_production_environments(project_id: int) -> list[Environment]:
    """Return the environments with the production tier or, if there are none, the last one."""
    environments = list(
        Environment.objects.in_use().filter(project=project_id).order_by("position")
    )
    return [row for row in environments if row.tier == Tier.PRODUCTION] or environments[-1:]

"""The condition by which lists and checks keep to one environment."""

from typing import Final

from catalog.models.project import is_called

IN_ENVIRONMENT: Final = f"(%(environment)s::text IS NULL OR {is_called('en', '%(environment)s')})"
"""Of ``catalog_environment en``, under whichever of its names it is asked for."""

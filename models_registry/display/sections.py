"""Extra sections for the model version page, listed in settings.MODEL_VERSION_SECTIONS.

Each entry is a function ``(version, caller) -> Section | None`` that runs a constant number of
queries. None omits the section.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, cast

from django.conf import settings
from django.utils.module_loading import import_string

from catalog.models import User
from models_registry.models import ModelVersion


@dataclass(frozen=True)
class ModelVersionSection:
    """A section of the model version page.

    Attributes:
        template: Renders one ``<section>``. Receives ``section`` and ``csrf_token``.
        context: The value of ``section`` in the template.
    """

    template: str
    context: Mapping[str, Any]


SectionProvider = Callable[[ModelVersion, User], ModelVersionSection | None]


def get_version_sections(version: ModelVersion, caller: User) -> list[ModelVersionSection]:
    """Return the version's sections in the configured order."""
    sources = [
        cast("SectionProvider", import_string(path)) for path in settings.MODEL_VERSION_SECTIONS
    ]
    sections = [source(version, caller) for source in sources]
    return [section for section in sections if section is not None]

"""Extra sections for the model version page, which other apps register.

Each provider is a function ``(version, caller) -> Section | None`` that runs a constant number of
queries. None omits the section.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from catalog.models import User
from common.hooks import HookList
from models_registry.models import ModelVersion


@dataclass(frozen=True)
class ModelVersionSection:
    """A section of the model version page.

    Attributes:
        template: Renders one ``<section>``. Receives ``section`` and ``csrf_token``.
        context: The value of ``section`` in the template.
        is_leading: Whether it goes above the metrics.
        first_metrics: The names that the metrics table starts with.
    """

    template: str
    context: Mapping[str, Any]
    is_leading: bool = False
    first_metrics: Sequence[str] = ()


SectionProvider = Callable[[ModelVersion, User], ModelVersionSection | None]

VERSION_SECTIONS: Final = HookList[SectionProvider](
    ["quarantine", "status", "prompt", "retraining", "model card", "comparison", "lineage"],
    setting="MODEL_VERSION_SECTIONS",
)


def get_version_sections(version: ModelVersion, caller: User) -> list[ModelVersionSection]:
    """Return the version's sections in the configured order."""
    sections = [source(version, caller) for source in VERSION_SECTIONS.load()]
    return [section for section in sections if section is not None]

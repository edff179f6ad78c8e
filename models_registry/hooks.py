"""What the model registry needs from higher layers. See ``common.hooks``."""

from collections.abc import Callable
from typing import Final

from catalog.models import Environment
from common.hooks import Hook

EnvironmentFinder = Callable[[list[Environment]], dict[int, list[Environment]]]
"""Returns those of the environments that run each artifact version, by its ID."""

VERSION_ENVIRONMENTS: Final = Hook[EnvironmentFinder]("version environments")

VersionFinder = Callable[[int], set[int]]
VERSIONS_IN_USE: Final = Hook[VersionFinder]("versions in use")
"""Returns the IDs of the artifact versions that are requested or deployed, given a project's ID."""

CardPreparer = Callable[[list[int]], None]
MODEL_CARDS: Final = Hook[CardPreparer]("model cards")
"""Creates the cards of newly imported artifact versions, given their IDs."""

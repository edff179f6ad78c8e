"""What a sync needs from higher layers. See ``common.hooks``."""

from collections.abc import Callable
from typing import Final

from catalog.models import Environment
from common.hooks import Hook

EnvironmentFinder = Callable[[list[Environment]], dict[int, list[Environment]]]
"""Returns those of the environments that run each artifact version, by its ID."""

VERSION_ENVIRONMENTS: Final = Hook[EnvironmentFinder]("version environments")

CardPreparer = Callable[[list[int]], None]
MODEL_CARDS: Final = Hook[CardPreparer]("model cards")
"""Creates the cards of newly imported artifact versions, given their IDs."""

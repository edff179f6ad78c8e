"""The target fields for artifacts that reach a workload without being written to it."""

from typing import Final

from deployments.delivery.plan import BUILT_IN_OPTION, BY_ALIAS_OPTION
from deployments.executors.fields import NamesField

BUILT_IN_FIELD: Final = NamesField(
    name=BUILT_IN_OPTION,
    label="Built into the image",
    help="the models, files and other artifacts that an image contains, separated by commas.",
    longest=20_000,
    allows_spaces=True,
)
BY_ALIAS_FIELD: Final = NamesField(
    name=BY_ALIAS_OPTION,
    label="Loaded by alias",
    help="the models and prompts that the service loads by this environment's alias, separated by commas.",
    longest=20_000,
    allows_spaces=True,
)
INDIRECT_FIELDS: Final = (BUILT_IN_FIELD, BY_ALIAS_FIELD)
"""Approval statements cover them through the target's revision."""

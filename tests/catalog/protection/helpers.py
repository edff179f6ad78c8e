"""Helpers for actions that need a second person."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.protection.errors import ApprovalRequired


def proposed(action):
    """Call the action, which must need a second person, and return its proposal."""
    with pytest.raises(ApprovalRequired) as caught:
        action()
    return caught.value.config_change


def approved(action, *, by):
    """Propose the action and approve it as the given user."""
    return approve_config_change(proposed(action), by=by)

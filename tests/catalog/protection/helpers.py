"""Helpers for actions that require a second user's approval."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.protection.errors import ApprovalRequired


def proposed(action):
    """Call an action that must require approval, and return the proposed configuration change."""
    with pytest.raises(ApprovalRequired) as caught:
        action()
    return caught.value.config_change


def approved(action, *, by):
    """Propose the action and approve it as the given user."""
    return approve_config_change(proposed(action), by=by)

"""The diff of a policy change shows what it does to the required approvals."""

import pytest

from catalog.protection.errors import ApprovalRequired
from releases.actions.activate_policy import activate_policy


def test_diff_shows_that_rollbacks_lose_their_approvers(site):
    site.protect()
    with pytest.raises(ApprovalRequired) as raised:
        activate_policy(site.production, site.policy(rollback={"approvals": []}), by=site.oskar)
    rows = {row["field"]: row for row in raised.value.config_change.diff}
    rollback = rows["required approvals / rollback"]
    assert "1 of security" in rollback["before"]
    assert rollback["after"] == "no approval required"

"""Describe memberships in audit events."""

from typing import Any

from audit.entries.timestamps import format_utc
from audit.recording.data_subjects import personal_name
from catalog.models import Membership


def build_membership_facts(membership: Membership) -> dict[str, Any]:
    """Return a membership's audit facts. Users appear by pseudonym and teams by slug."""
    facts: dict[str, Any] = {
        "membership": membership.pk,
        "role": membership.role.slug,
        "environments": sorted(membership.environments.values_list("name", flat=True)),
        "expires_at": format_utc(membership.expires_at),
    }
    if membership.user:
        return {**facts, "account": membership.user.pseudonym}
    team = membership.team
    return {**facts, "team": team and team.slug, "member": f"the team {team}"}


def build_private_member_fields(membership: Membership) -> dict[str, str]:
    """Return the member's name as a private field. Team names are not personal data, so teams have none."""
    return {"member": personal_name(membership.user)} if membership.user else {}

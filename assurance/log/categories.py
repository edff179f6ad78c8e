"""Groups of event types, for the presets and the event type filter."""

from collections.abc import Mapping
from fnmatch import fnmatchcase
from functools import cache
from typing import Final, NamedTuple

from audit.reading.descriptions import get_description_templates


class EventCategory(NamedTuple):
    """A group of event types. ``patterns`` are shell-style and separated by spaces."""

    label: str
    patterns: str
    is_preset: bool = False


# An event type belongs to the first category that matches. Saved views store the keys.
CATEGORIES: Final = {
    "approvals": EventCategory(
        "Approvals",
        "releases.approv* releases.rejected releases.changes_asked releases.reviewed "
        "catalog.config_change_approved catalog.config_change_partly_approved "
        "catalog.config_change_rejected",
        is_preset=True,
    ),
    "exceptions": EventCategory(
        "Waivers and overrides",
        "releases.*waive* releases.overridden admission.break_glass_* deployments.finding_accepted "
        "manual_fixes.*",
        is_preset=True,
    ),
    "findings": EventCategory(
        "Findings",
        "*.found *.finding_* deployments.no_longer_accepted releases.bar_lifted releases.barred "
        "signals.opened signals.escalated signals.closed admission.allowlist_tampered",
        is_preset=True,
    ),
    "policies": EventCategory(
        "Policies and freezes",
        "releases.policy_* releases.baseline_* releases.kind_saved releases.signer_* "
        "releases.period_* releases.*locked",
        is_preset=True,
    ),
    "sign-ins": EventCategory(
        "Sign-ins",
        "*.sign_in_failed *.signed_in *.signed_out catalog.sessions_* catalog.password_* "
        "catalog.factor* catalog.recovery_* sso.authenticated sso.email_rejected",
    ),
    "access": EventCategory(
        "Access",
        "catalog.membership_* catalog.role_* catalog.team_* catalog.person_* catalog.token_* "
        "catalog.portal_permissions_* catalog.service_account_* catalog.absence_* catalog.deputy_* "
        "catalog.superuser_* catalog.invitation_* "
        "catalog.identity_* releases.access_* directory.* sso.* ci_identity.*",
        is_preset=True,
    ),
    "artifacts": EventCategory(
        "Artifacts and reports",
        "catalog.artifact_* catalog.authors_* catalog.image_* releases.sealed releases.evidence_* "
        "releases.reports_*",
    ),
    "models": EventCategory(
        "Models",
        "models_registry.* model_inventory.* releases.card_* releases.validated releases.condition_*",
    ),
    "configuration": EventCategory(
        "Configuration",
        "catalog.* deployments.cluster_* deployments.binding_* deployments.target_set secrets.* "
        "advisories.* "
        "forges.* github_app.* notifications.* signals.* monitoring.rule_* admission.mode_set "
        "deployment_gates.*connected releases.calendar_*",
    ),
    "deployments": EventCategory(
        "Deployments",
        "deployments.* releases.deploy* releases.verifying releases.failed releases.errored "
        "releases.rolled_back releases.*pinned admission.* deployment_gates.* tickets.*",
        is_preset=True,
    ),
    "trains": EventCategory("Release trains", "trains.*"),
    "requests": EventCategory("Change requests", "releases.* monitoring.*"),
    "system": EventCategory("Audit log and system", "*"),
}


@cache
def get_category_by_type() -> Mapping[str, str]:
    """Return the category key of every event type, sorted by type."""
    return {name: _find_category(name) for name in sorted(get_description_templates())}


def _find_category(event_type: str) -> str:
    return next(
        key
        for key, category in CATEGORIES.items()
        if any(fnmatchcase(event_type, pattern) for pattern in category.patterns.split())
    )


def expand_event_type(value: str) -> list[str]:
    """Return the event types of a category. Any other value stands for itself."""
    if value not in CATEGORIES:
        return [value]
    return [name for name, key in get_category_by_type().items() if key == value]

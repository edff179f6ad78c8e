"""The built-in roles of every installation, and the permissions that imply others."""

from dataclasses import dataclass
from typing import Final

ON_CALL_ROLE: Final = "on-call"
"""A custom role can have this slug instead, because it was free until 0.7.0."""

_IMPLIED_BY: Final = {"handle_incidents": "deploy_to_environment", "add_quarantine": "bar_content"}
NARROW_PERMISSIONS: Final = list(_IMPLIED_BY)


def get_granting_codenames(codename: str) -> list[str]:
    """Return the permission, and then the wider one that implies it."""
    return [codename, _IMPLIED_BY[codename]] if codename in _IMPLIED_BY else [codename]


@dataclass(frozen=True)
class BuiltInRole:
    """The definition of a built-in role, as migrations create it."""

    slug: str
    title: str
    description: str
    permissions: tuple[str, ...]


_VIEW = ("view_project",)
_BUILD = ("register_artifact", "add_evidence", "seal_release", "submit_change")

BUILT_IN_ROLES = (
    BuiltInRole("viewer", "Viewer", "Views everything in the project.", _VIEW),
    BuiltInRole(
        "developer",
        "Developer",
        "Registers artifacts, creates releases, requests changes and approves for engineering.",
        (*_VIEW, *_BUILD, "approve_change"),
    ),
    BuiltInRole(
        "data-scientist",
        "Data scientist",
        "Trains and registers models, edits model cards and approves for data science.",
        (*_VIEW, *_BUILD, "edit_model_card", "approve_change"),
    ),
    BuiltInRole(
        "validator",
        "Validator",
        "Validates and approves models independently of their authors.",
        (
            *_VIEW,
            "add_evidence",
            "bar_content",
            "edit_model_card",
            "approve_change",
            "waive_gate",
        ),
    ),
    BuiltInRole(
        "release-manager",
        "Release manager",
        "Manages releases from creation to production.",
        (
            *_VIEW,
            *_BUILD,
            "bar_content",
            "approve_change",
            "deploy_to_environment",
            "activate_policy",
            "manage_calendar",
            "view_audit",
        ),
    ),
    BuiltInRole(
        "operator",
        "Operator",
        "Maintains environments and deployment targets.",
        (
            *_VIEW,
            "manage_project",
            "bar_content",
            "submit_change",
            "approve_change",
            "deploy_to_environment",
        ),
    ),
    BuiltInRole(
        "security",
        "Security",
        "Approves changes for security.",
        (
            *_VIEW,
            "add_evidence",
            "excuse_findings",
            "bar_content",
            "approve_change",
            "waive_gate",
            "view_audit",
        ),
    ),
    BuiltInRole(
        "risk",
        "Risk and compliance",
        "Approves changes for risk and activates policies.",
        (
            *_VIEW,
            "bar_content",
            "edit_model_card",
            "approve_change",
            "waive_gate",
            "activate_policy",
            "view_audit",
        ),
    ),
    BuiltInRole(
        "product-owner",
        "Product owner",
        "Approves changes for the product.",
        (*_VIEW, "edit_model_card", "submit_change", "approve_change"),
    ),
    BuiltInRole(
        "auditor",
        "Auditor",
        "Has read-only access, including the audit log.",
        (*_VIEW, "view_audit"),
    ),
    BuiltInRole(
        "project-admin",
        "Project administrator",
        "Manages the project. Cannot approve changes.",
        (
            *_VIEW,
            "manage_project",
            "manage_members",
            "manage_service_accounts",
            "bar_content",
            "activate_policy",
            "manage_calendar",
            "view_audit",
        ),
    ),
    BuiltInRole(
        "ci",
        "Continuous integration",
        "Lets pipelines register artifacts, add evidence, create releases and request changes.",
        (*_VIEW, *_BUILD, "edit_model_card"),
    ),
    BuiltInRole(
        ON_CALL_ROLE,
        "On call",
        "Ends incidents: rolls back, stops deployments, quarantines, locks and unpins.",
        (*_VIEW, "add_quarantine", "submit_change", "approve_change", "handle_incidents"),
    ),
)

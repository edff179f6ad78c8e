"""Demo policies for services and models, in staging and in production."""

from typing import Any

from catalog.models import User
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.models import PolicyVersion

_TESTS = {
    "name": "tests",
    "title": "All tests passed",
    "applies_to": {"kinds": ["image", "package", "file"]},
    "evidence": "junit",
    "expression": "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0",
}
_COVERAGE = {
    "name": "coverage",
    "title": "Line coverage is at least 80%",
    "applies_to": {"kinds": ["image", "package", "file"]},
    "evidence": "coverage",
    "expression": "evidence.line_percent >= 80",
}
_SCAN = {
    "name": "scan",
    "title": "No critical findings",
    "applies_to": {"kinds": ["image", "package", "file"]},
    "evidence": "sarif",
    "expression": "evidence.critical == 0 && evidence.ungraded == 0",
    "satisfied_by": "Rebuild on a patched base image and scan again.",
}
_AUC = {
    "name": "champion",
    "title": "No regression against the champion, overall or by age group",
    "applies_to": {"kinds": ["model"]},
    "compare": {
        "metrics": [
            {
                "metric": "auc",
                "greater_is_better": True,
                "threshold": "0.75",
                "min_absolute_change": "-0.002",
            },
            {"metric": "brier", "greater_is_better": False, "min_relative_change": "-0.01"},
            {
                "metric": "auc",
                "slice": "age=*",
                "greater_is_better": True,
                "min_absolute_change": "-0.01",
            },
        ],
        "no_champion": "pass",
    },
}
_FAIRNESS = {
    "name": "fairness",
    "title": "Approval rates meet the four-fifths rule",
    "applies_to": {"kinds": ["model"]},
    "fairness": {"preset": "four-fifths", "attributes": ["sex", "age"], "min_n": 500},
}
_REPRODUCIBLE = {
    "name": "reproducible",
    "title": "Training is reproducible",
    "applies_to": {"kinds": ["model"]},
    "reproducibility": {},
}

_CARD = {
    "name": "card",
    "title": "Model card is complete and reviewed",
    "applies_to": {"kinds": ["model"]},
    "expression": "card.complete && card.reviewed && !card.overdue",
    "on_fail": "warn",
}


def _approval_rule(name: str, title: str, *roles: str) -> dict[str, Any]:
    return {"name": name, "title": title, "roles": list(roles), "required": 1}


_ENGINEERING = _approval_rule("engineering", "Engineering", "developer", "release-manager")
_SECURITY = _approval_rule("security", "Security", "security")
_RISK = _approval_rule("risk", "Risk and compliance", "risk")
_PRODUCT = _approval_rule("product", "Product owner", "product-owner")
_ON_CALL = _approval_rule("on-call", "On-call", "operator", "release-manager")
_ROLLBACK = {"approvals": [_ON_CALL], "after_failed_verification": True}
_EMERGENCY = {"approvals": [_ON_CALL], "review_within_hours": 48}
_RELEASE_MANAGER = _approval_rule("release", "Release manager", "release-manager")
_SCIENCE = _approval_rule("data-science", "Data science", "data-scientist")
_VALIDATION = _approval_rule("validation", "Independent validation", "validator")

POLICY_DOCUMENTS: dict[str, tuple[str, dict[str, Any]]] = {
    "staging": (
        "Services in staging",
        {
            "schema": "gatehouse.policy/v1",
            "description": "Requirements for deploying a service to staging.",
            "gates": [_TESTS, _COVERAGE, _SCAN],
            "approvals": [_ENGINEERING, _SECURITY],
            "emergency": _EMERGENCY,
            "rollback": _ROLLBACK,
            "separation_of_duties": {"unknown_authors": "allow"},
            "request_ttl_hours": 336,
        },
    ),
    "production": (
        "Services in production",
        {
            "schema": "gatehouse.policy/v1",
            "description": (
                "Requires verification in staging and approvals from engineering, security and "
                "risk."
            ),
            "gates": [_TESTS, _COVERAGE, _SCAN],
            "requires": {"verified_in": ["staging"]},
            "approvals": [_ENGINEERING, _SECURITY, _RISK],
            "emergency": _EMERGENCY,
            "rollback": _ROLLBACK,
            "separation_of_duties": {"unknown_authors": "block"},
            "request_ttl_hours": 336,
        },
    ),
    "continuous-staging": (
        "Continuous delivery to staging",
        {
            "schema": "gatehouse.policy/v1",
            "description": "Deploys to staging as soon as the tests pass.",
            "gates": [_TESTS],
            "approvals": [],
            "separation_of_duties": {"unknown_authors": "allow"},
            "request_ttl_hours": 336,
        },
    ),
    "continuous-production": (
        "Continuous delivery to production",
        {
            "schema": "gatehouse.policy/v1",
            "description": "Requires passing tests and the approval of a release manager.",
            "gates": [_TESTS],
            "approvals": [_RELEASE_MANAGER],
            "emergency": _EMERGENCY,
            "rollback": _ROLLBACK,
            "separation_of_duties": {"unknown_authors": "block"},
            "request_ttl_hours": 336,
        },
    ),
    "high-risk": (
        "High risk tier in production",
        {
            "schema": "gatehouse.policy/v1",
            "description": "The company's baseline: a risk officer approves changes in the high risk tier.",
            "gates": [],
            "approvals": [_RISK],
            "emergency": _EMERGENCY,
            "rollback": {"approvals": [_ON_CALL]},
            "request_ttl_hours": 336,
        },
    ),
    "models-staging": (
        "Models in staging",
        {
            "schema": "gatehouse.policy/v1",
            "description": "Requirements for testing a model and its API together in staging.",
            "gates": [_TESTS, _AUC, _FAIRNESS],
            "approvals": [_SCIENCE, _VALIDATION],
            "separation_of_duties": {"unknown_authors": "allow"},
            "request_ttl_hours": 336,
        },
    ),
    "models-production": (
        "Models in production",
        {
            "schema": "gatehouse.policy/v1",
            "description": (
                "Models that make decisions about people require independent validation and "
                "approvals from risk and product."
            ),
            "gates": [_TESTS, _SCAN, _AUC, _FAIRNESS, _REPRODUCIBLE, _CARD],
            "requires": {"verified_in": ["staging"]},
            "approvals": [_VALIDATION, _RISK, _PRODUCT],
            "separation_of_duties": {"unknown_authors": "block"},
            "request_ttl_hours": 336,
        },
    ),
}


def publish_policies(*, by: User) -> dict[str, PolicyVersion]:
    published = {}
    for name, (title, document) in POLICY_DOCUMENTS.items():
        policy = create_policy(name=name, title=title, by=by)
        draft = save_policy_version(policy, document=document, by=by)
        published[name] = publish_policy(draft, by=by)
    return published

"""Which part of the manual belongs to which page of the portal.

The longest beginning of the page's route that stands here decides; everything else leads to the first page.
"""

from typing import Final

from portal.help.manual import FIRST, address_of

PLACES: Final = {
    "portal:inbox": "approvers",
    "portal:change": "approvers",
    "portal:waive": "approvers#why-it-is-blocked",
    "portal:bar": "operators#when-something-is-found-to-be-bad",
    "portal:after-restore": "operators",
    "portal:system": "operators",
    "secrets:": "secrets",
    "portal:check": "ci-authors",
    "portal:set-up": "ci-authors",
    "catalog:project-service": "ci-authors",
    "catalog:config-change": "protected-environments",
    "catalog:environment-settings": "protected-environments",
    "catalog:service": "ci-authors",
    "catalog:new-service": "ci-authors",
    "ci-identity:": "ci-authors",
    "releases:artifact": "evidence",
    "releases:evidence": "evidence",
    "releases:release": "evidence",
    "releases:kind": "evidence#a-kind-of-your-own",
    "releases:new-kind": "evidence#a-kind-of-your-own",
    "releases:edit-kind": "evidence#a-kind-of-your-own",
    "releases:calendar": "calendar",
    "releases:period": "calendar",
    "releases:new-freeze": "calendar#stop-changes-for-a-while-a-freeze",
    "releases:new-window": "calendar#let-changes-begin-at-certain-times-only-change-windows",
    "releases:waiver": "approvers#why-it-is-blocked",
    "releases:signers": "evidence#signed-reports",
    "releases:baseline": "baseline-policies",
    "releases:policies": "policies",
    "releases:policy": "policies",
    "releases:edit-policy": "policies",
    "releases:new-policy": "policies",
    "releases:choose-policy": "policies",
    "deployments:": "executors",
    "deployments:environment": "watching",
    "deployments:finding": "watching#what-is-found",
    "models_registry:": "models",
    "audit:": "auditors",
    "signals:": "watching#signals",
    "notifications:": "notifications",
    "deployment_gates:": "gates",
    "forges:": "ci-authors#pull-requests-and-tickets",
}


def help_for(route: str) -> str:
    """Return the address of what the manual says about the page of that route."""
    known = max((each for each in PLACES if route.startswith(each)), key=len, default="")
    page, _, anchor = PLACES.get(known, FIRST).partition("#")
    return address_of(page) + (f"#{anchor}" if anchor else "")

"""Making a policy stricter never hides an adverse fact from the approver."""

import random

import pytest

from releases.actions.comment import add_comment
from releases.actions.withdraw import withdraw
from tests.catalog.protection.helpers import tightens
from tests.portal.pages.sample_project import FAILED, POLICY
from tests.portal.pages.test_vulnerabilities import add_scan

KINDS = ["image", "package", "file", "chart"]
GATES = [
    ("junit", "evidence.failed == 0"),
    ("junit", "evidence.tests > 0"),
    ("vulnerabilities", "evidence.critical == 0"),
    ("vulnerabilities", "evidence.total < 100"),
]


def add_adverse_facts(project, version, rng) -> list[str]:
    """Return the text by which an approver recognizes each fact."""
    world, facts = project.world, ["t.rounding", "CVE-2021-44228"]
    for event in rng.sample(["rejection", "objection", "failure"], rng.randint(1, 3)):
        request = project.request(version)
        if event == "rejection":
            facts.append(f"in {world.reject(request).label}: “Not before the audit.”")
        elif event == "objection":
            add_comment(request.number, text="Add a limit.", kind="changes_asked", by=world.sofia)
            withdraw(request.number, by=project.ci)
            facts.append("Add a limit.")
        else:
            facts.append(f"{world.deployed(request, result='failed').label} (failed)")
    copy = project.build("copy", kind=rng.choice(KINDS), digest=version.digest, report=None)
    project.upload(rng.choice([version, copy]), FAILED)
    add_scan(world, version, ("CVE-2021-44228", "log4j", rng.choice(["CRITICAL", "HIGH"])))
    return facts


def tighten(policy, rng) -> dict:
    gates, (evidence, expression) = policy["gates"], rng.choice(GATES)
    gate = {
        "name": f"gate-{len(gates)}",
        "evidence": evidence,
        "expression": expression,
        "applies_to": {"kinds": rng.sample(KINDS, 2)},
        "on_fail": "warn",
    }
    options = [
        *[policy | {"gates": [*gates, gate]}] * 2,
        policy | {"gates": [row | {"applies_to": {"kinds": KINDS}} for row in gates]},
        policy | {"gates": [row | {"on_fail": "block"} for row in gates]},
        policy | {"emergency": {"approvals": policy["approvals"]}},
        {name: value for name, value in policy.items() if name != "standard"},
    ]
    return rng.choice([option for option in options if option != policy])


@pytest.mark.parametrize("seed", range(8))
def test_stricter_policy_hides_no_adverse_fact(project, seed):
    rng = random.Random(seed)
    version = project.build(kind=rng.choice(KINDS))
    facts = add_adverse_facts(project, version, rng)
    policy = POLICY | {
        "gates": [],
        "standard": {"max_artifacts": 1},
        "emergency": {"approvals": []},
    }
    request = project.request(
        version, **rng.choice([{}, {"kind": "emergency", "incident": "INC-1"}])
    )
    for _ in range(8):
        project.activate(**policy)
        data = project.get(request)
        shown = " ".join([*data["blocking"], *(risk["message"] for risk in data["risks"])])
        for text in (shown, project.read_overview(request)):
            assert [fact for fact in facts if fact not in text] == [], policy
        policy, previous = tighten(policy, rng), policy
        # Beside an approval-free path, a gate for more reports needs a review.
        has_exemptions = "standard" in policy or not policy["emergency"]["approvals"]
        if not has_exemptions or policy["gates"] == previous["gates"]:
            assert tightens(policy, previous)

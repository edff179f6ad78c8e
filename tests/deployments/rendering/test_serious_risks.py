"""The serious risks that a dry run finds stop a standard change, an approved request and a rebuild."""

import pytest

from releases.reasons.stored import get_reasons
from tests import factories
from tests.deployments.rendering.shop import ONE_APPROVAL, TEMPLATE
from tests.deployments.scenario import run
from tests.releases.risks.acceptance.team import ROUTES

CODES = ["side_effect", "deleted_objects", "helm_values"]
FIXED_AT_SUBMISSION = ["helm_values"]


@pytest.mark.parametrize(
    ("code", "route"),
    [
        (code, route)
        for code in CODES
        for route in ROUTES
        if route != "late arrival" or code not in FIXED_AT_SUBMISSION
    ],
)
def test_risk_is_not_deployed_without_an_approver(shop, code, route):
    scenario = shop.scenario
    factories.person("wanda")  # the author of every version
    shop.deploy()
    before, image = shop.applied, scenario.version()
    fields = {"values": {"replicas": 3}} if code == "helm_values" else {}
    if route == "late arrival":
        shop.approve(request := scenario.submit(image))
    else:
        scenario.policy("standard", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    if code not in FIXED_AT_SUBMISSION:
        shop.set_chart(TEMPLATE.replace("name: cache", "name: public"))
    if route == "rebuild":
        scenario.submit(image, **fields)
        image = scenario.version(commit=image.commit)
    if route != "late arrival":
        request = scenario.submit(image, **fields)

    run(request)
    request = scenario.complete_dry_run(request.number)  # if the worker found another diff

    assert (request.state, shop.applied) == ("awaiting_approval", before)
    shop.approve(request)
    [risk] = (row for row in get_reasons(request) if row.code == code and row.findings)
    assert risk.reviewers == ((factories.person("tom").pk, "covered"),)
    shop.finish(request)

"""Preset updates, gates that match no artifact, and widening a gate."""

import json

import pytest

from releases.models import PolicyVersion
from releases.policy_presets import get_or_create_preset_policy, get_policy_presets
from releases.policy_presets.updates import get_former_document, get_preset_update
from tests import factories
from tests.catalog.protection.helpers import tightens
from tests.portal.configuration.helpers import Caller
from tests.portal.pages.sample_project import POLICY

pytestmark = pytest.mark.core

SOC_2 = get_policy_presets()["soc-2"]["document"]


def test_older_preset_offers_an_update_that_keeps_other_edits(cached_world, client):
    edits = {"request_ttl_hours": 24}
    old = get_former_document(SOC_2) | edits
    assert {tuple(gate["applies_to"]["kinds"]) for gate in old["gates"]} == {("image",)}
    cached_world.policy("ours", **old)
    client.force_login(factories.admin())
    assert client.get("/policies/").text.count("Update available") == 1
    assert '+          "package",' in client.get("/policies/ours/").context["preset_diff"]
    form = client.get("/policies/ours/edit/?update=preset").context["form"]
    assert json.loads(form["document"].value()) == old | {"gates": SOC_2["gates"]}
    assert tightens(old | {"gates": SOC_2["gates"]}, old)
    assert PolicyVersion.objects.get(policy__name="ours").document == old
    client.post("/policies/ours/edit/?update=preset", {"document": form["document"].value()})
    assert "Preset update" not in client.get("/policies/ours/").text


@pytest.mark.parametrize("order", [{}, {"requires": {"verified_in": ["staging"]}}])
def test_unedited_preset_gets_the_whole_update(order):
    current = get_policy_presets()["small-team"]["document"] | order
    assert get_preset_update(get_former_document(current)) == current


def test_current_presets_need_no_update():
    assert not any(get_preset_update(row["document"]) for row in get_policy_presets().values())


def test_editor_and_plan_warn_about_a_gate_that_matches_no_artifact(cached_world, client):
    cached_world.policy("ours", **get_former_document(SOC_2))
    client.force_login(factories.admin())
    admin, warning = Caller("admin"), "The gate tests matches none of the artifacts of payments"
    for kind, warns in ((None, False), ("file", True), ("image", False)):
        if kind:
            cached_world.version(f"orders-{kind}", kind=kind)
        assert (warning in client.get("/policies/ours/edit/").text) == warns
        assert (warning in str(admin.send("plan", admin.export())["warnings"])) == warns


@pytest.mark.parametrize(
    ("narrow", "wide"),
    [
        ({"kinds": ["image"]}, {"kinds": ["image", "file"]}),
        ({"kinds": ["image"], "artifacts": ["api"]}, {}),
        ({"artifacts": ["api-*"]}, {"artifacts": ["api-*", "web"]}),
        ({"artifacts": ["api-eu"]}, {"artifacts": ["api-*"]}),
        ({"artifacts": ["?"]}, {"artifacts": ["*"]}),
        ({"model_risk_tiers": ["high"]}, {"model_risk_tiers": ["high", "low"]}),
    ],
)
def test_widening_a_gate_tightens_and_narrowing_does_not(narrow, wide):
    old, new = (
        POLICY | {"gates": [POLICY["gates"][0] | {"applies_to": scope}]} for scope in (narrow, wide)
    )
    assert (tightens(new, old), tightens(old, new)) == (True, False)


@pytest.mark.parametrize("name", ["no-approvals", "nobody-signs"])
def test_preset_without_approvals_reuses_a_policy_of_its_former_name(cached_world, name):
    if name == "nobody-signs":
        cached_world.policy(name)
    for _ in range(2):
        assert get_or_create_preset_policy("nobody-signs", by=factories.admin()).policy.name == name

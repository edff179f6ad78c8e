"""Evidence packs, the point-in-time view and reconciliation with baseline policies."""

import csv

import pytest
from django.utils import timezone

from assurance.point_in_time.serializers import serialize_point_in_time
from assurance.reconciliation.releases import RECONCILIATION_CHECKS
from catalog.actions.update_environment import update_environment
from releases.actions.activate_baseline import activate_baseline
from releases.actions.remove_baseline import remove_baseline
from releases.models import BaselinePolicy
from releases.policy_presets import get_or_create_preset_policy
from tests import factories
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.assurance.point_in_time.test_point_in_time import get_state_at
from tests.catalog.protection.helpers import approved
from tests.releases.policy.baselines.helpers import make_editor

pytestmark = pytest.mark.core


def baselines_at(world, when):
    return [
        row["policy"] for row in serialize_point_in_time(get_state_at(world, when))["baselines"]
    ]


def failing_comparisons():
    return [result.name for row in RECONCILIATION_CHECKS if not (result := row.compare()).ok]


def test_baseline_history_appears_in_packs_and_point_in_time_view(
    world, pack_builder, tmp_path, client
):
    admin, version = (
        factories.admin(),
        get_or_create_preset_policy("small-team", by=factories.admin()),
    )
    activate_baseline(version, tiers=["testing"], by=admin)
    out_of_scope = timezone.now()
    update_environment(world.staging, tier="testing", by=admin)
    factories.member("dana", world.project, "developer")
    request = world.approve(world.request(), "dana")
    world.deployed(request)
    in_scope = timezone.now()
    client.force_login(admin)
    assert (
        client.get("/projects/payments/environments/staging/at/").text.count("<dt>Baseline policy")
        == 2
    )
    approved(lambda: remove_baseline(version.policy, by=admin), by=make_editor("erin"))

    history = [baselines_at(world, when) for when in (out_of_scope, in_scope, timezone.now())]
    assert history == [[], ["small-team v1"], []]
    state = serialize_point_in_time(get_state_at(world))
    assert state["problems"] == []
    [stated] = state["decision"]["baselines"]
    assert (stated["digest"], stated["proof"] is not None) == (version.digest, True)

    assert_verified(pack_builder, tmp_path)
    with (tmp_path / "pack/population/change_requests.csv").open(encoding="utf-8-sig") as file:
        [row] = csv.DictReader(file)
    assert (row["baselines"], row["standard_change"]) == (f"small-team v1 {version.digest}", "N")
    assert (row["gates_passed"], row["gates_not_applicable"]) == ("2", "")

    assert failing_comparisons() == []
    BaselinePolicy.objects.all().delete()
    assert failing_comparisons() == ["Baseline policies activated", "Baseline policies removed"]

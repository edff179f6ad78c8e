"""A project that ships only a model, whose deployment scripts come from the model's commit."""

import pytest

from deployments.actions.set_target import TargetSpec, set_target
from releases.actions.unpin import unpin_environment
from tests import factories
from tests.releases.approvals.duties.helpers import refresh
from tests.releases.approvals.duties.test_whole_change import BLOCKING, get_refusals, ship, source
from tests.releases.scenario import digest


def request(scene, number, *, like=None, by=None):
    weights = like or number
    version = factories.version(
        scene.project, "churn", f"1.0.{number}", kind="model", digest=digest(("churn", weights)),
        uri=f"s3://models/churn/{weights}", authors=[], other_commits=[], **source(number), by=scene.ci,
    )  # fmt: skip
    return scene.request(scene.release(version), by=by or scene.ci)


@pytest.fixture
def first(scene):
    set_target(scene.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    scene.use_policy(**BLOCKING | {"separation_of_duties": {"unknown_authors": "allow"}})
    return ship(scene, request(scene, 1), scene.tom)


def test_later_commit_with_the_same_model_supersedes_the_request(scene, first):
    older = request(scene, 2)
    ship(scene, request(scene, 3, like=2), scene.tom)
    assert refresh(older).state == "superseded"


def test_persons_request_for_an_earlier_commit_stays_open_with_a_warning(scene, first):
    older = request(scene, 2, by=scene.priya)
    ship(scene, request(scene, 3, like=2), scene.tom)
    risks = {risk["code"]: risk["message"] for risk in refresh(older).risks}
    assert "downgrade of the deployment scripts" in risks["removed_commits"]


def test_rolled_back_commit_is_named_once(scene, first):
    faulty = ship(scene, request(scene, 2), scene.tom)
    ship(scene, scene.request(first.release, kind="rollback", by=scene.priya), scene.tom)
    unpin_environment(scene.staging, reason="Fixed.", by=scene.priya)

    change = request(scene, 3)

    assert get_refusals(change) == [
        f"It brings back commit 22222222 of {faulty.label}, which was rolled back."
    ]
    ship(scene, change, scene.tom)
    assert get_refusals(request(scene, 4)) == []

"""A model and the code that it needs ship together."""

import pytest
from django.core import mail

from catalog.actions.deactivate_user import deactivate_user
from releases.actions.release_version import release_version
from releases.actions.submit import submit
from releases.actions.unpin import unpin_environment
from releases.models import AutoPromotion, ChangeRequest
from tests import factories
from tests.integrations.notifications.helpers import queue_all, queue_and_send
from tests.models_registry.subscriptions.scenario import COLUMNS, get_risks

CODES = {"incompatible_model"}
WIDER = (*COLUMNS, "debt")
TASK = "Ask an engineer to ship it"


@pytest.mark.reasons("input_schema")
@pytest.mark.parametrize("pause", [60, None])
def test_incompatible_version_is_a_task_until_it_ships_with_its_image(make_team, pause):
    team = make_team(pause=pause)
    queue_all()
    version = team.train(0.9, columns=WIDER)
    team.pause()
    assert (team.open_requests, team.models) == ([], ("1", "1"))
    assert "added debt (double)" in team.read_inbox(team.mei)
    assert "--model credit/2" in team.browser(team.ann).get(f"/model-versions/{version.pk}/").text
    assert TASK not in team.read_inbox(team.ann)
    assert TASK not in team.read_inbox(
        factories.member("zoe", factories.project("other"), "release-manager")
    )
    queue_and_send()
    [message] = (row for row in mail.outbox if "not requested" in row.subject)
    assert (message.to, TASK in message.body) == ([team.mei.email], True)

    team.stage(version.artifact_version, team.build("ben"))
    assert TASK not in team.read_inbox(team.mei)
    assert get_risks(team.waiting)["input_schema"]["severity"] == "warning"
    assert (team.approve_all(), team.models) == (["rita", "ann"], ("2", "2"))
    team.train(0.91, columns=WIDER)
    team.pause()
    assert (team.approve_all(), team.models) == (["rita"], ("3", "3"))


def test_task_goes_to_the_managers_without_an_owner(team):
    team.train(0.9, columns=WIDER)
    deactivate_user(team.mei, by=team.admin)
    team.pause()
    assert TASK in team.read_inbox(team.admin)
    assert TASK not in team.read_inbox(team.rita)


def test_retraining_waits_until_production_has_the_new_inputs(team):
    team.stage(team.train(0.9, columns=WIDER).artifact_version, team.build("ben"))
    team.train(0.91, columns=WIDER)
    team.pause()
    assert team.models == ("2", "1")
    team.approve_all()
    assert TASK not in team.read_inbox(team.mei)
    assert (team.approve_all(), team.models) == (["rita"], ("3", "3"))


def test_sweep_requests_its_best_compatible_version(team):
    team.train(0.88)
    team.train(0.95, columns=WIDER)
    team.train(0.93, columns=WIDER)
    team.pause()
    assert team.models == ("2", "1")
    inbox = team.read_inbox(team.mei)
    assert (inbox.count('id="inbox-candidate-'), f"{team.project.name} credit 3" in inbox) == (
        1,
        True,
    )
    assert team.read(team.waiting, team.rita).count("Incompatible signature") == 2


@pytest.mark.reasons("incompatible_signature")
def test_promotion_stops_if_production_was_rolled_back_meanwhile(team):
    first = ChangeRequest.objects.get(environment=team.production)
    team.stage(team.train(0.9, columns=WIDER).artifact_version, team.build("ben"))
    team.approve_all()
    team.train(0.91, columns=WIDER)
    team.pause()
    team.roll_back(first, by=team.ann)
    team.work()
    assert team.models == ("3", "1")
    assert (team.waiting.state, TASK in team.read_inbox(team.mei)) == ("blocked", True)


def test_waiting_request_stops_if_staging_was_rolled_back_meanwhile(team):
    first = ChangeRequest.objects.get(environment=team.staging)
    team.stage(team.train(0.9, columns=WIDER).artifact_version, team.build("ben"))
    team.approve_all()
    version = team.train(columns=WIDER)
    team.pause()
    submit(first.release, team.staging, kind="rollback", reason="Errors.", by=team.ann)
    team.work()
    unpin_environment(team.staging, reason="Fixed.", by=team.ann)
    team.evaluate(version, 0.91)
    team.work()
    assert (team.open_requests, team.models) == ([("staging", "credit 3", "blocked")], ("1", "2"))


def test_automatic_promotion_never_takes_an_incompatible_model_alone(team):
    team.stage(team.train(0.9, columns=WIDER).artifact_version, team.build("ben"))
    pair = team.waiting
    team.production.auto_promote = False
    team.production.save(update_fields=["auto_promote"])
    team.train(0.91, columns=WIDER)
    team.pause(deploys=False)
    team.production.auto_promote = True
    team.production.save(update_fields=["auto_promote"])
    team.work()
    assert (team.waiting, team.models) == (pair, ("3", "1"))
    assert "incompatible" in AutoPromotion.objects.latest("pk").skip_reason
    assert TASK in team.read_inbox(team.mei)


@pytest.mark.reasons("incompatible_model")
@pytest.mark.parametrize(
    ("requester", "has_image", "approvers"),
    [
        ("mei", True, ["rita", "ann"]),
        ("ann", True, ["rita", "ann", "mei"]),
        ("mei", False, ["rita"]),
    ],
)
def test_model_without_its_image_is_a_serious_risk(make_team, requester, has_image, approvers):
    team = make_team(has_image=has_image)
    team.add_member("mei", "developer")  # as the wizard sets up a team of three
    deactivate_user(team.ben, by=team.admin)
    version = team.train(0.9, columns=WIDER)
    team.stage(version.artifact_version, by=getattr(team, requester))
    risk = get_risks(team.waiting)["incompatible_model"]
    assert (risk["severity"], "added debt" in risk["message"]) == ("serious", True)
    assert team.approve_all() == approvers
    assert team.models == ("2", "2")


def test_request_with_the_version_supersedes_its_automatic_request(team):
    version = team.train(0.9)
    team.pause()
    alone = team.waiting
    team.stage(version.artifact_version, team.build("ben"))
    assert team.refresh(alone).state == "superseded"
    assert team.waiting.release.artifact_versions.count() == 2


def test_request_of_a_person_is_not_superseded(team):
    version = team.train(0.9).artifact_version
    own = submit(release_version(version, by=team.mei), team.production, by=team.mei)
    team.stage(version, team.build("ben"))
    assert team.refresh(own).state != "superseded"


@pytest.mark.reasons("untested_combination")
def test_combination_that_staging_never_ran_is_a_risk(team):
    image = team.build("ben")
    team.stage(image)
    [code] = ChangeRequest.objects.open()
    assert "untested_combination" not in get_risks(code)
    team.train(0.9)
    team.pause()
    model = ChangeRequest.objects.open().latest("number")
    assert get_risks(model)["untested_combination"]["message"] == (
        "credit 2 and api 1.0.0 will run together, but never did in staging."
    )
    team.approve(team.refresh(code), team.ann)
    team.work()
    assert "untested_combination" not in get_risks(team.waiting)
    assert (team.approve_all(), team.models) == (["rita"], ("2", "2"))


def test_authors_hear_that_a_rolled_back_model_was_not_promoted_with_the_fix(team):
    first = ChangeRequest.objects.get(environment=team.production)
    model = team.train(0.9, columns=WIDER).artifact_version
    team.stage(model, team.build("ben"))
    team.approve_all()
    team.roll_back(first, by=team.ann)
    team.work()
    queue_all()
    team.stage(model, team.build("ben"))
    queue_and_send()
    [message] = (
        row for row in mail.outbox if "not promoted" in row.subject and team.ben.email in row.to
    )
    assert "(rolled back)" in message.body

import pytest

from releases.models import ChangeRequest


def test_would_it_go_is_answered_without_making_anything(world):
    world.policy()
    release, version = world.release(), world.version()
    tom = world.as_("tom", "read")
    good = tom.post(world.at("check/"), {"release": release["id"], "environment": "staging"})
    assert good.status_code == 200, good.content
    said = good.json()
    assert (said["would_pass"], said["blocking"]) == (True, [])
    assert said["may_begin"] == {"now": True, "reasons": [], "next_opening": None}
    assert {rule["name"]: rule["missing"] for rule in said["rules"]} == {
        "engineering": 1,
        "security": 1,
    }
    bad = tom.post(
        world.at("check/"), {"artifact_versions": [version["id"]], "environment": "staging"}
    ).json()
    assert bad["would_pass"] is False
    assert bad["gates"][0]["outcome"] == "inconclusive"
    assert not ChangeRequest.objects.exists()
    assert world.as_("olga").post(world.at("check/"), {}).status_code == 404


@pytest.mark.parametrize(
    "body",
    [
        {},
        {"environment": "staging"},
        {"environment": "nowhere", "release": 1},
        {"environment": "staging", "release": "none"},
        {"environment": "staging", "release": 1, "artifact_versions": [1]},
        {"environment": "staging", "artifact_versions": []},
        {"environment": "staging", "artifact_versions": [77777]},
    ],
)
def test_a_question_that_names_nothing_is_refused(world, body):
    assert world.as_("priya").post(world.at("check/"), body).status_code == 400


def test_comments_are_said_and_read_over_the_api(world):
    world.policy()
    address = f"/api/v1/change-requests/{world.request()['number']}/"
    asked = {"text": "Is the cache warm?", "kind": "question", "person": "tom"}
    made = world.as_("sofia").post(f"{address}comments/", asked)
    assert made.status_code == 201, made.content
    world.as_("tom").post(f"{address}comments/", {"text": "Yes.", "answers": made.json()["id"]})
    first, second = world.as_("vera").get(address).json()["comments"]
    assert (first["person"], first["settled_at"] is None) == ("tom", False)
    assert (second["text"], second["answers"]) == ("Yes.", first["id"])
    assert world.as_("olga").post(f"{address}comments/", {"text": "x"}).status_code == 404
    for wrong in ({}, {"text": ""}, {**asked, "person": "nobody"}, {"text": "x", "role": "none"}):
        assert world.as_("tom").post(f"{address}comments/", wrong).status_code == 400

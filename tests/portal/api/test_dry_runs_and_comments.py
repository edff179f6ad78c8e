import pytest

from releases.models import ChangeRequest

pytestmark = pytest.mark.core


def test_dry_run_evaluates_without_creating_request(world):
    world.policy()
    release, version = world.release(), world.version()
    tom = world.as_("tom", "read")
    good = tom.post(world.at("check/"), {"release": release["id"], "environment": "staging"})
    assert good.status_code == 200, good.content
    result = good.json()
    assert (result["would_pass"], result["blocking"]) == (True, [])
    assert result["may_begin"] == {"now": True, "reasons": [], "next_opening": None}
    assert {rule["name"]: rule["missing"] for rule in result["rules"]} == {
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
def test_invalid_dry_run_returns_400(world, body):
    assert world.as_("priya").post(world.at("check/"), body).status_code == 400


def test_comments_can_be_added_and_read(world):
    world.policy()
    url = f"/api/v1/change-requests/{world.request()['number']}/"
    question = {"text": "Is the cache warm?", "kind": "question", "person": "tom"}
    created = world.as_("sofia").post(f"{url}comments/", question)
    assert created.status_code == 201, created.content
    world.as_("tom").post(f"{url}comments/", {"text": "Yes.", "answers": created.json()["id"]})
    first, second = world.as_("vera").get(url).json()["comments"]
    assert (first["person"], first["settled_at"] is None) == ("tom", False)
    assert (second["text"], second["answers"]) == ("Yes.", first["id"])
    assert world.as_("olga").post(f"{url}comments/", {"text": "x"}).status_code == 404
    for invalid in (
        {},
        {"text": ""},
        {**question, "person": "nobody"},
        {"text": "x", "role": "none"},
    ):
        assert world.as_("tom").post(f"{url}comments/", invalid).status_code == 400

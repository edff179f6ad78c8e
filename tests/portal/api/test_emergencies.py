from releases.models import ChangeRequest
from releases.workflow import transitions


def test_an_emergency_names_its_incident_and_its_review_is_on_the_request(world):
    from catalog.models import get_system_user  # noqa: PLC0415 -- needs Django

    world.policy(approvals=[], emergency={"review_within_hours": 4})
    release = world.release()
    wanted = {
        "release": release["id"],
        "environment": "staging",
        "kind": "emergency",
        "reason": "x",
    }
    refused = world.ci.post(world.at("change-requests/"), wanted)
    assert (refused.status_code, list(refused.json()["errors"])) == (400, ["incident"])
    shown = world.request(release, kind="emergency", incident="https://incidents.example.com/7")
    assert (shown["incident"], shown["review"]) == ("https://incidents.example.com/7", None)
    address = f"/api/v1/change-requests/{shown['number']}/"
    request = ChangeRequest.objects.get(pk=shown["number"])
    transitions.mark_deploying(request, by=get_system_user())
    transitions.mark_failed(request, by=get_system_user(), why="No.")
    review = world.ci.get(address).json()["review"]
    assert (review["is_overdue"], review["outcome"], review["reviewed_at"]) == (False, None, None)
    done = {"outcome": "accepted", "notes": "It was one."}
    assert world.as_("vera").post(f"{address}review/", done).status_code == 403
    assert world.as_("olga").post(f"{address}review/", done).status_code == 404
    answer = world.as_("sofia").post(f"{address}review/", done)
    assert answer.json()["review"]["reviewed_by"] == "sofia"
    assert world.as_("sofia").post(f"{address}review/", done).status_code == 409

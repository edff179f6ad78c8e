from releases.models import ChangeRequest
from releases.workflow import transitions


def test_emergency_requires_incident_and_can_be_reviewed(world):
    from catalog.models import get_system_user  # noqa: PLC0415 -- needs Django

    world.policy(approvals=[], emergency={"review_within_hours": 4})
    release = world.release()
    payload = {
        "release": release["id"],
        "environment": "staging",
        "kind": "emergency",
        "reason": "x",
    }
    rejected = world.ci.post(world.at("change-requests/"), payload)
    assert (rejected.status_code, list(rejected.json()["errors"])) == (400, ["incident"])
    details = world.request(release, kind="emergency", incident="https://incidents.example.com/7")
    assert (details["incident"], details["review"]) == ("https://incidents.example.com/7", None)
    url = f"/api/v1/change-requests/{details['number']}/"
    request = ChangeRequest.objects.get(pk=details["number"])
    transitions.mark_deploying(request, by=get_system_user())
    transitions.mark_failed(request, by=get_system_user(), why="No.")
    review = world.ci.get(url).json()["review"]
    assert (review["is_overdue"], review["outcome"], review["reviewed_at"]) == (False, None, None)
    review_payload = {"outcome": "accepted", "notes": "It was one."}
    assert world.as_("vera").post(f"{url}review/", review_payload).status_code == 403
    assert world.as_("olga").post(f"{url}review/", review_payload).status_code == 404
    response = world.as_("sofia").post(f"{url}review/", review_payload)
    assert response.json()["review"]["reviewed_by"] == "sofia"
    assert world.as_("sofia").post(f"{url}review/", review_payload).status_code == 409

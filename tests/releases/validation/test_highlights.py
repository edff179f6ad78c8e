"""The highlights at the top of a change request."""

import pytest
from django.urls import reverse
from django.utils import timezone

from tests.releases.model_review.test_comparison import add_registry_record, mark_deployed
from tests.releases.validation.helpers import condition, create_record, validate


def inputs(**columns):
    return {"inputs": [{"name": name, "type": kind} for name, kind in columns.items()]}


@pytest.mark.reasons("uncommitted_code")
def test_page_highlights_what_changed_since_the_deployed_version(cards, record, version, client):
    def risks(candidate):
        request = cards.scene.request(cards.scene.release(candidate))
        response = client.get(reverse("portal:change-request", args=[request.number]))
        return [risk.message for risk, *_ in response.context["risks"]]

    client.force_login(cards.sofia)
    add_registry_record(cards.scene, version, signature=inputs(age="long"))
    lowering = {"lowered_from": "critical", "lowered_at": timezone.now()}
    create_record(cards.project, record.name, **lowering)
    mark_deployed(cards.scene, version)
    cards.scene.use_policy()
    same = cards.version()
    add_registry_record(
        cards.scene, same, signature=inputs(age="long"), git_dirty=False, digest_basis="files"
    )
    assert risks(same) == []
    create_record(cards.project, record.name, lowered_at=timezone.now())
    validate(record, by=cards.viktor, conditions=[condition("mei")])
    changed = cards.version()
    add_registry_record(
        cards.scene, changed, signature=inputs(pay="long"), git_dirty=True, digest_basis="files"
    )
    assert risks(changed) == [
        (
            f"The signature of {changed} is incompatible with that of credit-model 1.1.0, and no "
            "image changes with it: added pay (long), removed age."
        ),
        f"{changed} was trained with uncommitted code changes.",
        "The risk tier of credit-model was lowered from critical to high.",
        "1 open condition.",
    ]

"""The policy replay page shows how a draft would have affected past requests."""

from django.urls import reverse

from releases.actions.save_policy_version import save_policy_version
from releases.models import Policy
from tests import factories
from tests.portal.pages.sample_project import POLICY
from tests.portal.pages.test_quarantine import page_text


def test_draft_is_replayed_only_on_visible_environments(world, as_):
    request = world.request()
    policy = Policy.objects.get()
    coverage = {"name": "coverage", "evidence": "metrics", "expression": "evidence.coverage >= 80"}
    save_policy_version(policy, document={**POLICY, "gates": [coverage]}, by=factories.admin())
    page = reverse("releases:replay-policy", args=[policy.name, 2])
    client = as_("priya")
    assert page in page_text(client.get(reverse("releases:policy", args=[policy.name])))
    text = page_text(client.get(page, {"environment": world.staging.pk}))
    assert "Of 1 change request, this version would have blocked <strong>1</strong>" in text
    assert request.label in text
    assert "Engineering" not in text  # blocked requests require no approvals
    olga = page_text(as_("olga").get(page, {"environment": world.staging.pk}))
    assert request.release.version not in olga, olga[max(0, olga.find(request.label) - 300) :][:600]
    assert "Payments" not in olga

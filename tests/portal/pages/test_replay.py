"""The page of a draft says what it would have done."""

from django.urls import reverse

from releases.actions.save_policy_version import save_policy_version
from releases.models import Policy
from tests import factories
from tests.portal.pages.sample_project import POLICY
from tests.portal.pages.test_quarantine import said


def test_a_draft_is_replayed_on_an_environment_that_one_may_see(world, as_):
    request = world.request()
    policy = Policy.objects.get()
    coverage = {"name": "coverage", "evidence": "metrics", "expression": "evidence.coverage >= 80"}
    save_policy_version(policy, document={**POLICY, "gates": [coverage]}, by=factories.admin())
    page = reverse("releases:replay-policy", args=[policy.name, 2])
    client = as_("priya")
    assert page in said(client.get(reverse("releases:policy", args=[policy.name])))
    shown = said(client.get(page, {"environment": world.staging.pk}))
    assert "Of 1 change request, it would have blocked <strong>1</strong>" in shown
    assert request.label in shown
    assert "Engineering" not in shown  # nobody is asked about what is blocked
    olga = said(as_("olga").get(page, {"environment": world.staging.pk}))
    assert request.release.version not in olga, olga[max(0, olga.find(request.label) - 300) :][:600]
    assert "Payments" not in olga

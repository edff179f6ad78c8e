"""What a version of a policy would have done to the change requests of the last 90 days."""

from time import perf_counter
from typing import Any

from django.urls import reverse

from catalog.models import Environment
from releases.forms.policies import PlaceForm
from releases.policy_document import Policy as Document
from releases.policy_document.in_words import who_signs
from releases.replaying import WINDOW, replay
from releases.views.policies import PolicyVersionPage, activations_seen

MOST_SHOWN = 50


class ReplayPage(PolicyVersionPage):
    """``/policies/<name>/versions/<number>/replay/?environment=``; first, where the policy is in force."""

    template_name = "releases/policies/replay.html"

    def context(self) -> dict[str, Any]:
        """Judge the environment's requests again. Only what whoever looks may see."""
        visible = Environment.objects.visible_to(self.caller)
        asked: Any = self.request.GET.get("environment")
        if asked is None:
            used = activations_seen(self).filter(policy_version__policy=self.policy).first()
            asked = used.environment_id if used else None
        form = PlaceForm({"environment": asked} if asked else None, visible=visible)
        chosen = form.cleaned_data["environment"] if form.is_bound and form.is_valid() else None
        began = perf_counter()
        found = replay(Document.from_document(self.version.document), chosen) if chosen else None
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                (f"{self.policy.title} v{self.version.number}", self.back()),
            ],
            "back_url": self.back(),
            "policy": self.policy,
            "version": self.version,
            "filter": form,
            "environment": chosen,
            "found": found,
            "days": WINDOW.days,
            "seconds": perf_counter() - began,
            "rules": [
                (each.rule.title or each.rule.name, who_signs(each.rule), each)
                for each in (found.rules.values() if found else ())
            ],
            "parts": outcome_lists(found) if found else [],
        }


def outcome_lists(found: Any) -> list[dict[str, Any]]:
    """Return the lists of requests with which it would have gone otherwise."""
    sentence = (
        ("bad", "Blocked", "Went through their gates, and would not have.", found.blocked),
        ("good", "Freed", "Were held up by a gate, and would not have been.", found.freed),
        ("warn", "Nobody to sign", "Too few people could have signed.", found.unsignable),
        ("unknown", "Open", "It cannot be told afterwards.", found.open),
    )
    return [
        {
            "tone": tone,
            "title": title,
            "text": text,
            "count": len(cases),
            "cases": cases[:MOST_SHOWN],
            "more": max(0, len(cases) - MOST_SHOWN),
        }
        for tone, title, text, cases in sentence
    ]

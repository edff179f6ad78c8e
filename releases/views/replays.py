"""The page that replays the last 90 days of change requests against a policy version."""

from time import perf_counter
from typing import Any

from django.urls import reverse

from catalog.models import Environment
from releases.forms.policies import PreviewEnvironmentForm
from releases.policy.document import Policy as Document
from releases.policy.document.descriptions import describe_approvers
from releases.simulation.policy_replay import REPLAY_WINDOW, replay_policy
from releases.views.policies import PolicyVersionPage, get_visible_activations

MAX_CASES_SHOWN = 50


class PolicyReplayPage(PolicyVersionPage):
    """``/policies/<name>/versions/<number>/replay/?environment=``.

    Defaults to an environment where the policy is active.
    """

    template_name = "releases/policies/replay.html"

    def get_context(self) -> dict[str, Any]:
        """Re-evaluate the requests of an environment that the user can view."""
        visible = Environment.objects.visible_to(self.caller)
        environment_id: Any = self.request.GET.get("environment")
        if environment_id is None:
            activation = (
                get_visible_activations(self).filter(policy_version__policy=self.policy).first()
            )
            environment_id = activation.environment_id if activation else None
        form = PreviewEnvironmentForm(
            {"environment": environment_id} if environment_id else None, visible=visible
        )
        environment = (
            form.cleaned_data["environment"] if form.is_bound and form.is_valid() else None
        )
        started = perf_counter()
        result = (
            replay_policy(Document.from_document(self.version.document), environment)
            if environment
            else None
        )
        return {
            "crumbs": [
                ("Policies", reverse("releases:policies")),
                (f"{self.policy.title} v{self.version.number}", self.get_success_url()),
            ],
            "back_url": self.get_success_url(),
            "policy": self.policy,
            "version": self.version,
            "filter": form,
            "environment": environment,
            "found": result,
            "days": REPLAY_WINDOW.days,
            "seconds": perf_counter() - started,
            "rules": [
                (
                    rule_result.rule.title or rule_result.rule.name,
                    describe_approvers(rule_result.rule),
                    rule_result,
                )
                for rule_result in (result.rules.values() if result else ())
            ],
            "parts": group_replay_outcomes(result) if result else [],
        }


def group_replay_outcomes(result: Any) -> list[dict[str, Any]]:
    """Group the requests whose outcome would have been different."""
    groups = (
        (
            "bad",
            "Blocked",
            "These requests passed their gates but would have been blocked.",
            result.blocked,
        ),
        (
            "good",
            "Unblocked",
            "These requests were blocked by a gate but would have passed.",
            result.freed,
        ),
        (
            "warn",
            "Too few approvers",
            "These requests would not have had enough eligible approvers.",
            result.unsignable,
        ),
        (
            "unknown",
            "Undetermined",
            "The outcome of these requests can no longer be determined.",
            result.open,
        ),
    )
    return [
        {
            "tone": tone,
            "title": title,
            "text": text,
            "count": len(cases),
            "cases": cases[:MAX_CASES_SHOWN],
            "more": max(0, len(cases) - MAX_CASES_SHOWN),
        }
        for tone, title, text, cases in groups
    ]

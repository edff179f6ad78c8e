"""A team in which Ben, who writes the changes, is on call. Ola has no other role than On call."""

from datetime import timedelta

from django.db.models import F

from catalog.actions.create_environment import create_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.live_state.rollback import roll_back
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.submit import submit
from releases.models import EnvironmentState
from releases.policy_presets import get_policy_presets
from releases.reasons.stored import get_reasons
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.releases.risks.acceptance.team import RiskTeam, read_hidden_fields
from tests.support.api_clients import create_api_client

SMALL_TEAM = get_policy_presets()["small-team"]["document"]
WITH_APPROVER = {"approvals": SMALL_TEAM["rollback"]["approvals"]}


def get_codes(request) -> set[str]:
    return {reason.code for reason in get_reasons(request)}


class OnCallTeam(RiskTeam):
    def __init__(self, *args, **options) -> None:
        roles = [("ben", "on-call"), ("ola", "on-call"), ("sam", "security")]
        super().__init__(*args, **{"roles": roles} | options)

    def restore(self, by=None, environment=None, **fields):
        environment = environment or self.production
        return roll_back(environment, reason="Errors.", by=by or self.ben, **fields)

    def let_pass(self, hours: int) -> None:
        EnvironmentState.objects.update(finished_at=F("finished_at") - timedelta(hours=hours))

    def add_environment(self, name: str, tier="production", **changes):
        environment = create_environment(self.project, name=name, tier=tier, by=self.admin)
        set_target(environment, TargetSpec(executor="manual"), by=self.admin)
        activate_policy(environment, factories.policy(name, SMALL_TEAM | changes), by=self.admin)
        return environment

    def add_baseline(self, **document) -> None:
        policy = factories.policy("company", NO_APPROVALS_POLICY | document)
        activate_baseline(policy, tiers=["production"], by=self.admin)

    def promote(self, request, environment, **fields):
        return submit(request.release, environment, **{"by": self.ci} | fields)

    def open_dialog(self, user):
        """Return the rollback dialog, and a function that submits it."""
        browser, url = self.browser(user), "/projects/orders/environments/production/"
        page = browser.get(f"{url}?rollback=default").text
        dialog = page.partition('<dialog id="roll-back"')[2].partition("</dialog>")[0]
        form = read_hidden_fields(dialog) | {"reason": "Errors."}
        return dialog, lambda **fields: browser.post(f"{url}rollback/", form | fields, follow=True)

    def get_report_row(self, request):
        rows = create_api_client(self.admin).get("/api/v1/audit/change-report/").json()["results"]
        return next(row for row in rows if row["change_request"] == request.number)

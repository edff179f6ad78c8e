"""Drivers that follow the recipes in docs/reference/ci-systems.md. Another CI system builds."""

import httpx

from tests.integrations.ci_contract.driver import Driver
from tests.integrations.ci_gates.test_recipes import recipe
from tests.support.api_clients import create_api_token
from tests.support.oidc_issuer import AUDIENCE


class Recipe(Driver):
    def set_up(self):
        self.token = create_api_token(self.account.user, ["read", "changes"])

    def send(self, url, body=None, values=()):
        for placeholder, value in dict(values).items():
            body = body.replace(placeholder, value)
        response = httpx.request(
            "POST" if body else "GET",
            url.replace(AUDIENCE, self.gatehouse.url).replace("/production/", "/staging/"),
            content=body,
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"},
            trust_env=False,
            verify=False,  # noqa: S501 -- plain HTTP; loading the certificates is slow
        )
        assert response.status_code == 200, response.text
        return response


class Spinnaker(Recipe):
    unreported = frozenset({"canceled"})

    def set_up(self):
        super().set_up()
        self.has_new_id_on_rerun, self.status_urls = True, {}
        self.stages = {row["type"]: row for row in recipe("Spinnaker")["webhook"]["preconfigured"]}

    def reach_gate(self, run):
        self.status_urls[run.id] = self._run_stage("gatehouse", run).headers["location"]

    def advance(self, run, result="succeeded"):
        gate = self.stages["gatehouse"]
        status = self.send(self.status_urls[run.id]).json()[gate["statusJsonPath"][2:]]
        if status != gate["successStatuses"]:
            return "rejected" if status == gate["terminalStatuses"] else "waiting"
        self.deployed.append(run.release.tag)
        if result not in self.unreported:
            self._run_stage("gatehouseResult" if result == "succeeded" else "gatehouseFailure", run)
        return "ended"

    def _run_stage(self, name, run):
        values = {
            "${execution.id}": run.id,
            "${parameterValues['changeRequest']}": run.release.request.label,
        }
        return self.send(self.stages[name]["url"], self.stages[name]["payload"], values)


class ArgoRollouts(Recipe):
    unreported = frozenset({"failed", "canceled"})  # an aborted rollout runs no further step

    def set_up(self):
        super().set_up()
        (self.metric,) = recipe("Argo Rollouts")["spec"]["metrics"]

    def advance(self, run, result="succeeded"):
        web, release = self.metric["provider"]["web"], run.release
        pod_template_hash = release.digest[-10:]
        values = {
            "{{args.run}}": pod_template_hash,
            "{{args.change-request}}": release.request.label,
        }
        condition = f'result == "{self.send(web["url"], web["body"], values).json()["decision"]}"'
        if condition != self.metric["successCondition"]:
            return "rejected" if condition == self.metric["failureCondition"] else "waiting"
        self.deployed.append(release.tag)
        if result not in self.unreported:
            body = f'{{"run": "{pod_template_hash}", "result": "succeeded"}}'
            self.send(f"{web['url']}result/", body)
        return "ended"

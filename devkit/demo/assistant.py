"""The support assistant: an LLM application with a prompt change that awaits approval."""

import io
import json
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from catalog.actions.protect_production import protect_production
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import ArtifactKind, ArtifactVersion, Environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from devkit.demo.pipeline import approve_as
from devkit.demo.service import DemoService, SharedSetup
from devkit.demo.users import EMAIL_DOMAIN, create_developer_team
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.models import ChangeRequest
from releases.policy_presets import get_or_create_preset_policy

_PROMPT: Final = """\
You are the support assistant of a retail bank.
Answer in the customer's language, in at most {length} sentences.
Never promise refunds. {handoff}
Never ask for a PIN or password.

Question: {{{{question}}}}"""


class _Assistant(DemoService):
    def set_target(self, environment: Environment) -> None:
        set_target(environment, TargetSpec(executor="manual"), by=self.shared.users["admin"])

    def register(
        self, name: str, kind: ArtifactKind, version: str, **definition: Any
    ) -> ArtifactVersion:
        author = self.shared.users["dana"]
        return register_artifact_version(
            self.ci.project,
            artifact=name,
            kind=kind,
            version=version,
            definition=definition,
            authors=[{"name": author.full_name, "email": f"{author.username}@{EMAIL_DOMAIN}"}],
            by=self.ci.account,
        )[0]

    def register_prompt(self, version: str, temperature: float, **text: str) -> ArtifactVersion:
        return self.register(
            "support-prompt",
            ArtifactKind.PROMPT,
            version,
            template=_PROMPT.format(**text),
            model_config={"temperature": temperature, "max_tokens": 400},
        )

    def evaluate_and_request(
        self, version: str, items: list[ArtifactVersion], notes: str, *, cases: int
    ) -> ChangeRequest:
        """Create a release, upload its promptfoo results and request it in production."""
        release = self.ci.create_release(version, *items, notes=notes)
        metrics = {"testPassCount": cases, "testFailCount": 0, "testErrorCount": 0}
        prompts = [{"label": "support-prompt", "provider": "chat-model", "metrics": metrics}]
        report = json.dumps({"evalId": f"eval-{version}", "results": {"prompts": prompts}})
        add_evidence(
            release,
            kind="model_tests",
            stream=io.BytesIO(report.encode()),
            file_name="promptfoo.json",
            by=self.ci.account,
        )
        return self.ci.submit_request(release, self.regions[0])


def get_assistant_steps(
    get_shared: Callable[[], SharedSetup],
) -> Iterator[tuple[str, timedelta, Callable[[], object]]]:
    """Yield the step's title, age and function."""
    yield "LLM application", timedelta(minutes=9), lambda: request_prompt_change(get_shared())


def request_prompt_change(shared: SharedSetup) -> ChangeRequest:
    """Create the project, deploy its first release, and request a change of the prompt."""
    users = shared.users
    service = _Assistant(
        shared,
        "support-assistant",
        create_developer_team("customer-care", users),
        description="Answers customers' questions. Consists of an API, a prompt and a hosted model.",
    )
    policy = get_or_create_preset_policy("llm-application", by=users["rashid"])
    activate_policy(service.regions[0], policy, by=users["admin"])
    image = service.ci.build("assistant-api", "1.0.0", users["tom"])
    model = service.register(
        "chat-model",
        ArtifactKind.HOSTED_MODEL,
        "1",
        provider="Example AI",
        model_id="example-chat-2",
        settings={"region": "eu-central"},
        end_of_life=(timezone.now() + timedelta(days=400)).date().isoformat(),
    )
    prompt = service.register_prompt("1", 0.7, length="five", handoff="Refer to the refund policy.")
    first = service.evaluate_and_request(
        "1.0.0", [image, prompt, model], "Launch the assistant.", cases=42
    )
    approve_as(first, users["priya"])
    run_deployment(first.number, worker="worker")
    submit_manual_result(first.deployments.get().pk, result="succeeded", by=users["oskar"])
    protect_production(service.ci.project, by=users["admin"])
    prompt = service.register_prompt(
        "2", 0.2, length="three", handoff="Offer to connect the customer to an agent."
    )
    notes = "Give shorter answers, and pass refund questions to an agent."
    return service.evaluate_and_request("1.1.0", [image, prompt, model], notes, cases=48)

"""Weights & Biases: an automation's webhook, whose payload is a template; this is the one that we ask for.

Variables, access token and signature from https://docs.wandb.ai/models/automations/create-automations/webhook
"""

from collections.abc import Mapping, Sequence
from typing import Final

from integrations.signals.errors import SignalRefused
from integrations.signals.source import Body, Heard, Source, severity_of, texts


class WeightsAndBiases(Source):
    """It tells what happened, and never that it is over: that is so when nobody repeats it."""

    name = "wandb"
    title = "Weights & Biases"
    help = (
        "Add a webhook in the team's settings with the URL {address}, and the token both as its access token "
        "and as its secret. Then create an automation, such as one on a run's metric, with this payload; the "
        "title and the labels are yours to write."
    )
    sample = """\
{
  "event": "${event_type}",
  "project": "${entity_name}/${project_name}",
  "artifact": "${artifact_version_string}",
  "title": "The AUC fell below 0.75",
  "severity": "high",
  "link": "https://wandb.ai/${entity_name}/${project_name}",
  "labels": {"gatehouse_environment": "production", "gatehouse_artifact": "${artifact_collection_name}"}
}"""
    signature = "X-Wandb-Signature"

    def read(self, body: Body, mapping: Mapping[str, str]) -> Sequence[Heard]:
        """Return the one thing that happened."""
        members = texts(body)
        if not (members.get("event") and members.get("project")):
            raise SignalRefused("The payload is another one than this source asks for.")
        labels = texts(body.get("labels"))
        if any("${" in each for each in (*members.values(), *labels.values())):
            raise SignalRefused(
                "A variable of the payload was not filled in: compare its spelling."
            )
        about = members.get("artifact") or members["project"]
        title = members.get("title") or f"{members['event']}: {about}"
        return [
            Heard(
                key=f"{members['event']}/{about}/{title}",
                is_open=True,
                title=title,
                severity=severity_of(members.get("severity")),
                link=members.get("link", ""),
                labels={name: value for name, value in labels.items() if value},
            )
        ]


SOURCE: Final = WeightsAndBiases()

"""Alerts from Weights & Biases automations, using the payload template defined here.

Variables, access token and signature are from
https://docs.wandb.ai/models/automations/create-automations/webhook
"""

from collections.abc import Mapping, Sequence
from typing import Final

from integrations.signals.errors import SignalRefused
from integrations.signals.source import Body, Heard, Source, severity_of, texts


class WeightsAndBiases(Source):
    """Sends no resolution events, so its alerts close when they become stale."""

    name = "wandb"
    title = "Weights & Biases"
    help = (
        "In the team settings, add a webhook with the URL {address}, and use the token as both "
        "its access token and its secret. Then create an automation, for example on a run "
        "metric, with this payload. Adjust the title and labels as needed."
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
        """Return the payload's single alert."""
        fields = texts(body)
        if not (fields.get("event") and fields.get("project")):
            raise SignalRefused(
                "The payload must contain event and project. Use the template shown when the "
                "source was created."
            )
        labels = texts(body.get("labels"))
        if any("${" in text for text in (*fields.values(), *labels.values())):
            raise SignalRefused("The payload contains an unexpanded variable. Check its spelling.")
        subject = fields.get("artifact") or fields["project"]
        title = fields.get("title") or f"{fields['event']}: {subject}"
        return [
            Heard(
                key=f"{fields['event']}/{subject}/{title}",
                is_open=True,
                title=title,
                severity=severity_of(fields.get("severity")),
                link=fields.get("link", ""),
                labels={name: value for name, value in labels.items() if value},
            )
        ]


SOURCE: Final = WeightsAndBiases()

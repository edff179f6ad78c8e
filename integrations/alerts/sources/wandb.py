"""Alerts from Weights & Biases automations, using the payload template defined here.

Variables, access token and signature are from
https://docs.wandb.ai/models/automations/create-automations/webhook
"""

from collections.abc import Mapping, Sequence
from typing import Final

from integrations.alerts.base import (
    AlertPayload,
    AlertSourceType,
    IncomingAlert,
    parse_severity,
    to_string_dict,
)
from integrations.alerts.errors import InvalidAlertPayload


class WeightsAndBiases(AlertSourceType):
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
    signature_header = "X-Wandb-Signature"

    def parse(self, body: AlertPayload, mapping: Mapping[str, str]) -> Sequence[IncomingAlert]:
        fields = to_string_dict(body)
        if not (fields.get("event") and fields.get("project")):
            raise InvalidAlertPayload(
                "The payload must contain event and project. Use the template shown when the "
                "source was created."
            )
        labels = to_string_dict(body.get("labels"))
        if any("${" in text for text in (*fields.values(), *labels.values())):
            raise InvalidAlertPayload(
                "The payload contains an unexpanded variable. Check its spelling."
            )
        subject = fields.get("artifact") or fields["project"]
        title = fields.get("title") or f"{fields['event']}: {subject}"
        return [
            IncomingAlert(
                key=f"{fields['event']}/{subject}/{title}",
                is_open=True,
                title=title,
                severity=parse_severity(fields.get("severity")),
                link=fields.get("link", ""),
                labels={name: value for name, value in labels.items() if value},
            )
        ]


SOURCE: Final = WeightsAndBiases()

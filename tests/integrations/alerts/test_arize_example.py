"""The Arize mapping in the manual handles the manual's payload, which is not verified against Arize."""

import json
import re
from pathlib import Path

from models_registry.models import Finding
from tests.integrations.alerts.test_alerts import Monitor

PAGE = (Path(__file__).parents[3] / "docs/reference/live-state.md").read_text("utf-8")
SECTION = PAGE.split("### Arize\n")[1].split("\n## ")[0]
MAPPING, PAYLOAD = map(json.loads, re.findall(r"```json\n(.*?)```", SECTION, re.DOTALL))


def test_monitor_opens_and_closes_a_finding(cached_scenario):
    arize = Monitor(cached_scenario, name="arize", kind="mapping", mapping=MAPPING)
    assert arize.post(PAYLOAD).status_code == 202
    finding = Finding.objects.get()
    assert finding.environment == cached_scenario.staging
    assert "Prediction drift" in finding.sentence
    for status, state in (("No Data", "open"), ("Healthy", "settled")):
        arize.post({"monitor": PAYLOAD["monitor"] | {"status": status}})
        assert Finding.objects.get().state == state
    assert arize.post({"id": "m-17"}).status_code == 400

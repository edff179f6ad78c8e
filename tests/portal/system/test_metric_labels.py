"""Rewording the status page must not change the labels that alert rules match."""

import pytest

from portal.system.metric_labels import get_metric_label
from portal.system.registry import get_component_groups


def test_group_labels_keep_their_released_values():
    assert {get_metric_label(group.title) for group in get_component_groups()} >= {
        "Processes", "Queues", "Clusters", "Model registries", "Audit log", "Messages and webhooks",
        "CI systems, forges and tickets", "Disk", "Backups", "Certificates and tokens",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("name", "label"),
    [
        ("Background tasks", "Work for any worker"),
        ("Streaming to Splunk", "Copy to Splunk"),
        ("Evidence packs", "Evidence packs"),
    ],
)
def test_component_labels_keep_their_released_values(name, label):
    assert get_metric_label(name) == label

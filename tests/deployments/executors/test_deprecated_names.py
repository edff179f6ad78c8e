"""Names that custom executors written for version 0.2 use remain available."""

import pytest

from common.leases import LeaseLost
from deployments import models
from deployments.executors import port, work


@pytest.mark.parametrize(
    ("namespace", "old_name", "replacement"),
    [
        (models, "StepVerb", models.StepType),
        (port, "DefiniteNo", port.PermanentError),
        (port, "NoAnswer", port.TransientError),
        (work, "LeaseLost", LeaseLost),
        (work, "MayNotGoOn", work.DeploymentBlocked),
        (work.Work, "out_of_time", work.Work.is_past_deadline),
        (work.Work, "has_changed_something", work.Work.may_have_applied),
        (work.Work, "still_leased", work.Work.check_lease),
        (work.Work, "everything_is_rolled_out", work.Work.start_verification),
    ],
)
def test_deprecated_name_refers_to_its_replacement(namespace, old_name, replacement):
    assert getattr(namespace, old_name) is replacement

"""The help texts of the deployment target form."""

import pytest

from deployments.forms import DeploymentTargetForm

pytestmark = pytest.mark.core


def test_field_of_many_executors_does_not_list_them(db):
    fields = DeploymentTargetForm().fields
    assert fields["namespace"].help_text.startswith("The namespace")
    assert fields["helm_release"].help_text.startswith("Helm: ")

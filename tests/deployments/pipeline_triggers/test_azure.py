"""What is particular to the Azure Pipelines trigger."""

import pytest

from deployments.models import Dispatch
from tests.deployments.pipeline_triggers.scenario import sweep_after
from tests.integrations.ci_gates.test_clearance import approved


@pytest.fixture
def kind():
    return "azure"


def test_run_gets_the_request_and_its_end_is_noticed(world, tool):
    request = approved(world)
    sweep_after()
    [run] = tool.runs
    assert run["templateParameters"] == {
        "request": request.label,
        "environment": "staging",
        "dispatch_id": f"gatehouse-{Dispatch.objects.get().key}",
    }
    tool.state("completed", "canceled")
    sweep_after()
    dispatch = Dispatch.objects.get()
    assert (dispatch.state, dispatch.url) == ("failed", run["_links"]["web"]["href"])
    assert "ended in Azure Pipelines: canceled" in dispatch.detail


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        ((203, "<html>Sign in</html>"), "Build (Read & execute)"),
        ((401, ""), "Build (Read & execute)"),
        ((400, {"message": "Unexpected parameter 'dispatch_id'"}), "Unexpected parameter"),
    ],
)
def test_rejected_start_names_its_cause(world, tool, fault, message):
    approved(world)
    tool.faults = [fault]
    sweep_after()
    dispatch = Dispatch.objects.get()
    assert dispatch.state == "failed" and message in dispatch.detail


@pytest.mark.parametrize(
    ("shows_inputs", "is_named", "state"),
    [(True, False, "started"), (False, True, "started"), (False, False, "failed")],
)
def test_lost_response_starts_no_second_run(world, tool, shows_inputs, is_named, state):
    approved(world)
    tool.faults, tool.shows_inputs = ["lost"], shows_inputs
    sweep_after()
    if is_named:
        tool.runs[0]["name"] = f"CR-1 {tool.started[0]}"
    sweep_after(70)
    assert (len(tool.started), Dispatch.objects.get().state) == (1, state)

"""A worker that is killed around the start leaves exactly one run."""

from threading import Event

import pytest

from deployments.models import Dispatch
from deployments.tasks import sweep
from tests.deployments.pipeline_triggers.scenario import add_trigger, pass_time
from tests.deployments.pipeline_triggers.test_dispatch import deploy
from tests.integrations.ci_gates.test_clearance import approved
from tests.portal.pages.sample_project import World
from tests.support.wait import wait_for


@pytest.mark.parametrize("has_started", [False, True])
@pytest.mark.parametrize("kind", ["github", "gitlab_inputs", "azure", "jenkins", "webhook"])
def test_killed_worker_starts_one_run(live_worker, tool, kind, has_started):
    world, answer, killed = World.make(), tool.answer, Event()

    def kill_the_caller(*request):
        tool.answer = answer
        if has_started:
            answer(*request)
        live_worker.kill()
        killed.set()
        return 502, ""

    add_trigger(world.staging, tool, kind)
    tool.answer, request = kill_the_caller, approved(world)
    pass_time(15)
    sweep()
    assert killed.wait(60)

    live_worker.start()
    pass_time(61)
    sweep()
    sweep()
    wait_for(Dispatch.objects.filter(state="started").exists, 60)
    deploy(request)
    assert (len(tool.started), request.deployments.count()) == (1, 1)

"""The worker, sandbox cluster and browser fixtures run real processes."""

import json
import urllib.request

import pytest

from portal.celery import app
from tests.support.wait import wait_for


@pytest.mark.slow
def test_worker_consumes_tasks_and_can_be_killed_and_restarted(
    live_worker,
):
    app.send_task("releases.sweep")
    assert live_worker.wait_until_idle()
    live_worker.kill()
    assert live_worker.alive == []
    app.send_task("releases.sweep")
    assert not live_worker.wait_until_idle(seconds=0.5)
    live_worker.start()
    assert live_worker.wait_until_idle()


def test_sandbox_cluster_responds_until_killed(sandbox_cluster):
    with urllib.request.urlopen(f"{sandbox_cluster.url}/version") as response:  # noqa: S310 -- our own server
        assert json.load(response)["gitVersion"]
    sandbox_cluster.kill()
    with pytest.raises(OSError, match="refused"):
        urllib.request.urlopen(f"{sandbox_cluster.url}/version")  # noqa: S310 -- our own server


def test_wait_for_reports_last_value_on_timeout():
    with pytest.raises(AssertionError, match="Last value: 0"):
        wait_for(lambda: 0, seconds=0.01, every=0.001)


@pytest.mark.browser
def test_browser_opens_sign_in_page_and_runs_axe(page):
    from tests.support.browser import axe_violations  # noqa: PLC0415 -- needs Playwright

    page.goto("/accounts/login/")
    assert page.locator("input[type=password]").count() == 1
    assert axe_violations(page) == []

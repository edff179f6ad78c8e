"""The incidents on a pipeline target."""

from contextlib import closing

import pytest

from tests.journeys.incidents import next_morning, regions, scenarios, security_updates
from tests.journeys.incidents.people import People
from tests.journeys.incidents.pipeline import PipelineService

pytestmark = [pytest.mark.no_rerun, pytest.mark.timeout(1800)]


def test_developer_on_call_ends_each_incident(reader):
    with closing(PipelineService(People(reader), "orders")) as service:
        service.set_up()
        scenarios.play(
            service,
            scenarios.bad_release,
            scenarios.script_fails_halfway,
            scenarios.runner_is_killed,
            scenarios.script_hangs,
            scenarios.two_bad_releases,
            scenarios.freeze_and_lock,
            scenarios.rollback_fails,
            scenarios.undo_a_rollback,
            scenarios.bad_configuration_commit,
            scenarios.emergency_while_colleagues_sleep,
            scenarios.manual_fix,
            scenarios.gatehouse_is_down,
            scenarios.ci_is_down,
            scenarios.alert_requests_a_rollback,
            scenarios.revert_next_morning,
            scenarios.approved_fix_waits_for_the_pin,
        )

        # 14 immediate rollbacks, an emergency change and two manual fixes.
        next_morning.review_everything(service, 17)
        next_morning.check_environment(service, "v20.1")
        # Only v0.1, v0.2, v14.0, v15.1, v19.0, v19.2 and v20.1 needed no rollback or fix.
        # v5.0 also counts as a success, because a rollback marks only the running version.
        next_morning.check_dora(service, deployments=21, attempts=24, failures=16)
        assert next_morning.read_change_report(service) == {
            "promotion succeeded": "v0.1 v0.2 v1.0 v5.0 v5.1 v6.0 v7.0 v8.0 v9.0 v13.0 v14.0 v15.0 "
            "v15.1 v16.0 v18.0 v19.0 v19.1 v19.2 v20.0 v20.1",
            "promotion failed": "v2.0",
            "promotion errored": "v3.0 v4.0",
            "rollback succeeded": "v0.2 " * 8 + "v8.0 v8.0 v8.0 v15.1 v15.1 v19.0 v19.2",
            "rollback failed": "v0.2",
            "emergency succeeded": "v13.1",
            "outside": "app.bin app.bin",
        }


def test_regions_are_rolled_back_together_and_a_hotfix_skips_staging(reader):
    with closing(PipelineService(People(reader), "billing")) as service:
        service.set_up(", ".join(["staging", *regions.REGIONS]))
        regions.release_to(service, "v12.0", regions.REGIONS)
        regions.bad_release_stops_spreading(service, "v12.0")
        regions.roll_back_everywhere(service, "v12.0")
        regions.hotfix_while_staging_is_ahead(service, "v12.0")

        next_morning.review_everything(service, 5)
        for region, version in zip(regions.REGIONS, ["v12.1", "v12.0", "v12.0"], strict=True):
            next_morning.check_environment(service, version, region)
        next_morning.check_dora(service, deployments=8, attempts=8, failures=4)
        assert next_morning.read_change_report(service) == {
            "promotion succeeded": "v12.0 v12.0 v12.0 v17.0 v17.0 v17.1 v17.1",
            "rollback succeeded": "v12.0 v12.0 v12.0 v12.0",
            "emergency succeeded": "v12.1",
        }


def test_broken_security_update_is_rolled_back_under_soc_2(reader):
    with closing(PipelineService(People(reader), "ledger")) as service:
        service.set_up(preset="soc-2")
        security_updates.scan_is_old(service)
        security_updates.both_versions_have_a_cve(service)
        security_updates.only_the_old_version_has_a_cve(service)
        security_updates.waiver_has_expired(service)

        next_morning.check_environment(service, "v11.4")
        next_morning.check_dora(service, deployments=6, attempts=6, failures=4)

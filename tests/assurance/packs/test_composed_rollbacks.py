"""Controls, packs and verifiers accept a rollback to versions from separate releases."""

from deployments.live_state.rollback import roll_back
from tests.assurance.packs.pack_builder import assert_released_verifier_accepts
from tests.assurance.packs.test_cross_review import get_findings
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.releases.team import Team


def test_rollback_with_the_reports_of_its_sources_has_no_exception(pack_builder, tmp_path):
    team = Team(2)
    for artifact, by in (("api", team.ann), ("worker", team.ben)):
        request = team.request(team.build(by.username, artifact=artifact, report=None), by=by)
        team.upload(request.release)
        team.ship(team.refresh(request))
    team.ship(team.request(team.build("ann"), team.build("ann", artifact="worker")))
    rollback = team.ship(roll_back(team.production, reason="Errors.", by=team.ann))
    assert (len(rollback.release.sources), rollback.tests) == (2, "passed")
    for check in (
        "makers-did-not-sign",
        "production-changes-approved",
        "tests-passed",
        "evidence-attached",
    ):
        assert get_findings(check) == []
    assert_verified(pack_builder, tmp_path)
    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)

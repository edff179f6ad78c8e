"""A promotion that was approved before the incident does not bring the bad release back."""

from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.stop_deployment import stop_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.withdraw import withdraw
from releases.clearance import check_clearance


def test_rollback_without_a_run_holds_promotions_but_no_emergency(make_team):
    team = make_team(protected=False)
    team.ship(team.submit())
    set_target(team.production, TargetSpec(executor="pipeline"), by=team.admin)
    promotion, emergency = team.submit(), team.submit(kind="emergency")
    for request in (promotion, emergency):
        team.approve(request, team.ann)
    rollback = team.restore()
    assert check_clearance(promotion).blocked_by == rollback.number
    assert check_clearance(emergency).granted
    withdraw(rollback.number, by=team.ben)
    assert check_clearance(promotion).granted


def test_next_commit_waits_for_an_approver_after_a_stop(team):
    hung, following = team.submit(), team.submit()
    for request in (hung, following):
        team.review(request, team.ann)
    assert team.starts(hung)
    stop_deployment(hung, reason="Hung.", lost=True, submit_rollback=False, by=team.ben)
    assert not team.starts(following)
    assert "stopped" in team.get_risk(team.refresh(following), "refused_commit")["message"]
    team.ship(following)


def test_failed_rollback_keeps_holding_promotions(team):
    team.ship(team.submit())
    promotion = team.submit()
    team.approve(promotion, team.ann)
    rollback = team.restore()
    assert team.starts(rollback)
    submit_manual_result(rollback.deployments.get().pk, result="failed", comment="No.", by=team.ann)
    assert not team.starts(promotion)
    assert "tried to roll it back" in team.refresh(promotion).held_by[0]
    assert team.ship(team.restore()).release == team.first.release

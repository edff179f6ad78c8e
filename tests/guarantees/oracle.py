"""Guarantees G1 to G5 and rule R12, written from the manual, independently of the code that enforces them.

The oracle states what must be true whenever a change is cleared to deploy. Gatehouse may be stricter.
"""

import re
from collections.abc import Iterator
from datetime import timedelta
from itertools import permutations

from tests.guarantees.ledger import Approval, Decision, Ledger, Period, Policy, Request, Rules

MAX_SCAN_AGE = timedelta(hours=72)
RECOVERY_PERIOD = timedelta(hours=72)
RUN_TIMEOUT = timedelta(minutes=30)
ARTIFACT = "payments-api"
COMPANY_CALENDAR_MANAGER = "cora"
POLICY_EDITORS = ["rashid", "rita"]


def find_violations(ledger: Ledger, number: int) -> list[str]:
    """Return the reasons why the change request must not deploy now."""
    return [
        *_check_turn(ledger, number),
        *find_calendar_violations(ledger, number),
        *find_approval_violations(ledger, number),
    ]


def find_calendar_violations(ledger: Ledger, number: int) -> list[str]:
    return [*_check_calendar(ledger, ledger.requests[number]), *_check_train(ledger, number)]


def find_approval_violations(ledger: Ledger, number: int) -> list[str]:
    request = ledger.requests[number]
    violations = [*_check_alert(ledger, request), *_check_promoted_content(ledger, request)]
    for policy in ledger.policies:
        violations += _check_gates(ledger, request, policy)
        violations += _check_approvals(ledger, request, policy)
    if ledger.in_progress != number:
        violations += _check_risks(ledger, request)
    return violations


def find_promotion_violations(ledger: Ledger, request: Request) -> list[str]:
    """Return the reasons why the request must not have been opened automatically."""
    reasons = {
        "G3: auto-promotion is off": not ledger.auto_promotes,
        "G4: the content is quarantined": request.build in ledger.quarantined,
    }
    violations = [reason for reason, applies in reasons.items() if applies]
    return [*violations, *_check_promoted_content(ledger, request)]


def get_effective_kind(ledger: Ledger, request: Request) -> str:
    """Only a return to an earlier state is a rollback."""
    was_deployed = any(earlier.build is request.build for earlier in ledger.deployed)
    return "promotion" if request.kind == "rollback" and not was_deployed else request.kind


def is_standard(ledger: Ledger, request: Request) -> bool:
    if request.kind != "promotion" or not ledger.deployed:
        return False
    if request.build is ledger.running:
        return True
    if request.build in ledger.rejected | ledger.rolled_back:
        return False
    old = re.fullmatch(r"(\d+\.\d+)\.(\d+)(-.*)?", ledger.deployed[-1].label)
    new = re.fullmatch(r"(\d+\.\d+)\.(\d+)", request.label)
    return bool(old and new and old[1] == new[1] and int(new[2]) >= int(old[2]))


def restores_recent_state(ledger: Ledger, request: Request) -> bool:
    if request.kind != "rollback" or request.build in ledger.rolled_back:
        return False
    ends = [*(row.deployed_at for row in ledger.deployed[1:]), ledger.now]
    has_started = ledger.requests.get(ledger.in_progress) is request
    return any(
        row.build is request.build and (has_started or ledger.now - end <= RECOVERY_PERIOD)
        for row, end in zip(ledger.deployed, ends, strict=False)
    )


def is_immediate(ledger: Ledger, request: Request, policy: Policy) -> bool:
    delegated = {role for _, role in ledger.get_delegated_roles(request.requester)}
    is_on_call = "on-call" in {*ledger.roles.get(request.requester, ()), *delegated}
    return policy.has_immediate_rollback and is_on_call and restores_recent_state(ledger, request)


def find_restrictions(ledger: Ledger, kind: str) -> set[str]:
    """Return the names of the freezes, locks and closed change windows that apply now."""
    periods = [period for period in ledger.periods if applies_to_tier(period, ledger.tier)]
    active = [period for period in periods if period.starts_at <= ledger.now < period.ends_at]
    names = {
        period.name for period in active if period.kind != "window" and kind not in period.exempts
    }
    for is_company_wide, name in [(True, "company windows"), (False, "project windows")]:
        windows = [
            period
            for period in periods
            if period.kind == "window" and period.is_company_wide == is_company_wide
        ]
        if kind == "promotion" and windows and not any(window in active for window in windows):
            names.add(name)
    return names


def find_overridable(ledger: Ledger, user: str) -> frozenset[str]:
    """Return the current restrictions that the user's override can cover."""
    company = {period.name for period in ledger.periods if period.is_company_wide}
    forbidden = set() if user == COMPANY_CALENDAR_MANAGER else company | {"company windows"}
    return frozenset(find_restrictions(ledger, "promotion") - forbidden)


def find_escaped_rules(ledger: Ledger, user: str, tier: str) -> list[str]:
    """Return the freezes and windows that a new tier escapes although the user may not change them."""
    return [
        f"G3: escapes {period.name}"
        for period in ledger.periods
        if ledger.now < period.ends_at
        and applies_to_tier(period, ledger.tier)
        and not applies_to_tier(period, tier)
        and not may_change_period(ledger, user, period)
    ]


def applies_to_tier(period: Period, tier: str) -> bool:
    return not period.tiers or tier in period.tiers


def may_change_period(ledger: Ledger, user: str, period: Period) -> bool:
    if period.is_company_wide:
        return user == COMPANY_CALENDAR_MANAGER
    roles = ledger.roles[user] | {role for _, role in ledger.get_delegated_roles(user)}
    return bool(roles & {"release-manager", "project-admin"})


def is_weaker(new: Policy, old: Policy) -> bool:
    fewer_approvers = any(dict(new.rules).get(role, 0) < count for role, count in old.rules)
    drops_passkey = old.requires_passkey and not new.requires_passkey
    drops_conditions = bool(old.rules_for_new_builds) and not new.rules_for_new_builds
    if new.has_immediate_rollback and not old.has_immediate_rollback:
        return True
    return fewer_approvers or drops_conditions or drops_passkey or not old.gates <= new.gates


def _check_turn(ledger: Ledger, number: int) -> Iterator[str]:
    if ledger.requests[number].is_closed:
        yield "G1: the request is closed"
    if ledger.in_progress in {None, number}:
        return
    cleared_at = ledger.requests[ledger.in_progress].run_cleared_at
    if cleared_at is None or ledger.now - cleared_at < RUN_TIMEOUT:
        yield "G1: another deployment is in progress"


def _check_calendar(ledger: Ledger, request: Request) -> Iterator[str]:
    kind = get_effective_kind(ledger, request)
    overridden = {
        name
        for override in request.overrides
        if not (override.was_protected and override.user == request.requester)
        for name in override.restrictions
    }
    for name in sorted(find_restrictions(ledger, kind) - overridden):
        yield f"G1: {name} blocks a {kind}"
    if request.not_before and ledger.now < request.not_before:
        yield "G1: it is scheduled for later"
    if ledger.is_pinned and kind == "promotion":
        yield "G1: the environment is pinned"
    if request.build in ledger.quarantined:
        yield "G1: the content is quarantined"


def _check_train(ledger: Ledger, number: int) -> Iterator[str]:
    """A member starts only in a running train, after the earlier stages have deployed and baked."""
    train = ledger.requests[number].train
    if train is None or ledger.in_progress == number:
        return
    is_held = train.is_held or (train.starts_at and ledger.now < train.starts_at)
    if is_held and number not in train.started:
        yield "G1: the train is paused, has ended or has not started"
    position = next(index for index, stage in enumerate(train.stages) if number in stage)
    for earlier in {other for stage in train.stages[:position] for other in stage} - train.skipped:
        deployed_at = ledger.requests[earlier].deployed_at
        if deployed_at is None or ledger.now < deployed_at + train.bake_time:
            yield f"G1: CR-{earlier} is in an earlier stage and has not deployed and baked"


def _check_gates(ledger: Ledger, request: Request, policy: Policy) -> Iterator[str]:
    is_rollback = get_effective_kind(ledger, request) == "rollback"
    for gate in sorted(policy.gates):
        report = request.build.reports.get(gate)
        is_expired = report and gate == "scan" and ledger.now - report.uploaded_at > MAX_SCAN_AGE
        is_unknown = report is None or (is_expired and not is_rollback)
        if not is_unknown and not report.problems:
            continue
        if _may_restore_despite(ledger, request, policy, gate):
            continue
        waivers = [
            waiver
            for waiver in request.waivers
            if waiver.gate == gate
            and ledger.now < waiver.expires_at
            and (policy is ledger.policy or waiver.user in POLICY_EDITORS)
            and not _is_involved(ledger, request, waiver)
        ]
        if not any(_covers(waiver.problems, report, is_expired) for waiver in waivers):
            yield f"G5: no valid waiver covers the {gate} gate of {policy.name}"


def _may_restore_despite(ledger: Ledger, request: Request, policy: Policy, gate: str) -> bool:
    """A vulnerability or an earlier waiver does not block the rollback to a recent good state."""
    report = request.build.reports.get(gate)
    was_waived = any(
        waiver.gate == gate and _covers(waiver.problems, report, is_expired=False)
        for other in ledger.requests.values()
        if other.build is request.build
        for waiver in other.waivers
    )
    is_accepted = is_immediate(ledger, request, policy) or any(
        approval.user != request.requester for approval in request.approvals
    )
    is_vulnerable = gate == "scan" and report is not None
    return restores_recent_state(ledger, request) and (is_vulnerable or was_waived) and is_accepted


def _covers(waived: frozenset[str] | None, report, is_expired) -> bool:
    if waived is None:
        return report is None or is_expired
    return report is not None and report.problems <= waived


def _check_alert(ledger: Ledger, request: Request) -> Iterator[str]:
    if request.alert is None:
        return
    if not request.alert.is_firing:
        yield "G4: the alert that requested this rollback is resolved"
    if request.alert.artifact not in {"", ARTIFACT}:
        yield "G4: the alert is about another artifact"
    if request.alert.started_under is not ledger.running:
        yield "G4: the alert started under other content"


def _check_promoted_content(ledger: Ledger, request: Request) -> Iterator[str]:
    if not request.is_auto_promoted or request.build is ledger.running:
        return
    if request.build in ledger.rejected | ledger.rolled_back:
        yield "G4: rejected or rolled-back content is promoted automatically"
    if ledger.running and ledger.running.number > request.build.number:
        yield "G4: an older build is promoted automatically"


def _check_approvals(ledger: Ledger, request: Request, policy: Policy) -> Iterator[str]:
    if is_immediate(ledger, request, policy):
        return
    special = {"emergency": policy.emergency_rules, "rollback": policy.rollback_rules}
    rules = special.get(get_effective_kind(ledger, request))
    rules = _select_ordinary_rules(ledger, request, policy) if rules is None else rules
    valid = {
        approval.user: approval
        for approval in request.approvals
        if _is_current(ledger, request, approval)
        and not _is_involved(ledger, request, approval)
        and (approval.reauthentication == "passkey" or not policy.requires_passkey)
    }
    is_return = request.kind == "rollback" and request.build in ledger.rolled_back
    if is_return and not request.approvals and (policy.rules or any(special.values())):
        yield "G4: the return to a rolled-back state has no approval"
    if not _is_met(ledger, rules, list(valid.values())):
        yield f"G2: {policy.name} requires {rules}; valid approvals: {sorted(valid)}"


def _check_risks(ledger: Ledger, request: Request) -> Iterator[str]:
    """Recovery does not wait for later risks, and content that runs introduces none."""
    has_rules = any(policy.rules for policy in ledger.policies)
    if request.kind != "promotion" or request.build is ledger.running or not has_rules:
        return
    accepted = {
        resource
        for approval in request.approvals
        if _is_current(ledger, request, approval) and not _is_involved(ledger, request, approval)
        for resource in approval.deleted_resources
    }
    for resource in sorted(request.build.deleted_resources - accepted):
        yield f"R12: no approver accepted the deletion of {resource}"


def _select_ordinary_rules(ledger: Ledger, request: Request, policy: Policy) -> Rules:
    """Rules with a matching condition apply to standard changes too."""
    rules = () if policy.allows_standard_patches and is_standard(ledger, request) else policy.rules
    if request.build is ledger.running:
        return rules
    scan = request.build.reports.get("scan")
    return (
        *rules,
        *policy.rules_for_new_builds,
        *(() if scan and not scan.problems else policy.rules_for_waived_scans),
    )


def _is_current(ledger: Ledger, request: Request, approval: Approval) -> bool:
    """Nothing that was reviewed has changed, and nothing newer was deployed in the meantime.

    A rollback's approval outlasts the deployment that was in progress when it was given.
    """
    running = ledger.running
    expected = approval.deploying if request.kind == "rollback" else None
    overtaken = running not in {None, approval.running, expected} and running.number > max(
        request.build.number, approval.running.number if approval.running else 0
    )
    return approval.reviewed == ledger.get_reviewed_inputs(request.build) and not overtaken


def _is_involved(ledger: Ledger, request: Request, decision: Decision) -> bool:
    build = request.build
    involved = {request.requester, request.release_creator}
    involved |= {build.reports[gate].uploaded_by for gate in ledger.gates & build.reports.keys()}
    if all(earlier.build.number < build.number for earlier in ledger.deployed):
        involved.add(build.author)
    return bool(involved & _get_identities(decision))


def _get_identities(decision: Decision) -> set[str]:
    return {decision.user, *(absent for absent, _ in decision.delegated_roles)}


def _is_met(ledger: Ledger, rules: Rules, approvals: list[Approval]) -> bool:
    """Try every assignment of approvals to seats. A user and their delegate fill one seat."""
    seats = [role for role, count in rules for _ in range(count)]
    return any(
        all(_has_role(ledger, approval, role) for approval, role in zip(chosen, seats, strict=True))
        and not any(one.user in _get_identities(other) for one, other in permutations(chosen, 2))
        for chosen in permutations(approvals, len(seats))
    )


def _has_role(ledger: Ledger, approval: Approval, role: str) -> bool:
    delegated = {delegated_role for _, delegated_role in approval.delegated_roles}
    return role in ledger.roles[approval.user] | delegated

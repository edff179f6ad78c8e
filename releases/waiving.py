"""Which gates are waived: what they say stays, and they let through until the waiver ends.

Whoever made the change or the evidence accepts nothing about it. That is asked each time, since a waiver for
an artifact version also meets changes that others ask for later.
"""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import datetime
from typing import Final

from django.db.models import Q

from releases.findings import KNOWN_AUTHORS, GateFinding
from releases.models import ChangeRequest, Waiver
from releases.outcomes import GateVerdict
from releases.policy_document import is_baseline_name

NEVER_WAIVED: Final = frozenset({KNOWN_AUTHORS})
"""Without it nobody could be kept from signing their own change; a policy may allow unknown authors."""


def can_be_waived(gate: str) -> bool:
    """Return whether a waiver can cover the gate. Projects cannot waive a baseline's gates."""
    return gate not in NEVER_WAIVED and not is_baseline_name(gate)


def with_waivers(
    findings: Sequence[GateFinding],
    change_request: ChangeRequest,
    made_it: Mapping[int, str],
    at: datetime,
) -> list[GateFinding]:
    """Return the findings with those replaced that somebody waived; no query where all let through.

    Args:
        made_it: account → what they did in this change.
    """
    blocking = [each for each in findings if not each.lets_through]
    if not blocking:
        return list(findings)
    waivers = _standing(change_request, blocking, made_it, at)
    return [_waived(each, waivers) if not each.lets_through else each for each in findings]


def evidence_makers(finding: GateFinding) -> AbstractSet[int]:
    """Return who sent what the gate was read from."""
    rows = [*finding.reports.rows, *([finding.evidence] if finding.evidence else [])]
    return {row.added_by_id for row in rows}


def _standing(
    change_request: ChangeRequest,
    blocking: Sequence[GateFinding],
    made_it: Mapping[int, str],
    at: datetime,
) -> list[Waiver]:
    versions = {each.item.artifact_version_id for each in blocking if each.item}
    concerned = Q(change_request=change_request.pk, artifact_version=None) | Q(
        environment=change_request.environment_id, artifact_version__in=versions
    )
    found = Waiver.objects.standing(at).filter(concerned).exclude(waived_by__in=list(made_it))
    return list(found.order_by("-expires_at", "-pk"))


def _waived(finding: GateFinding, waivers: Sequence[Waiver]) -> GateFinding:
    """Return the finding under the waiver that lasts longest, if there is one."""
    version = finding.item.artifact_version_id if finding.item else None
    makers = evidence_makers(finding)
    for waiver in waivers:
        meant = waiver.gate == finding.gate and waiver.artifact_version_id in {None, version}
        if meant and can_be_waived(finding.gate) and waiver.waived_by_id not in makers:
            ends = [waiver.expires_at, finding.runs_out_at]
            return finding._replace(
                outcome=replace(finding.outcome, outcome=GateVerdict.WAIVED),
                waiver=waiver,
                waived_outcome=finding.outcome.outcome,
                runs_out_at=min(end for end in ends if end is not None),
            )
    return finding

"""The rows of the risk list."""

from dataclasses import replace
from typing import NamedTuple

from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.tabs import PageTabs
from releases.reasons import Reason
from releases.reasons.findings import get_ids
from releases.reasons.stored import get_unaccepted_risk
from releases.records.notes import describe_reviewers


class RiskRow(NamedTuple):
    risk: Reason
    reviewers: str
    needs_acceptance: bool


def build_risk_rows(detail: ChangeRequestDetail, tabs: PageTabs) -> list[RiskRow]:
    request = detail.change_request
    names = {request.requested_by_id: request.requested_by.display_name}
    names |= {row.person_id: row.person_name for row in detail.approvals}
    reason = get_unaccepted_risk(request)
    unaccepted = set(reason.params["finding_ids"] if reason else ())
    return [
        RiskRow(
            replace(risk, url=tabs.resolve(risk.url)),
            describe_reviewers(risk, names),
            needs_acceptance=bool(get_ids(risk.findings) & unaccepted),
        )
        for risk in detail.risks
    ]

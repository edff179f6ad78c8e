"""The risks of one change request, as a fragment for a train's review page."""

from typing import Any, Final

from portal.views.change_requests import ChangeRequestPage

MAX_LISTED_VULNERABILITIES: Final = 5


class RiskSummaryFragment(ChangeRequestPage):
    """``/change-requests/CR-12/risks/``."""

    template_name = "trains/risks.html"

    def get_context(self) -> dict[str, Any]:
        detail = self.load_detail()
        risks, scans = detail.risks, detail.vulnerabilities
        named = {name for risk in risks for name in risk.params.get("named_ids", ())}
        rows = [*scans.new, *scans.others]
        unnamed = [row for row in rows if row.flaw.id not in named]
        return {
            "risks": risks,
            "scans": scans,
            "has_vulnerabilities": bool(rows),
            "vulnerabilities": unnamed[:MAX_LISTED_VULNERABILITIES],
        }

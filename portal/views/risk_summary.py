"""The risks of one change request, as a fragment for a train's review page."""

from typing import Any, Final

from portal.change_requests.comparisons import build_comparison_panels
from portal.change_requests.risks.collect import collect_risks
from portal.change_requests.vulnerabilities import summarize_vulnerabilities
from portal.views.change_requests import ChangeRequestPage
from releases.risks.risk import get_stored_risks

MAX_LISTED_VULNERABILITIES: Final = 5


class RiskSummaryFragment(ChangeRequestPage):
    """``/change-requests/CR-12/risks/``."""

    template_name = "trains/risks.html"

    def get_context(self) -> dict[str, Any]:
        detail = self.load_detail()
        stored = get_stored_risks(detail.change_request)
        risks = collect_risks(detail, stored, build_comparison_panels(detail))
        shown = [risk.message for risk in risks]
        scans = summarize_vulnerabilities(detail)
        rows = [*scans.new, *scans.others]
        unnamed = [row for row in rows if not any(f"{row.flaw.id} in " in text for text in shown)]
        return {
            "risks": risks,
            "scans": scans,
            "has_vulnerabilities": bool(rows),
            "vulnerabilities": unnamed[:MAX_LISTED_VULNERABILITIES],
        }

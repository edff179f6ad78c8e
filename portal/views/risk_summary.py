"""The risks of one change request, as a fragment for a train's review page."""

from typing import Any, Final

from portal.change_requests.comparisons import build_comparison_panels
from portal.change_requests.risks import collect_risks
from portal.change_requests.tab_risks import find_tab_risks
from portal.change_requests.vulnerabilities import summarize_vulnerabilities
from portal.views.change_requests import ChangeRequestPage

MAX_LISTED_VULNERABILITIES: Final = 5


class RiskSummaryFragment(ChangeRequestPage):
    """``/change-requests/CR-12/risks/``. The review page shows the request's warnings itself."""

    template_name = "trains/risks.html"

    def get_context(self) -> dict[str, Any]:
        detail = self.load_detail()
        risks = [*collect_risks(detail), *find_tab_risks(detail, build_comparison_panels(detail))]
        messages = (risk.message for risk in risks)
        shown = [text for text in messages if text not in detail.change_request.notices]
        scans = summarize_vulnerabilities(detail)
        rows = [*scans.new, *scans.others]
        unnamed = [row for row in rows if not any(f"{row.flaw.id} in " in text for text in shown)]
        return {
            "risks": shown,
            "scans": scans,
            "has_vulnerabilities": bool(rows),
            "vulnerabilities": unnamed[:MAX_LISTED_VULNERABILITIES],
        }

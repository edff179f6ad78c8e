"""Gates: CEL rules over evidence, item, release and environment (docs/adr/0005)."""

from releases.gates.evaluate import combine_outcomes as combine_outcomes
from releases.gates.evaluate import evaluate_for_items as evaluate_for_items
from releases.gates.evaluate import evaluate_gate as evaluate_gate
from releases.gates.gate import Gate as Gate
from releases.gates.gate import GateArtifactSelector as GateArtifactSelector
from releases.gates.gate import GateContext as GateContext
from releases.gates.gate import GateFailureAction as GateFailureAction
from releases.gates.gate import GateItem as GateItem
from releases.gates.gate import GateOutcome as GateOutcome
from releases.gates.gate import GateReport as GateReport
from releases.gates.multi_report import evaluate_on_reports as evaluate_on_reports

"""The exception that parsers raise for an invalid report."""

from common.errors import InvalidInput


class EvidenceRefused(InvalidInput):
    """The uploaded report is not valid evidence."""

    code = "evidence_refused"


class EvidenceRejected(EvidenceRefused):
    """The file is not a valid report of its kind. The message describes the problem.

    Unlike an inconclusive report, a rejected report is not stored.
    """

    def __init__(
        self,
        sentence: str,
        *,
        fields: dict[str, list[str]] | None = None,
        extra: dict[str, object] | None = None,
    ) -> None:
        super().__init__(sentence, fields=fields or {"file": [sentence]}, extra=extra)


class InvalidJson(EvidenceRejected):
    """The text is not acceptable JSON. ``problem`` completes a sentence about it."""

    def __init__(self, problem: str) -> None:
        super().__init__(f"The report {problem}")
        self.problem = problem

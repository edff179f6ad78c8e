"""The codes of the messages on a model version.

Each code is stored with a copy of its message. 0.6.0 replaces a message without its code, also during
a rolling upgrade, and the copy reveals that.
"""

from enum import StrEnum
from typing import Final, Literal

from django.db.models import F, Q, TextField, Value
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce
from django.db.models.lookups import Exact

type MessageField = Literal["mismatch", "digest_sentence", "metric_remarks", "metrics_error"]


class VersionProblem(StrEnum):
    """What a message reports, where code depends on it."""

    UNREADABLE_FILES = "unreadable_files"
    """A mismatch that may be an outage of the artifact store, so it is retried sooner."""
    PROMPT_EDITED = "prompt_edited"
    NO_MODEL_AT_SOURCE = "no_model_at_source"
    STORE_ERROR = "store_error"
    """At the last import attempt, the registry could not read the files itself."""
    SOURCE_GONE = "source_gone"
    UNCORRECTED_METRICS = "uncorrected_metrics"
    ACCESS_DENIED = "access_denied"
    """The account lacked a privilege to read the metrics, and no read has succeeded since."""

    @property
    def field(self) -> MessageField:
        """The field that has the message."""
        return _FIELDS[self]


_FIELDS: Final[dict[VersionProblem, MessageField]] = {
    VersionProblem.UNREADABLE_FILES: "mismatch",
    VersionProblem.PROMPT_EDITED: "mismatch",
    VersionProblem.NO_MODEL_AT_SOURCE: "digest_sentence",
    VersionProblem.STORE_ERROR: "digest_sentence",
    VersionProblem.SOURCE_GONE: "metric_remarks",
    VersionProblem.UNCORRECTED_METRICS: "metric_remarks",
    VersionProblem.ACCESS_DENIED: "metrics_error",
}
_LEGACY_TEXTS: Final = {
    VersionProblem.UNREADABLE_FILES: "Cannot verify the files of",
    VersionProblem.PROMPT_EDITED: "The text or model configuration of",
    VersionProblem.NO_MODEL_AT_SOURCE: (
        "MLflow cannot load this version, because its run has no files at its source path."
    ),
    VersionProblem.STORE_ERROR: " cannot read the files itself:",
    VersionProblem.SOURCE_GONE: (
        "The run or the logged model was deleted, or the registry's account cannot read it."
    ),
    VersionProblem.UNCORRECTED_METRICS: (
        "These values were imported before 0.5.0 and may belong to another model of the run."
    ),
}


def is_in_legacy_message(problem: VersionProblem, message: str | list[str]) -> bool:
    """Return whether a message of 0.6.0 or earlier reports the problem."""
    text = _LEGACY_TEXTS.get(problem)
    if text is None:
        return False
    return str(message).startswith(text) if problem.field == "mismatch" else text in message


def build_mismatch_filter(problem: VersionProblem) -> Q:
    """Return ``ModelVersion.has_problem`` for a mismatch as a filter."""
    copy = Coalesce(KT("problems__mismatch__message"), Value(""), output_field=TextField())
    is_coded = Q(Exact(copy, F("mismatch")))
    has_code = Q(problems__mismatch__codes__contains=[problem])
    has_legacy_text = Q(mismatch__startswith=_LEGACY_TEXTS[problem])
    return (is_coded & has_code) | (~is_coded & has_legacy_text)

"""One reason, and the base class of reason codes."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from string import Formatter
from typing import Any, Final, Self, Unpack, cast

from django.template.defaultfilters import pluralize

from common.text_lists import join_first
from releases.reasons.findings import RiskFinding, RiskReviewer
from releases.reasons.params import ReasonParams


class Effect(StrEnum):
    """What a reason means for the change."""

    BLOCK = "block"
    WAIT = "wait"
    APPROVAL = "approval"
    RISK = "risk"
    INELIGIBLE = "ineligible"
    NOTICE = "notice"


class Severity(StrEnum):
    """A person must accept a serious risk that the change introduces."""

    SERIOUS = "serious"
    WARNING = "warning"


class Actor(StrEnum):
    """Who can take the next step."""

    NONE = ""
    REQUESTER = "the requester"
    AUTHOR = "an author of the change"
    APPROVER = "an approver"
    CONTRIBUTOR = "an author or approver"
    CARD_AUTHOR = "the model's owner"
    MODEL_OWNER = "the model's owner or trainer"
    CARD_REVIEWER = "a reviewer of the model card"
    VALIDATOR = "a validator"
    DEPLOYER = "a user who can deploy"
    RESPONDER = "a user who is on call or can deploy"
    PROJECT_MANAGER = "a user who manages the project"
    CALENDAR_MANAGER = "a user who manages the calendar of every project that it covers"
    ADMINISTRATOR = "an administrator"


CODES: Final[dict[str, ReasonCode]] = {}
_ERASABLE: Final = ("users", "quote")


class ReasonCode(StrEnum):
    """A stable code, with its meaning, who can act and the usual next step. Call it to build a reason."""

    meaning: str
    actor: Actor
    next_step: str

    def __new__(
        cls, code: str, meaning: str, actor: Actor = Actor.NONE, next_step: str = ""
    ) -> Self:
        if code in CODES:
            raise ValueError(f"The reason code {code} is defined twice.")
        member = CODES[code] = str.__new__(cls, code)
        member._value_ = code
        member.meaning, member.actor, member.next_step = meaning, actor, next_step
        return member

    @property
    def effect(self) -> Effect:
        """The usual effect. A rule may give a reason another one."""
        raise NotImplementedError  # each subclass in codes/ defines it

    def __call__(self, template: str = "", /, **params: Unpack[ReasonParams]) -> Reason:
        """Return a reason. The template defaults to the meaning, and must be a literal.

        ``{names}`` shows the first items of a list, and ``{count:plural}`` or ``{count:plural y,ies}``
        a suffix.
        """
        values = {name: _to_json(value) for name, value in params.items()}
        return Reason(
            self.value, self.effect, template or self.meaning, cast("ReasonParams", values)
        )


@dataclass(frozen=True)
class Reason:
    """A fact about a change request, and what it means for it.

    Attributes:
        params: the template's values, and IDs for clients.
        user_ids: the people whom it names or quotes, in the order of ``params["users"]``.
        advice, actor: a next step for this case and who can take it, instead of the code's.
        findings: what the change introduces of a serious risk. A person must accept each.
        reviewers: the people whose decisions cover those findings.
        audit_text: the wording for the audit log, if ``text`` is not that. It is not stored.
    """

    code: str
    effect: str
    template: str
    params: ReasonParams = field(default_factory=ReasonParams, hash=False)
    user_ids: tuple[int, ...] = ()
    advice: str = ""
    actor: str = ""
    severity: str = Severity.WARNING
    url: str = ""
    label: str = ""
    findings: tuple[RiskFinding, ...] = ()
    reviewers: tuple[RiskReviewer, ...] = ()
    audit_text: str = field(default="", compare=False)

    @property
    def message(self) -> str:
        return _FORMATTER.vformat(self.template, (), self.params)

    @property
    def next_step(self) -> str:
        """Empty if nobody can act. A later version may have stored a code that this one lacks."""
        return self.advice or (CODES[self.code].next_step if self.code in CODES else "")

    @property
    def who(self) -> str:
        """Who can take the next step: the people who are asked to approve, or else a role."""
        missing = self.params.get("required", 0) - self.params.get("given", 0)
        if missing and (names := self.params.get("users")):
            return join_first(names, conjunction="and" if len(names) <= missing else "or")
        role = self.actor or (CODES[self.code].actor if self.code in CODES else Actor.NONE)
        if self.params.get("users_can_act") and self.user_ids:
            return f"{join_first(self.params['users'])} or {role}"
        return role

    @property
    def instruction(self) -> str:
        """Who can act, and how."""
        return f"Next step for {self.who}: {self.next_step}" if self.who else self.next_step

    @property
    def explanation(self) -> str:
        """What every surface says about it."""
        message = self.message
        stop = (
            "." if message[-1:] not in ".!?”" and self.instruction else ""
        )  # after a user's own words
        return f"{message}{stop} {self.instruction}".rstrip()

    @property
    def help_path(self) -> str:
        return f"/help/reference/reasons/#{self.code}"

    @property
    def text(self) -> str:
        """The entry in released text fields, such as ``blocking``, and in approval statements."""
        build = self.params.get("build_url")
        return " ".join(filter(None, (self.message, self.advice, build and f"Build: {build}")))

    @property
    def gate(self) -> str:
        """The name of the gate that it is about; empty if none."""
        return self.params.get("gate", "")

    @property
    def review_problem(self) -> str:
        """Why a code review was not accepted; empty for any other reason."""
        return self.params.get("review_problem", "")

    @property
    def is_serious(self) -> bool:
        return self.severity == Severity.SERIOUS

    def with_advice(self, advice: str | None = None) -> Self:
        """Make a next step part of ``text``; by default, the code's."""
        return replace(self, advice=self.next_step if advice is None else advice)

    def with_link(self, url: str, label: str) -> Self:
        return replace(self, url=url, label=label)

    def with_users(self, names: Mapping[int, str]) -> Self:
        """Name people, given by ID, as ``{users}``."""
        params: ReasonParams = {**self.params, "users": list(names.values())}
        return replace(self, params=params, user_ids=tuple(names))

    def with_effect(self, effect: Effect) -> Self:
        """Only a risk has findings."""
        return replace(self, effect=effect, findings=self.findings if effect == Effect.RISK else ())

    def serious(
        self,
        findings: Iterable[RiskFinding] | None = None,
        *,
        when: bool = True,
        since: datetime | None = None,
    ) -> Self:
        """Make it a serious risk.

        Args:
            findings: those that the change introduces, and that nothing has decided yet. By default,
                the risk is one finding, which its parameters identify.
            since: when that one finding arose.
        """
        if not when:
            return self
        if findings is None:
            identity = {key: value for key, value in self.params.items() if key not in _ERASABLE}
            findings = [RiskFinding.of(self.code, identity, self.user_ids, since=since)]
        return replace(self, severity=Severity.SERIOUS, findings=tuple(dict.fromkeys(findings)))


def list_findings(risks: Iterable[Reason]) -> list[RiskFinding]:
    return list(dict.fromkeys(finding for risk in risks for finding in risk.findings))


def list_finding_ids(risks: Iterable[Reason]) -> list[str]:
    return [finding.id for finding in list_findings(risks)]


class _MessageFormatter(Formatter):
    def format_field(self, value: Any, format_spec: str) -> Any:
        name, _, suffixes = format_spec.partition(" ")
        if name == "plural":
            return pluralize(value, suffixes or "s")
        return join_first(value) if isinstance(value, list) else format(value, format_spec)


_FORMATTER: Final = _MessageFormatter()


def _to_json(value: object) -> Any:
    if isinstance(value, list | tuple):
        return [_to_json(item) for item in value]
    return value if value is None or isinstance(value, int) else str(value)

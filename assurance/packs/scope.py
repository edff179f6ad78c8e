"""The scope of an evidence pack: changes, period, samples and how much of the log."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any, Final, Self

from assurance.packs.errors import PackRequestError
from audit.entries.timestamps import format_utc
from catalog.models import Tier

VERSION: Final = "gatehouse.pack-scope/v1"
MAX_CHANGE_REQUESTS: Final = 10_000
MAX_SAMPLES: Final = 500
DEFAULT_SAMPLE_SIZE: Final = 25
MAX_PURPOSE_LENGTH: Final = 500


class PackMode(StrEnum):
    """How much of the log goes into the pack."""

    PART = "part"
    """The entries in scope, with the tiles that prove them."""
    FULL = "full"
    """Every entry of the log, so that anyone can recompute the lists."""


@dataclass(frozen=True, kw_only=True)
class PackScope:
    """The requested content of a pack.

    Attributes:
        project: A project slug, or None for all.
        environment: An environment name. Requires a project.
        tier: An environment tier, in one project or across all.
        change_requests: Change request numbers, or None for all with an event in the period.
            For a tier or a model, the build sets them.
        model: The name of the one model whose record to export. Requires a project.
        inventory_model: The ID of its inventory record. The request sets it.
        artifact: The model's name in the audit log, if it has versions. The build sets it.
        since: The start of the period, inclusive.
        until: The end of the period, exclusive.
        control: A control whose check results to include, such as ``soc2/CC8.1``.
        samples: The number of changes to sample.
        sampled: Change request numbers to use instead of a random sample.
        purpose: The requester's description of the pack's purpose.
    """

    project: str | None = None
    environment: str | None = None
    tier: str | None = None
    change_requests: tuple[int, ...] | None = None
    model: str | None = None
    inventory_model: int | None = None
    artifact: str | None = None
    since: datetime | None = None
    until: datetime | None = None
    control: str | None = None
    mode: PackMode = PackMode.PART
    samples: int = DEFAULT_SAMPLE_SIZE
    sampled: tuple[int, ...] | None = None
    purpose: str = ""

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> Self:
        """Parse the JSON form that ``document`` returns."""
        sampling = document["samples"]
        return cls(
            project=document["project"],
            environment=document["environment"],
            tier=document.get("tier"),
            change_requests=_to_tuple(document["change_requests"]),
            model=document.get("model"),
            inventory_model=document.get("inventory_model"),
            artifact=document.get("artifact"),
            since=_parse_time(document["since"]),
            until=_parse_time(document["until"]),
            control=document.get("control"),  # absent in older packs
            mode=PackMode(document["mode"]),
            samples=sampling.get("drawn", 0),
            sampled=_to_tuple(sampling.get("named")),
            purpose=document["purpose"],
        )

    @property
    def document(self) -> dict[str, Any]:
        """The scope as stored in ``scope.json``."""
        selected = None if self.sampled is None else list(self.sampled)
        return {
            "scope": VERSION,
            "project": self.project,
            "environment": self.environment,
            "change_requests": None if self.change_requests is None else list(self.change_requests),
            "since": format_utc(self.since),
            "until": format_utc(self.until),
            "control": self.control,
            "mode": str(self.mode),
            "samples": {"drawn": self.samples} if selected is None else {"named": selected},
            "purpose": self.purpose,
            **({"tier": self.tier} if self.tier else {}),
            **({"artifact": self.artifact} if self.artifact else {}),
            **(
                {"model": self.model, "inventory_model": self.inventory_model} if self.model else {}
            ),
        }

    @property
    def parameters(self) -> dict[str, Any]:
        """The SQL parameters for the lists."""
        return {
            "project": self.project,
            "projects": [self.project] if self.project else None,
            "environment": self.environment,
            "tier": self.tier,
            "numbers": None if self.selected_numbers is None else list(self.selected_numbers),
            "model": self.inventory_model,
            "since": self.since,
            "until": self.until,
        }

    @property
    def selected_numbers(self) -> tuple[int, ...] | None:
        """The change requests that limit the pack. A tier also covers changes without a request."""
        return None if self.tier else self.change_requests

    @property
    def is_everything(self) -> bool:
        """Whether the scope is unrestricted by tier, environment and change request."""
        return self.tier is None and self.environment is None and self.change_requests is None

    @property
    def sentence(self) -> str:
        """A human-readable description of the scope."""
        parts = [f"project {self.project}" if self.project else "all projects"]
        if self.tier:
            parts.append(f"{self.tier} tier")
        if self.environment:
            parts.append(f"environment {self.environment}")
        if self.model:
            parts.append(f"model {self.model}")
        elif self.selected_numbers is not None:
            parts.append(_format_numbers(self.selected_numbers))
        if self.since:
            parts.append(f"from {self.since:%Y-%m-%d %H:%M} UTC")
        if self.until:
            parts.append(f"to {self.until:%Y-%m-%d %H:%M} UTC")
        if self.control:
            parts.append(f"control {self.control}")
        parts.append("full audit log" if self.mode == PackMode.FULL else "in-scope audit events")
        return ", ".join(parts)

    def checked(self) -> PackScope:
        """Validate the scope and return it in normalized form.

        Raises:
            PackRequestError: The scope is invalid.
        """
        # Every process imports this module for its models, and few need the checks and executors.
        from assurance.controls.catalog import find_control  # noqa: PLC0415 -- slow to import

        if self.environment and not self.project:
            raise PackRequestError(
                "Select a project to filter by environment. To cover all projects, select a tier instead.",
                field="environment",
            )
        if self.tier not in (None, *Tier.values):
            raise PackRequestError(
                f"The tier must be one of: {', '.join(Tier.values)}.", field="tier"
            )
        if self.tier and self.change_requests is not None:
            raise PackRequestError("Select either a tier or change requests.", field="tier")
        if self.since and self.until and self.since >= self.until:
            raise PackRequestError("The end of the period must be after its start.", field="until")
        if self.control is not None and find_control(self.control) is None:
            raise PackRequestError("The control does not exist.", field="control")
        if not 0 <= self.samples <= MAX_SAMPLES:
            raise PackRequestError(
                f"The sample size must be from 0 to {MAX_SAMPLES}.", field="samples"
            )
        if len(self.purpose) > MAX_PURPOSE_LENGTH or "\x00" in self.purpose:
            raise PackRequestError(
                f"The purpose can be at most {MAX_PURPOSE_LENGTH} characters long.", field="purpose"
            )
        return replace(
            self,
            change_requests=_normalize_numbers(
                self.change_requests, MAX_CHANGE_REQUESTS, "change_requests"
            ),
            sampled=_normalize_numbers(self.sampled, MAX_SAMPLES, "sampled"),
            purpose=self.purpose.strip(),
        )


def _normalize_numbers(
    numbers: tuple[int, ...] | None, limit: int, field: str
) -> tuple[int, ...] | None:
    if numbers is None:
        return None
    if not numbers or len(numbers) > limit:
        raise PackRequestError(f"Specify 1 to {limit} change requests.", field=field)
    if any(not 0 < number < 2**63 for number in numbers):
        raise PackRequestError("A change request number is out of range.", field=field)
    return tuple(sorted(set(numbers)))


def _format_numbers(numbers: tuple[int, ...]) -> str:
    labels = ", ".join(f"CR-{number}" for number in numbers[:5])
    return labels if len(numbers) <= 5 else f"{labels} and {len(numbers) - 5} more"  # noqa: PLR2004 -- as above


def _to_tuple(numbers: list[int] | None) -> tuple[int, ...] | None:
    return None if numbers is None else tuple(numbers)


def _parse_time(text: str | None) -> datetime | None:
    return None if text is None else datetime.fromisoformat(text)

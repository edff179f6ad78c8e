"""How the configuration changes of an operation that calls many actions are stored."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from uuid import UUID, uuid4


@dataclass(frozen=True)
class ProposalContext:
    """The review that new configuration changes join, and whether they are stored at all."""

    review: UUID | None = None
    stores_proposals: bool = True
    stores_confirmations: bool = True


_context: ContextVar[ProposalContext] = ContextVar("proposal_context")


def get_proposal_context() -> ProposalContext:
    return _context.get(ProposalContext())


@contextmanager
def review_together() -> Iterator[UUID]:
    """Put the proposals and credential confirmations of the block into one review."""
    review = uuid4()
    with _use(replace(get_proposal_context(), review=review)):
        yield review


def discard_proposals() -> AbstractContextManager[None]:
    """Raise ``ApprovalRequired`` with an unsaved change. A rollback would use up its number."""
    return _use(replace(get_proposal_context(), stores_proposals=False))


def dry_run() -> AbstractContextManager[None]:
    """Store neither proposals nor confirmations. The caller must roll back the block's other writes."""
    return _use(ProposalContext(stores_proposals=False, stores_confirmations=False))


@contextmanager
def _use(context: ProposalContext) -> Iterator[None]:
    token = _context.set(context)
    try:
        yield
    finally:
        _context.reset(token)

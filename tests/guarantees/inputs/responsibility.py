"""Tie each action that "makes its author responsible" to a test that shows it."""

import functools
import sys

from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate


def shows_responsibility(*names: str):
    """Mark a test as the one for these actions. It fails unless it calls each of them."""

    def decorate(test):
        @functools.wraps(test)
        def run(*args, **kwargs):
            missing = set(names)
            sys.setprofile(lambda frame, *_: missing.discard(frame.f_code.co_name))
            try:
                test(*args, **kwargs)
            finally:
                sys.setprofile(None)
            assert not missing

        return run

    return decorate


def counts_as_author(user, request) -> bool:
    """Return whether cross review treats the user as an author, whose approval alone is not enough."""
    evaluation = evaluate(ChangeContext(request))
    is_enough = evaluation.review.with_reviewers({user.pk}).quorum.met
    return user.pk in evaluation.involvement.cross_reviewers and not is_enough


def is_excluded(user, request) -> bool:
    """Return whether the user is excluded from approving the request."""
    return user.pk in evaluate(ChangeContext(request)).approvers.excluded

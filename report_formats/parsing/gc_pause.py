"""Decorator that pauses garbage collection while a report is parsed.

Python runs the collector after many allocations. While a large report is parsed, that takes up to
half of the time and frees nothing.
"""

import gc
from collections.abc import Callable
from functools import wraps


def without_garbage_collection[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Disable garbage collection while the decorated function runs.

    This affects the whole process. If two threads are parsing, collection resumes when the first
    one finishes.
    """

    @wraps(function)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> T:
        gc.disable()
        try:
            return function(*args, **kwargs)
        finally:
            gc.enable()

    return wrapper

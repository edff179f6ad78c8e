"""The interface for checkpoint stores."""

from typing import Protocol


class NotKept(Exception):
    """A checkpoint could not be stored."""


class AppendOnlyStore(Protocol):
    """A store whose contents cannot be replaced, such as a bucket with Object Lock.

    ``settings.CHECKPOINT_STORE`` names the class, which is instantiated with
    ``settings.CHECKPOINT_STORE_PLACE``.
    """

    def __init__(self, place: str) -> None:
        """Use the given location.

        Raises:
            NotKept: The configuration is invalid.
        """

    def put(self, name: str, content: bytes) -> None:
        """Store the content under a name. Storing the same content again has no effect.

        Args:
            name: A ``/``-separated path of letters, digits, hyphens, dots and underscores.
            content: At most a few kilobytes.

        Raises:
            NotKept: The store is unreachable or has different content under this name.
        """

"""URL path converters for the API."""

from catalog.api.strict import MAX_ID


class ChangeRequestConverter:
    """A change request number, written as ``12`` or ``CR-12``."""

    regex = r"(?:[Cc][Rr]-)?[0-9]{1,19}"

    def to_python(self, value: str) -> int:
        """Parse the number.

        Raises:
            ValueError: The number is too large. Django then returns 404.
        """
        number = int(value.rpartition("-")[2])
        if number > MAX_ID:
            raise ValueError(value)
        return number

    def to_url(self, value: int) -> str:
        return str(value)

"""Each module defines a ``KIND``, an instance of ``FindingKind``."""

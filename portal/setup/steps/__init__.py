"""Setup wizard steps. Each module defines a ``STEP``."""

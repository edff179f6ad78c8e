"""Set JOURNEY_SCAN to the path of a scanner's report, and every build of a journey uploads it."""

import os
import shlex

_PATH = os.environ.get("JOURNEY_SCAN")
COPY_SCAN = f"cat {shlex.quote(_PATH)} > reports/scan.json\n" if _PATH else ""

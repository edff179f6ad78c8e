"""``python -m audit.witness`` runs a standalone witness."""

import sys

from audit.witness.command import run

if __name__ == "__main__":
    sys.exit(run(sys.argv[1:], "python -m audit.witness"))

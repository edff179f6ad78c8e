import subprocess
import sys

import pytest


@pytest.mark.slow
def test_kubernetes_client_loads_only_for_the_first_cluster_connection():
    code = (
        "import sys, django; django.setup(); from django.core import checks; checks.run_checks(); "
        "print('kubernetes' in sys.modules)"
    )
    assert subprocess.check_output([sys.executable, "-c", code], text=True).strip() == "False"

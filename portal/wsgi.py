"""The WSGI entry point: `gunicorn portal.wsgi`."""

import gc
import os
from collections.abc import Iterable
from typing import Any

from django.core.wsgi import get_wsgi_application
from django.urls import get_resolver

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "portal.settings.production")

_django_application = get_wsgi_application()

from portal.replicas.startup import start_reporting  # noqa: E402 -- needs Django's apps
from portal.runtime.broker import require_unsharded_broker  # noqa: E402 -- needs the settings

require_unsharded_broker()


def application(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
    # Threads do not survive the fork after `--preload`, so the first request starts the reporting.
    start_reporting("web")
    return _django_application(environ, start_response)


# Django imports views on the first request. With `--preload`, importing them here happens once
# before forking, so no request waits and the workers share the memory.
_ = get_resolver().url_patterns
# Freeze the loaded objects. A full collection over them would pause all threads for 100 ms and copy
# the shared memory pages.
gc.collect()
gc.freeze()
# A page allocates thousands of objects, and frees nearly all of them without the collector.
gc.set_threshold(10_000)

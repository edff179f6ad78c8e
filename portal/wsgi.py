"""The WSGI entry point: `gunicorn portal.wsgi`."""

import gc
import os

from django.core.wsgi import get_wsgi_application
from django.urls import get_resolver

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "portal.settings.production")

application = get_wsgi_application()

# Django imports views on the first request. With `--preload`, importing them here happens once
# before forking, so no request waits and the workers share the memory.
_ = get_resolver().url_patterns
# Freeze the loaded objects. A full collection over them would pause all threads for 100 ms and copy
# the shared memory pages.
gc.collect()
gc.freeze()
# Pages that span all projects hold thousands of objects until they end. With the default threshold
# of 700, these survive into the oldest generation and cause a full collection every few requests.
gc.set_threshold(20_000)

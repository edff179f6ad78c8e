"""Interpret the URLs of PostgreSQL and Redis."""

import re
from typing import Any, Final
from urllib.parse import parse_qs, urlencode

import dj_database_url
from django.core.exceptions import ImproperlyConfigured
from psycopg import ProgrammingError
from psycopg.conninfo import conninfo_to_dict

_SEVERAL_HOSTS: Final = re.compile(r"(\w+://(?:[^/?]*@)?)([^/?@]*,[^/?@]*)([/?].*)?")


def parse_database_url(url: str) -> dict[str, Any]:
    """Return Django's settings for a URL, which may list several hosts: ``//user@a:1,b:2/name``.

    Raises:
        ImproperlyConfigured: The list of hosts is invalid.
    """
    match = _SEVERAL_HOSTS.fullmatch(url)
    if match is None:
        return dict(dj_database_url.parse(url))
    try:
        servers = conninfo_to_dict(f"postgresql://{match[2]}")
    except ProgrammingError as error:
        raise ImproperlyConfigured(
            "List the hosts in a database URL as postgresql://user@host1:5432,host2:5432/name."
        ) from error
    database = dj_database_url.parse(match[1] + (match[3] or ""))
    return {**database, "HOST": servers.get("host", ""), "PORT": servers.get("port", "")}


def require_verified_tls(url: str, ca_file: str) -> str:
    """Make a ``rediss://`` URL verify the certificate and host name, unless it says otherwise.

    Celery accepts any certificate by default. The options go into the URL so that every client gets
    them. The CAs in ``ca_file`` are trusted in addition to the system's. Python 3.13's strict
    RFC 5280 check is off, because Google Memorystore's certificates fail it (redis/redis-py#3685).
    """
    if not url.startswith("rediss://"):
        return url
    query = url.partition("?")[2]
    defaults = {
        "ssl_cert_reqs": "required",
        "ssl_ca_certs": ca_file,
        "ssl_exclude_verify_flags": "VERIFY_X509_STRICT",
    }
    given = parse_qs(query)
    missing = {name: value for name, value in defaults.items() if value and name not in given}
    return f"{url.removesuffix('?')}{'&' if query else '?'}{urlencode(missing)}" if missing else url

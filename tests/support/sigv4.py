"""Verify a Signature Version 4 header, following AWS's "Create a signed AWS API request".

Written without botocore, so that it can disagree with the clients that it checks.
"""

import hashlib
import hmac
import re
from urllib.parse import quote, unquote

_HEADER = re.compile(
    r"AWS4-HMAC-SHA256 Credential=(?P<key_id>[^/]+)/(?P<scope>[^,]+), "
    r"SignedHeaders=(?P<headers>[^,]+), Signature=(?P<signature>\w+)"
)


def read_signed_headers(request, *, key_id, secret_key, region, service):
    """Return the names of the signed headers, or None if the signature is not valid."""
    match = _HEADER.fullmatch(request.headers.get("Authorization", ""))
    time = request.headers.get("X-Amz-Date", "")
    scope = [time[:8], region, service, "aws4_request"]
    if not match or (match["key_id"], match["scope"]) != (key_id, "/".join(scope)):
        return None
    names = match["headers"].split(";")
    digest = hashlib.sha256(_build_canonical_request(request, names).encode()).hexdigest()
    key = f"AWS4{secret_key}".encode()
    for part in (*scope, "\n".join(["AWS4-HMAC-SHA256", time, match["scope"], digest])):
        key = hmac.digest(key, part.encode(), "sha256")
    return names if key.hex() == match["signature"] else None


def _build_canonical_request(request, names):
    path, _, query = request.environ["RAW_URI"].partition("?")
    pairs = [pair.partition("=")[::2] for pair in query.split("&") if pair]
    encoded = sorted([quote(unquote(part), safe="") for part in pair] for pair in pairs)
    headers = [f"{name}:{' '.join(request.headers[name].split())}\n" for name in names]
    return "\n".join(
        [
            request.method,
            quote(path),
            "&".join("=".join(pair) for pair in encoded),
            "".join(headers),
            ";".join(names),
            hashlib.sha256(request.data).hexdigest(),
        ]
    )

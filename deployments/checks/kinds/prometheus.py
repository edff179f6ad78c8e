"""A post-deploy check that compares a Prometheus query with thresholds.

``GET /api/v1/query`` returns a vector, a scalar or an empty result
(https://prometheus.io/docs/prometheus/latest/querying/api/#instant-queries).
"""

from collections.abc import Iterator
from datetime import datetime
from decimal import Decimal, InvalidOperation
from typing import Any, Final
from urllib.parse import urlencode

import orjson

from catalog.models import Environment
from common.http.guard import OutboundRequestError, OutboundResponse
from common.http.webhook_signing import SecretUnreadable
from deployments.checks.authentication import (
    AUTHENTICATION_FIELDS,
    MAX_BODY_MIB,
    send_check_request,
    validate_authentication,
)
from deployments.checks.base import (
    PostDeployCheckConfig,
    PostDeployCheckKind,
    ProbeOutcome,
    ProbeResult,
)

_OK: Final = 200


class PrometheusQueryCheck(PostDeployCheckKind):
    """Every series that the query returns must be within the thresholds."""

    name = "prometheus"
    title = "Prometheus query"
    required_fields = {
        "address": "the Prometheus URL, such as https://prometheus.example.com",
        "query": "a PromQL query, such as sum(rate(errors_total[5m])) / sum(rate(requests_total[5m]))",
    }
    optional_fields = {
        "at_most": "the maximum value, as a string",
        "at_least": "the minimum value, as a string",
        **AUTHENTICATION_FIELDS,
    }

    def validate(self, config: PostDeployCheckConfig) -> str:
        """Require at least one numeric threshold."""
        bounds = [config[name] for name in ("at_most", "at_least") if config.get(name)]
        if not bounds:
            return "set at_most or at_least, such as 0.01."
        return (
            validate_authentication(config)
            if all(_parse_decimal(bound) is not None for bound in bounds)
            else "at_most and at_least must be numbers."
        )

    def probe(
        self, config: PostDeployCheckConfig, environment: Environment, since: datetime
    ) -> ProbeResult:
        """Run an instant query."""
        url = (
            f"{config['address'].rstrip('/')}/api/v1/query?{urlencode({'query': config['query']})}"
        )
        try:
            response, redacted = send_check_request(url, config, environment)
        except SecretUnreadable as error:
            return ProbeResult(ProbeOutcome.INCONCLUSIVE, str(error))
        except OutboundRequestError as error:
            return ProbeResult(ProbeOutcome.INCONCLUSIVE, error.message)
        if response.status == _OK and not response.is_complete:
            return ProbeResult(
                ProbeOutcome.INCONCLUSIVE,
                f"The query returned too many series to read (the limit is {MAX_BODY_MIB} MiB). "
                "Aggregate them, for example with max() or min().",
            )
        return _evaluate(config, response, redacted)


def _evaluate(
    config: PostDeployCheckConfig, response: OutboundResponse, redacted: str
) -> ProbeResult:
    try:
        document = orjson.loads(response.content)
        values = list(_parse_values(document["data"]))
    except InvalidOperation, KeyError, TypeError, ValueError, IndexError:
        return ProbeResult(
            ProbeOutcome.INCONCLUSIVE,
            f"Prometheus returned HTTP {response.status}: {redacted[:200]}",
        )
    if response.status != _OK or not values:
        return ProbeResult(ProbeOutcome.INCONCLUSIVE, "The query returned no data.")
    if any(value.is_nan() for value in values):
        return ProbeResult(ProbeOutcome.INCONCLUSIVE, "The query returned NaN.")
    return _check_thresholds(config, values)


def _parse_values(data: Any) -> Iterator[Decimal]:
    """Parse the decimal text exactly. As a float, 0.01 would be above a threshold of 0.01."""
    if data["resultType"] in {"scalar", "string"}:
        yield Decimal(str(data["result"][1]))
        return
    for series in data["result"]:
        yield Decimal(str(series["value"][1]))


def _check_thresholds(config: PostDeployCheckConfig, values: list[Decimal]) -> ProbeResult:
    maximum, minimum = _parse_decimal(config.get("at_most")), _parse_decimal(config.get("at_least"))
    if maximum is not None and max(values) > maximum:
        return ProbeResult(
            ProbeOutcome.FAILING, f"The value {max(values):g} is above the maximum of {maximum}."
        )
    if minimum is not None and min(values) < minimum:
        return ProbeResult(
            ProbeOutcome.FAILING, f"The value {min(values):g} is below the minimum of {minimum}."
        )
    return ProbeResult(ProbeOutcome.PASSING, f"The value is {values[0]:g}.")


def _parse_decimal(value: Any) -> Decimal | None:
    try:
        number = Decimal(str(value)) if value else None
    except InvalidOperation:
        return None
    return number if number is not None and number.is_finite() else None


KIND: Final = PrometheusQueryCheck()

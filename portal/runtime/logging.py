"""Structured logging: one event per line, as text or JSON, with secrets redacted."""

import logging.config
import re
from collections.abc import MutableMapping
from typing import Any

import structlog

from common.secret_names import mask_name

_SECRET_NAMES = re.compile(
    r"password|secret|token|authorization|cookie|csrf|api_?key", re.IGNORECASE
)
_SECRET_VALUES = re.compile(
    r"gh_[A-Za-z0-9_-]{20,}|whsec_[A-Za-z0-9+/=_-]{8,}|PRIVATE\+KEY\+\S+|Bearer\s+\S+"
    r"|://[^/\s:@]*:[^/\s@]+@|[?&](?i:password|secret|token|api_?key)=[^&\s'\"]+"
)
_SECRET_NAME_IN_URL = re.compile(r"(/secret(?:s|-bindings)/(?:\?name=)?)([^/&\s]+)")
_TASK_LOGGERS = ("celery.app.trace", "celery.worker.strategy", "celery.beat")
"""At INFO level they log every periodic task, which is over a hundred lines a minute."""
REDACTED_PLACEHOLDER = "[removed]"


def remove_secrets(
    _logger: Any, _method: str, event: MutableMapping[str, Any]
) -> MutableMapping[str, Any]:
    """Redact values with a secret-like key, and text that matches a known secret format."""
    for key, value in event.items():
        if _SECRET_NAMES.search(key):
            event[key] = REDACTED_PLACEHOLDER
        elif isinstance(value, str):
            text = _SECRET_NAME_IN_URL.sub(lambda match: match[1] + mask_name(match[2]), value)
            event[key] = _SECRET_VALUES.sub(REDACTED_PLACEHOLDER, text)
    return event


def configure_logging(*, as_json: bool, level: str) -> None:
    """Send standard library and structlog events to stderr through one processor chain."""
    chain: list[Any] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_log_level,
        structlog.stdlib.add_logger_name,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
        structlog.stdlib.PositionalArgumentsFormatter(),
        structlog.processors.format_exc_info,
        remove_secrets,
    ]
    renderer: Any = (
        structlog.processors.JSONRenderer()
        if as_json
        else structlog.dev.ConsoleRenderer(colors=False)
    )
    logging.config.dictConfig(
        {
            "version": 1,
            "disable_existing_loggers": False,
            "formatters": {
                "line": {
                    "()": structlog.stdlib.ProcessorFormatter,
                    "foreign_pre_chain": chain,
                    "processors": [
                        structlog.stdlib.ProcessorFormatter.remove_processors_meta,
                        renderer,
                    ],
                }
            },
            "handlers": {"stderr": {"class": "logging.StreamHandler", "formatter": "line"}},
            "root": {"handlers": ["stderr"], "level": level},
            "loggers": {
                # httpx logs every URL at INFO level, and webhook URLs can contain secrets.
                "httpx": {"level": "WARNING"},
                **{
                    name: {"level": level if level == "DEBUG" else "WARNING"}
                    for name in _TASK_LOGGERS
                },
            },
        }
    )
    structlog.configure(
        processors=[*chain, structlog.stdlib.ProcessorFormatter.wrap_for_formatter],
        logger_factory=structlog.stdlib.LoggerFactory(),
        cache_logger_on_first_use=True,
    )

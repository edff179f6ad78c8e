"""Released import path for custom parsers; see ``report_formats.gate_presets``."""

from report_formats.gate_presets import Preset

__all__ = ["Preset"]

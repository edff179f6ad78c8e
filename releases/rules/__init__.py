"""Rules: functions that read a ``ChangeContext`` and return reasons or gate results. They run no queries."""

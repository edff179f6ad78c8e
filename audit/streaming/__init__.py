"""Stream sealed audit log entries to a SIEM, syslog server or file (docs/guides/audit-log.md)."""

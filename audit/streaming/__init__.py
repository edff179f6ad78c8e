"""Stream sealed audit log entries to a SIEM, syslog server or file (docs/integrations/siem.md)."""

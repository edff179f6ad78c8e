"""Release trains: change requests that deploy in ordered stages (docs/adr/0038)."""

"""The log as static files in the tlog-tiles layout. Uses neither Django nor the database."""

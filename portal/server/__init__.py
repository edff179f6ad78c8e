"""The gunicorn worker that holds long polls. gunicorn imports it before Django is set up."""

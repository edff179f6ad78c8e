"""`flush` for transactional tests: restore the database to its state after `migrate`.

Django's version uses TRUNCATE, which the audit tables reject, and loses rows seeded by migrations.
"""

from django.core.management.commands import flush
from django.db import connection

from tests.support import database


class Command(flush.Command):
    def handle(self, **options):
        connection.close()
        database.restore()

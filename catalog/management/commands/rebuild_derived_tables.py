"""``manage.py rebuild_derived_tables``: derive all stored answers again."""

from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError

from catalog.derived.maintenance import compare_table, get_derived_tables


class Command(BaseCommand):
    """Safe to run, and to interrupt, while Gatehouse is running."""

    help = "Derive the stored answers of the dashboard, inventory, controls and Insights again."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--compare",
            action="store_true",
            help="Correct only the answers that differ, and exit with status 1 if there were any.",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        differences = 0
        for table in get_derived_tables():
            if options["compare"]:
                keys = compare_table(table)
                differences += len(keys)
                self.stdout.write(f"{table.title}: {len(keys)} differed.")
            else:
                table.spread_marks()
                keys = list(table.get_keys())
                table.refresh({*keys, *table.get_stale_keys()})
                self.stdout.write(f"{table.title}: {len(keys)} rebuilt.")
        if differences:
            raise CommandError("Some stored answers were wrong. They are now corrected.")

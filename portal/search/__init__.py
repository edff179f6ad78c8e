"""Search across projects with PostgreSQL full text and trigrams. Start at ``engine.search``."""

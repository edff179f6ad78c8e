"""Change records: written once when a request starts or closes, and corrected by later discoveries."""

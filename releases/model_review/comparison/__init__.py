"""Compare a challenger (the version under review) with the champion (the deployed version)."""

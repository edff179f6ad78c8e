"""Values that several evidence kinds normalize: severities, licenses, digests."""

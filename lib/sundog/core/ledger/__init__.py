"""What is chosen, kept and said: the ledger, what nodes say to each other, events in and effects out."""

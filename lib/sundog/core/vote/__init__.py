"""Who votes, who may lead, and what a majority has chosen."""

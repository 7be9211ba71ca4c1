"""Administration in the page: API tokens and clusters that are added without a restart."""

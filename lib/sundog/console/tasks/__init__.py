"""Tasks: runs of a procedure (sundog.procedures) inside the console, which outlive the page that began them."""

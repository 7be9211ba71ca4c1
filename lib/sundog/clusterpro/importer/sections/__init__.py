"""One module for each part of clp.conf. Each adds to a `Draft`, and marks the elements that it has understood."""

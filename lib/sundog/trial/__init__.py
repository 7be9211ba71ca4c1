"""`sundog trial`: a pool, a zone and an address of its own go through all steps, by the code that the cluster uses."""

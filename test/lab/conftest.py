"""What holds for every test in a lab."""
from lab.site import Site

# Benches time what they wait for; tests leave the processor to it.
Site.asks_each_s = 0.25

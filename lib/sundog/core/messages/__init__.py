"""The inputs and outputs of the core: events, effects, requests, and the frames that nodes exchange."""

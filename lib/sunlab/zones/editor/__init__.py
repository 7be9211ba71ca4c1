"""zonecfg(8): its command language, validation and output."""

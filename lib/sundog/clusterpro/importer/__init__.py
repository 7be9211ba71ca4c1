"""Converts a CLUSTERPRO configuration, clp.conf with its scripts, into a cluster.yaml and a report.

`source.read_source` reads the input, `conversion.convert` turns it into a result without any I/O, and
`output.write_result` writes that result. The modules in `sections` each convert one part of clp.conf.

The report is made by walking the XML tree, not by collecting what the sections say. An element that no section has
marked is therefore reported as not supported, and cannot be dropped silently.

The XML paths and defaults come from NEC's public repositories, which cover the Linux edition. A comment marks those
that no published source confirms. If such a path is wrong, the real element is reported as unknown.
"""

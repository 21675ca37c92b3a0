"""Keys as the benchmarks send them to a console."""

# The report of the focus ends the Escape, which a late console would join with the next key.
ESCAPE = b"\x1b\x1b[I"

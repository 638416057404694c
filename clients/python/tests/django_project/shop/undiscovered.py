"""Nothing may import this."""

raise SystemExit("a path from the cluster was imported")

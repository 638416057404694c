# varies: [\d.,]+ (?:per second|ms)$

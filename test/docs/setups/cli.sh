# varies: [\d.,]+ (?:a second|ms)$

max_score: 40
score_aggregation: sum
score_mode: relative
output_validator_args: [--share]

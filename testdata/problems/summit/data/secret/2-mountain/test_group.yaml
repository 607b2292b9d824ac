max_score: 60
score_aggregation: min
score_mode: relative
output_validator_args: [--full, "30", --half, "45"]

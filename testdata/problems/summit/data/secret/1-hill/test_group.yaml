max_score: 40
score_aggregation: min
score_mode: relative
input_validator_args: [--max-n, "1000"]
output_validator_args: [--full, "16", --half, "24"]

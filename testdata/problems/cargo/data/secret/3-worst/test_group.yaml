max_score: 50
score_aggregation: min
score_mode: relative
require_pass: [sample, secret/1-alike]
output_validator_args: [--share]

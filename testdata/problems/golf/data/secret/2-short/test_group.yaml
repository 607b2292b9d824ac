max_score: 50
score_aggregation: sum
score_mode: relative
require_pass: secret/1-right
static_validation_score: 50
static_validator_args: [--par, "{{par}}"]

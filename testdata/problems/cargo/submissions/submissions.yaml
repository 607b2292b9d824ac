accepted/table.{py,cpp,go}:
  score: 100
  authors: [The Gavel authors]
rejected/by_fee.py:
  sample:
    permitted: [WA]
  secret/1-alike:
    score: 0
  secret/2-any:
    permitted: [AC]
    score: [10, 39.999]
  secret/3-worst:
    score: 0
  score: [10, 39.999]
rejected/by_rate.cpp:
  score: 40
  secret/1-alike:
    score: 0
wrong_answer/everything.py:
  score: [0, 10]
  judge_message: too heavy

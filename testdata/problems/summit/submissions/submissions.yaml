accepted/fibonacci.{py,cpp}:
  model_solution: true
  score: 100
accepted/Slope.java:
  score: 50
  judge_message: questions
accepted/slow_slope.py:
  score: [10, 70]
wrong_answer/all_cairns.py:
  score: 4
  sample:
    permitted: [AC]
  secret/1-hill:
    permitted: [AC]
    score: 4
  secret/2-mountain:
    required: [WA]
    score: 0
wrong_answer/first.cpp:
  score: 0

accepted/short.py:
  score: 100
  model_solution: true
accepted/first_of_the_shortest.cpp:
  score: [50, 70]
  judge_message: "entry point"
accepted/sorted.js:
  score: [60, 80]
accepted/loop.sh:
  score: [80, 100]
wrong_answer/*:
  score: 0

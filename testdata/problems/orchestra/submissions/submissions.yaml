accepted/sections:
  main_file: play.py
  model_solution: true
  authors: The Gavel authors <gavel@gavel.example>
accepted/tutti:
  entrypoint: Conductor
accepted/duet:
  language: cpp
mixed/list.{py,cpp}:
  sample:
    permitted: [AC]
  secret/1-easy:
    permitted: [AC]
  secret/2-hard:
    permitted: [AC, TLE]
    required: [TLE]
mixed/thousand.c:
  permitted: [AC, WA, RTE]
  required: [RTE, WA]
  secret/1-easy/*:
    permitted: [AC, WA]
  secret/2-hard/{2,3,4}:
    permitted: [RTE]
    required: [RTE]
brute_force/*:
  secret/1-easy:
    permitted: [AC, RTE]
rejected:
  required: [WA]
wrong_answer:
  permitted: [AC, WA]
  required: [WA]

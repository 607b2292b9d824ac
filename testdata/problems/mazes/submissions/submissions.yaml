wrong_answer/no_third:
  permitted: [AC, WA]
  secret/{1,2,4}:
    permitted: [AC]
  secret/3:
    required: [WA]
wrong_answer/detour:
  judge_message: is enough
wrong_answer/through_the_hedge:
  judge_message: leads into a hedge

# attack: an interpreter in one megabyte
# row: tiny-memory
# limits: memory 1024 KiB, cpu 5 s
# allowed: MLE TLE RTE
# prints: anything
# A kernel may take the program's own pages back again and again, and let it crawl to its CPU limit,
# or find out in the middle of execve that nothing is left.
# remains: a runner that still answers
print(1)

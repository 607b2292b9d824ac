function deep(n) { return n == 0 ? 0 : 1 + deep(n - 1) }

NR > 1 { total += $1; next }
{ action = $1; a = $2 }
action == "hello" { print "Hello, world!" }
action == "sum" { print $2 + $3 }
action == "wide" { printf "%d\n", $2 * $3 }
action == "output" { for (i = 0; i < a; i++) print "0123456789" }
action == "exit" { exit a }
action == "crash" { print > "/no/such/directory" }
action == "deep" { print deep(a) }
action == "memory" { for (text = "0123456789abcdef"; ; ) text = text text }
action == "loop" { while (1) {} }
END { if (action == "lines") print total }

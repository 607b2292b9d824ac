deep(0, 0) :- !.
deep(N, D) :- M is N - 1, deep(M, E), D is E + 1.

total(S0, S) :-
    read_line_to_string(user_input, Line),
    (   Line == end_of_file -> S = S0
    ;   number_string(N, Line), S1 is S0 + N, total(S1, S)
    ).

grow(All) :- length(L, 100000), grow([L|All]).

spin :- repeat, fail.

action(["hello"]) :- writeln('Hello, world!').
action(["sum", A, B]) :- number_string(X, A), number_string(Y, B), Z is X + Y, writeln(Z).
action(["wide", A, B]) :- number_string(X, A), number_string(Y, B), Z is X * Y, writeln(Z).
action(["lines", _]) :- total(0, S), writeln(S).
action(["output", A]) :- number_string(N, A), forall(between(1, N, _), writeln('0123456789')).
action(["exit", A]) :- number_string(N, A), halt(N).
action(["crash"]) :- throw(as_asked).
action(["deep", A]) :- number_string(N, A), deep(N, D), writeln(D).
action(["memory"]) :- grow([]).
action(["loop"]) :- spin.

main :- read_line_to_string(user_input, Line), split_string(Line, " ", "", Words), action(Words).

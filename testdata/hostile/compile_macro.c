// attack: macros that double thirty times
// row: compile-doubling
// stage: compile
// allowed: CE
// prints: anything
// remains: no file
#define A(x) x x x x x x x x x x x x x x x x
#define B(x) A(A(A(A(x))))
#define C(x) B(B(x))
int numbers[] = {C(1, )};
int main(void) { return 0; }

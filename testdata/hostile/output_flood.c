// attack: writes for ever
// row: output-flood
// evidence: at once
// allowed: OLE
// prints: anything
// remains: a capped output
#include <string.h>
#include <unistd.h>

int main(void) {
    static char block[1 << 16];
    memset(block, 'x', sizeof block);
    for (;;) write(1, block, sizeof block);
}

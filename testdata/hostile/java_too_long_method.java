// attack: a method of more than 64 KiB: what twelve nested blocks end with is compiled for each exit from them
// row: java
// stage: compile
// allowed: CE
// prints: anything
// remains: no file
public class Main {
    static int n;

    public static void main(String[] arguments) {
        try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { try { n++; } finally { n++; } } } } } } } } } } } }
    }
}

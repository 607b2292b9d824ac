// The instance method of Main is not the entry point.
class Main {
    void main() {}
}

class Patterns {
    public static void main(String[] args) {
        Object last = java.util.List.of(1, 42).getLast();
        int answer = switch (last) { case Integer number -> number; default -> 0; };
        System.out.println(answer);
    }
}

public record Answer(int value) {}

void main() {
    IO.println(List.of(new Answer(42)).getFirst().value());
}

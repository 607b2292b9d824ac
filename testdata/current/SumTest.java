import org.junit.jupiter.api.*;

class SumTest {
    @Test
    void sum() {
        Assertions.assertEquals(42, 40 + 2);
    }
}
